//! The replies that are too large for an entry of the journal.
//!
//! The entry holds a *reference* in place of such a reply. The body waits in memory until that entry is appended, so
//! code that only reads stores nothing. It is then stored in parts, in further rows of the journal's table.

use super::entry::Entry;
use super::table::{PIECE_BYTES, Piece, SEAL_LABEL, table};
use crate::attempts::{GuestService, RECORD_RETRY_TIME, requests, without_id};
use crate::daily_budget::DailyBudget;
use crate::engine::StreamReply;
use crate::http::{Header, HttpResponse};
use futures::FutureExt;
use futures::future::BoxFuture;
use schemars::JsonSchema;
use sdk::memory::{Reservation, WorkMemory};
use sdk::{Bytes, Cx, Read, Result, Service, Time, Tx, View};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::marker::PhantomData;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;
use wire::endpoint::{decode, encode};
use wire::error::reasons::DISK_FULL;

/// The most bytes of large replies in a journal.
const BYTES_MAX: usize = 32 << 20;
/// The most that one node stores for the visitors and end users of one account in a day.
const VISITOR_BYTES_MAX: usize = 1 << 30;
/// How much of a body one call carries.
const PART_BYTES: usize = 1 << 20;
/// The key of the row that lists the stored bodies.
const LIST_ROW: u64 = u32::MAX as u64 - 1;
/// The header that holds a reference. Its name has a space, so no server can send it.
const REFERENCE_HEADER: &str = "large reply";

/// Refers to the body of one reply.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub struct Reference {
    /// The upper half of its rows' keys. It is random, and never 0.
    id: u32,
    bytes: usize,
}

impl Reference {
    /// Returns the reference that a journalled reply holds, if any.
    pub fn of(reply: &Result<StreamReply>) -> Option<Reference> {
        let header = reply.as_ref().ok()?.response.headers.first().filter(|header| header.name == REFERENCE_HEADER)?;
        let (id, bytes) = header.value.split_once(' ')?;
        Some(Reference { id: id.parse().ok()?, bytes: bytes.parse().ok()? })
    }

    fn all_in(entries: &[Entry]) -> Vec<Reference> {
        let of_entry = |entry: &Entry| match entry {
            Entry::Reply(observed) => Reference::of(observed.pieces.first()?),
            _ => None,
        };
        entries.iter().filter_map(of_entry).collect()
    }

    fn as_reply(self) -> StreamReply {
        let header = Header::new(REFERENCE_HEADER, format!("{} {}", self.id, self.bytes));
        StreamReply { response: HttpResponse::default().status(200).headers(vec![header]), ..StreamReply::default() }
    }

    /// Returns the keys of the rows that hold the body from `offset` on.
    fn rows_from(self, offset: usize) -> impl Iterator<Item = u64> {
        (offset / PIECE_BYTES..self.bytes.div_ceil(PIECE_BYTES)).map(move |row| (u64::from(self.id) << 32) + row as u64)
    }
}

#[derive(Clone, Copy, Default, Serialize, Deserialize, JsonSchema)]
struct Part {
    is_visitor: bool,
    body: Reference,
    offset: usize,
}

requests! {
    /// Stores a part of a large reply for `seconds`.
    Command StoreReplyPart { part: Part, content: Bytes, seconds: u64 } -> (), frees false;
    /// Reads a part of a large reply, unless it has expired.
    Query ReadReplyPart { part: Part } -> Option<Bytes>, frees false;
}

pub fn declare<S: GuestService>(service: Service) -> Service {
    service
        .command(|tx: &mut Tx, req: StoreReplyPart<S>| store_part(tx, req.part, &req.content, req.seconds))
        .query(|view: &View, req: ReadReplyPart<S>| read_part(view, req.part))
}

fn store_part(tx: &mut Tx, Part { is_visitor, body, offset }: Part, content: &Bytes, seconds: u64) -> Result<()> {
    tx.keep_reply_until(tx.now().plus(RECORD_RETRY_TIME));
    let due = tx.now().plus(Duration::from_secs(seconds));
    let (mut listed, _) = read_list(tx, is_visitor)?;
    if !listed.contains(&body) {
        listed.push(body);
        put(tx, is_visitor, LIST_ROW, &encode(&listed)?, due)?;
    }
    let mut rows = body.rows_from(offset).zip(content.0.chunks(PIECE_BYTES));
    rows.try_for_each(|(row, plain)| put(tx, is_visitor, row, plain, due))
}

fn read_part(view: &View, Part { is_visitor, body, offset }: Part) -> Result<Option<Bytes>> {
    let mut content = vec![];
    for row in body.rows_from(offset).take(PART_BYTES / PIECE_BYTES) {
        let Some(piece) = view.get_at(table(is_visitor), &row)? else { return Ok(None) };
        content.extend(view.open(SEAL_LABEL, &piece.sealed)?);
    }
    Ok(Some(Bytes(content)))
}

fn put(tx: &mut Tx, is_visitor: bool, row: u64, plain: &[u8], due: Time) -> Result<()> {
    let piece = Piece { generation: 0, due, sealed: tx.seal(SEAL_LABEL, plain) };
    tx.put_at_until(table(is_visitor), &row, &piece, due)
}

/// Returns the stored bodies, and when their list expires.
fn read_list(rows: &impl Read, is_visitor: bool) -> Result<(Vec<Reference>, Time)> {
    let Some(piece) = rows.get_at(table(is_visitor), &LIST_ROW)? else { return Ok(Default::default()) };
    Ok((decode(&rows.open(SEAL_LABEL, &piece.sealed)?)?, piece.due))
}

/// Deletes the bodies that are no longer needed when `entries` replace the journal.
pub fn delete_unused(tx: &mut Tx, is_visitor: bool, entries: impl FnOnce() -> Result<Vec<Entry>>) -> Result<()> {
    let (mut listed, due) = read_list(tx, is_visitor)?;
    if listed.is_empty() {
        return Ok(());
    }
    let used = Reference::all_in(&entries()?);
    for row in listed.extract_if(.., |body| !used.contains(body)).flat_map(|body| body.rows_from(0)) {
        tx.delete_at(table(is_visitor), &row)?;
    }
    match listed.is_empty() {
        true => tx.delete_at(table(is_visitor), &LIST_ROW),
        false => put(tx, is_visitor, LIST_ROW, &encode(&listed)?, due),
    }
}

/// What the large replies on one node may use.
#[derive(Default)]
struct Budgets {
    /// Bodies can wait for minutes, so they do not take the memory of other work.
    memory: OnceLock<WorkMemory>,
    visitors: DailyBudget,
}

type Waiting = BTreeMap<Reference, Arc<(Bytes, Reservation)>>;
type Pending<'a, T> = BoxFuture<'a, Result<T>>;

/// The handle through which an attempt stores and reads its large replies.
pub struct LargeReplies {
    cx: Cx,
    invocation: String,
    is_visitor: bool,
    retention: Duration,
    waiting: Mutex<Waiting>,
    store_part: fn(&Cx, String, Part, Bytes, u64) -> Pending<'_, ()>,
    read_part: fn(&Cx, String, Part) -> Pending<'_, Option<Bytes>>,
}

impl LargeReplies {
    pub fn new<S: GuestService>(cx: Cx, invocation: String, is_visitor: bool, retention: Duration) -> LargeReplies {
        LargeReplies {
            cx,
            invocation,
            is_visitor,
            retention,
            waiting: Mutex::default(),
            store_part: |cx, invocation, part, content, seconds| {
                cx.call(StoreReplyPart::<S> { invocation, part, content, seconds, service: PhantomData }).boxed()
            },
            read_part: |cx, invocation, part| {
                cx.call(ReadReplyPart::<S> { invocation, part, service: PhantomData }).boxed()
            },
        }
    }

    /// Returns the reply that stands for `body` in a journal with these entries, or `None` if there is no room.
    pub fn refer_to(&self, body: &Bytes, entries: &[Entry]) -> Option<StreamReply> {
        let (node, bytes, used) = (self.cx.node_context(), body.0.len(), Reference::all_in(entries));
        let used_bytes: usize = used.iter().map(|body| body.bytes).sum();
        if used_bytes + bytes > BYTES_MAX {
            return None;
        }
        self.waiting().retain(|body, _| used.contains(body));
        let budgets = node.resources().get_or_default::<Budgets>();
        let memory = budgets.memory.get_or_init(|| WorkMemory::new(0, WorkMemory::of(&self.cx).work_bytes() / 4));
        let reservation = memory.hold_input(bytes as u64).ok()?;
        let reference = Reference { id: u32::from_le_bytes(node.random()).max(1), bytes };
        self.waiting().insert(reference, Arc::new((body.clone(), reservation)));
        Some(reference.as_reply())
    }

    /// Stores the waiting bodies to which `entries` refer. A body that finds no room is missing for a retry.
    pub fn store(self: Arc<Self>, entries: &[Entry]) -> impl Future<Output = Result<()>> + use<> {
        let references = Reference::all_in(entries);
        async move {
            for reference in references {
                let Some(body) = self.waiting().get(&reference).cloned() else { continue };
                let budgets = self.cx.node_context().resources().get_or_default::<Budgets>();
                if !self.is_visitor || budgets.visitors.spend(&self.cx, reference.bytes, VISITOR_BYTES_MAX) {
                    match self.store_body(reference, &body.0).await {
                        Err(error) if !error.is(&DISK_FULL) => return Err(without_id(error)),
                        _ => {}
                    }
                }
                self.waiting().remove(&reference);
            }
            Ok(())
        }
    }

    async fn store_body(&self, body: Reference, content: &Bytes) -> Result<()> {
        for (number, content) in content.0.chunks(PART_BYTES).enumerate() {
            let part = Part { is_visitor: self.is_visitor, body, offset: number * PART_BYTES };
            let seconds = self.retention.as_secs();
            (self.store_part)(&self.cx, self.invocation.clone(), part, Bytes(content.into()), seconds).await?;
        }
        Ok(())
    }

    /// Returns a stored body, or `None` if it is missing.
    pub async fn read(&self, body: Reference) -> Result<Option<Vec<u8>>> {
        let mut content = Vec::with_capacity(body.bytes);
        for offset in (0..body.bytes).step_by(PART_BYTES) {
            let part = Part { is_visitor: self.is_visitor, body, offset };
            let read = (self.read_part)(&self.cx, self.invocation.clone(), part).await.map_err(without_id)?;
            let Some(read) = read else { return Ok(None) };
            content.extend(read.0);
        }
        Ok(Some(content))
    }

    fn waiting(&self) -> MutexGuard<'_, Waiting> {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
