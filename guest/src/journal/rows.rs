//! Stores a journal in the invocation's entity, as encrypted rows that expire together.
//!
//! Each append adds rows, so it costs the same however long the journal is. The rows' plaintexts form a sequence of
//! batches, each of which is a little-endian `u32` length and a list of entries.

use super::entry::{Caller, Changed, Entry, Source};
use super::large::{self, LargeReplies};
use super::mutants::Mutant;
use super::table::{JOURNAL, PIECE_BYTES, Piece, SEAL_LABEL, VISITOR_JOURNAL, table};
use crate::announcement::Announcement;
use crate::attempts::{self, Attempts, GuestService, RECORD_RETRY_TIME, RUNNING, Start, requests, without_id};
use crate::endpoint::is_plain_refusal;
use crate::gateway::Invoker;
use futures::FutureExt;
use futures::future::{BoxFuture, join};
use schemars::JsonSchema;
use sdk::retain::{Retained, unless_refused};
use sdk::{Bytes, Cx, Read, Result, Service, Tx, View, hex};
use serde::{Deserialize, Serialize};
use std::marker::PhantomData;
use std::sync::Arc;
use std::time::Duration;
use wire::endpoint::{decode, encode};
use wire::error::reasons::STORAGE;

/// The key of the row that lists each [`Restore`] which found the journal without a response.
const RESTORES_ROW: u64 = u32::MAX as u64;

/// Identifies one state of a journal. The default is that of an empty journal.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Revision {
    /// How often the journal has been written from its start.
    generation: u32,
    rows: u32,
    /// How many restores were listed when the journal was read. They cannot have undone the reader's writes.
    restores: u32,
}

impl Revision {
    pub fn has_entries_of(self, other: Revision) -> bool {
        (self.generation, self.rows) == (other.generation, other.rows)
    }
}

/// The restore of a table or database. [`UndoWrites`] describes the fields.
#[derive(Serialize, Deserialize)]
struct Restore {
    part: String,
    is_in_use: bool,
}

impl Restore {
    fn undoes(&self, changed: &Changed) -> bool {
        changed.parts.contains(&self.part) || self.is_in_use && changed.has_called_code
    }
}

#[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
struct Stored {
    revision: Revision,
    batches: Bytes,
    attempts: Attempts,
}

#[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
struct Change {
    is_visitor: bool,
    expected: Revision,
    replaces: bool,
    /// Whether the retention begins now, instead of with the journal's first row.
    is_response: bool,
    seconds: u64,
    batch: Bytes,
}

requests! {
    /// Reads the journal, and what attempts have stored before format 6.
    Query ReadJournal { is_visitor: bool } -> Stored, frees false;
    /// Changes the journal and returns its new revision, unless another attempt has changed it first.
    Command AppendJournal { change: Change } -> Option<Revision>, frees false;
    /// Does the same before a write that frees space, which must be possible on a full disk.
    Command AppendBeforeFreeing { change: Change } -> Option<Revision>, frees true;
    /// Withdraws the stored response if the invocation wrote to `part`, a table or database that is being restored.
    /// With `keeps_writes`, some of its writes to that part may outlast the restore.
    /// With `is_in_use`, any code that the invocation called is assumed to have written to it.
    pub Command UndoWrites { is_visitor: bool, part: String, keeps_writes: bool, is_in_use: bool } -> (), frees true,
        UNDO_PROPERTIES;
}

pub fn declare<S: GuestService>(service: Service) -> Service {
    large::declare::<S>(service)
        .table(&JOURNAL)
        .table(&VISITOR_JOURNAL)
        .on_retain(retain::<S>)
        .query(|view: &View, req: ReadJournal<S>| {
            let attempts = attempts::read(view)?.is_running(view.get_or_default(&RUNNING)?);
            Ok(Stored { attempts, ..read(view, req.is_visitor)? })
        })
        .command(|tx: &mut Tx, req: AppendJournal<S>| append(tx, req.change))
        .command(|tx: &mut Tx, req: AppendBeforeFreeing<S>| append(tx, req.change))
        .command(|tx: &mut Tx, req: UndoWrites<S>| {
            undo_writes(tx, req.is_visitor, Restore { part: req.part, is_in_use: req.is_in_use }, req.keeps_writes)
        })
}

fn read(view: &impl Read, is_visitor: bool) -> Result<Stored> {
    let mut stored = Stored::default();
    while let Some(piece) = view.get_at(table(is_visitor), &stored.revision.rows.into())? {
        stored.batches.0.extend(view.open(SEAL_LABEL, &piece.sealed)?);
        stored.revision = Revision { generation: piece.generation, rows: stored.revision.rows + 1, restores: 0 };
    }
    if stored.revision.rows > 0 {
        stored.revision.restores = read_restores(view, is_visitor)?.len() as u32;
    }
    Ok(stored)
}

fn read_restores(view: &impl Read, is_visitor: bool) -> Result<Vec<Restore>> {
    let Some(piece) = view.get_at(table(is_visitor), &RESTORES_ROW)? else { return Ok(vec![]) };
    decode(&view.open(SEAL_LABEL, &piece.sealed)?)
}

/// Replaces the response in `change` if a restore may have undone writes of its attempt, and returns whether it did.
fn withdraw_if_undone(tx: &mut Tx, change: &mut Change) -> Result<bool> {
    let restores = read_restores(tx, change.is_visitor)?;
    if restores.is_empty() || Mutant::IgnoreRestore.is_on() {
        return Ok(false);
    }
    tx.delete_at(table(change.is_visitor), &RESTORES_ROW)?;
    let entries = entries_of(&change.batch)?;
    let [caller, Entry::Wrote(changed), _] = &entries[..] else { return Ok(false) };
    let is_undone = restores.iter().skip(change.expected.restores as usize).any(|restore| restore.undoes(changed));
    if is_undone {
        change.batch = batch_of(&[caller.clone(), Entry::PartlyUndone])?;
    }
    Ok(is_undone)
}

fn append(tx: &mut Tx, mut change: Change) -> Result<Option<Revision>> {
    tx.keep_reply_until(tx.now().plus(RECORD_RETRY_TIME));
    let (table, Revision { mut generation, mut rows, restores }) = (table(change.is_visitor), change.expected);
    let last = tx.get_at(table, &rows.saturating_sub(1).into())?;
    let is_current =
        last.as_ref().map_or(0, |last| last.generation) == generation && tx.get_at(table, &rows.into())?.is_none();
    if !is_current && !Mutant::IgnoreRevision.is_on() {
        return Ok(None);
    }
    let is_withdrawn = change.is_response && rows > 0 && withdraw_if_undone(tx, &mut change)?;
    // The journal must not outlive the stored reply of its first write.
    let kept = last.filter(|_| !change.is_response).map(|last| last.due);
    let due = kept.unwrap_or(tx.now().plus(Duration::from_secs(change.seconds)));
    if change.is_response && tx.get_or_default(&RUNNING)? {
        tx.delete(&RUNNING)?;
    }
    if change.replaces {
        large::delete_unused(tx, change.is_visitor, || entries_of(&change.batch))?;
        (0..rows).try_for_each(|row| tx.delete_at(table, &row.into()))?;
        (generation, rows) = (generation + 1, 0);
    }
    for plain in change.batch.0.chunks(PIECE_BYTES) {
        let piece = Piece { generation, due, sealed: tx.seal(SEAL_LABEL, plain) };
        tx.put_at_until(table, &rows.into(), &piece, due)?;
        rows += 1;
    }
    // An attempt that gets no revision reads the journal again, and so learns of the restore.
    Ok((!is_withdrawn).then_some(Revision { generation, rows, restores }))
}

/// An invocation without other effects is forgotten, so that a retry runs it again. Any other would repeat those
/// effects, because its observations are gone, so its retries are refused. One without a response may still be running,
/// so the restore is noted for [`withdraw_if_undone`].
fn undo_writes(tx: &mut Tx, is_visitor: bool, restore: Restore, keeps_writes: bool) -> Result<()> {
    tx.keep_reply_until(tx.now().plus(RECORD_RETRY_TIME));
    let Stored { revision, batches, .. } = read(tx, is_visitor)?;
    let entries = entries_of(&batches)?;
    let batch = match &entries[..] {
        [caller, Entry::Wrote(changed), _] if restore.undoes(changed) => {
            let is_partial = keeps_writes || changed.has_other_effects || changed.parts.len() > 1;
            if is_partial { batch_of(&[caller.clone(), Entry::PartlyUndone])? } else { Bytes::default() }
        }
        [.., Entry::Response(_) | Entry::PartlyUndone] => return Ok(()),
        _ => return note_restore(tx, is_visitor, restore),
    };
    append(tx, Change { is_visitor, expected: revision, replaces: true, batch, ..Change::default() }).map(drop)
}

fn note_restore(tx: &mut Tx, is_visitor: bool, restore: Restore) -> Result<()> {
    let Some(Piece { generation, due, .. }) = tx.get_at(table(is_visitor), &0)? else { return Ok(()) };
    let mut restores = read_restores(tx, is_visitor)?;
    restores.push(restore);
    let piece = Piece { generation, due, sealed: tx.seal(SEAL_LABEL, &encode(&restores)?) };
    tx.put_at_until(table(is_visitor), &RESTORES_ROW, &piece, due)
}

/// Extends the journal of an invocation, and returns the request ids of its writes. A response has replaced those.
pub fn retain<S: GuestService>(tx: &mut Tx, retained: &Retained) -> Result<Vec<String>> {
    if !["", <Start<S> as sdk::Request>::ENDPOINT].contains(&retained.endpoint) {
        return Ok(vec![]);
    }
    let is_visitor = tx.get_at(&JOURNAL, &0)?.is_none();
    if retained.has_new_input {
        admit_any_request(tx, is_visitor)?;
    }
    let (table, due) = (table(is_visitor), retained.until);
    let Stored { revision, batches, .. } = read(tx, is_visitor)?;
    let entries = entries_of(&batches)?;
    if !retained.keeps_refusals && matches!(entries.last(), Some(Entry::Response(it)) if is_plain_refusal(it)) {
        return Ok(vec![]);
    }
    for row in (0..revision.rows.into()).chain([RESTORES_ROW]) {
        if let Some(piece) = tx.get_at(table, &row)?.filter(|piece| piece.due < due) {
            tx.put_at_until(table, &row, &Piece { due, ..piece }, due)?;
        }
    }
    if entries.contains(&Entry::Delegated) {
        return Ok([Invoker::Caller, Invoker::Trigger].map(|invoker| worker_prefix(tx.key(), invoker)).into());
    }
    let (Some(Entry::Caller(caller)), Some(label)) = (entries.first(), entries.iter().find_map(Entry::label)) else {
        return Ok(vec![]);
    };
    let last = start_of_last_writes(&entries);
    let prefix = |(at, entry): (usize, &Entry)| {
        // The runtime stores the request ids of guests in this form.
        let id = format!(" guest {}", entry.write().or(entry.kept())?.request_id(&caller.id, label));
        Some(if at >= last || Mutant::ExtendNoRefusal.is_on() { unless_refused(&id) } else { id })
    };
    Ok(entries.iter().enumerate().filter_map(prefix).filter(|_| !Mutant::ExtendNoWrite.is_on()).collect())
}

/// Returns how the request ids of a worker's writes begin. The server keeps those for a job as long as the job's own.
pub fn worker_prefix(invocation: &str, invoker: Invoker) -> String {
    let digest = invocation.rsplit(':').next().unwrap_or_default();
    let invoker = if invoker == Invoker::Trigger { invoker } else { Invoker::Caller };
    invoker.request_id(&format!("{digest:.32}"))
}

/// Returns the position from which no write has had a fallback. The failure of a write is stored before the next write
/// is sent, unless the journal is incomplete.
fn start_of_last_writes(entries: &[Entry]) -> usize {
    let is_incomplete = entries.contains(&Entry::Incomplete);
    let is_bound = |entry: &Entry| match entry {
        Entry::Reply(reply) => reply.source == Source::Write,
        Entry::Emptied(_) => true,
        entry => is_incomplete && entry.write().is_some(),
    };
    entries.iter().rposition(is_bound).unwrap_or(0)
}

/// Lets a retry with another request get the stored response. Without one, it must repeat the journalled writes.
fn admit_any_request(tx: &mut Tx, is_visitor: bool) -> Result<()> {
    let Stored { revision, batches, .. } = read(tx, is_visitor)?;
    let mut entries = entries_of(&batches)?;
    match &mut entries[..] {
        [Entry::Caller(caller), .., Entry::Response(_)] if caller.fingerprint.0 != Caller::ANY_REQUEST => {
            caller.fingerprint = Bytes(Caller::ANY_REQUEST.into());
        }
        _ => return Ok(()),
    }
    let batch = batch_of(&entries)?;
    append(tx, Change { is_visitor, expected: revision, replaces: true, batch, ..Change::default() }).map(drop)
}

fn batch_of(entries: &[Entry]) -> Result<Bytes> {
    encode(entries).map(|encoded| Bytes([&(encoded.len() as u32).to_le_bytes()[..], &encoded].concat()))
}

fn entries_of(batches: &Bytes) -> Result<Vec<Entry>> {
    let (mut entries, mut rest) = (vec![], &batches.0[..]);
    while let Some((length, after)) = rest.split_first_chunk() {
        let split = after.split_at_checked(u32::from_le_bytes(*length) as usize);
        let (batch, after) = split.ok_or_else(|| STORAGE.refuse("the journal of this request id is damaged"))?;
        entries.extend(decode::<Vec<Entry>>(batch)?);
        rest = after;
    }
    Ok(entries)
}

/// What is stored for an invocation.
pub struct Loaded {
    pub revision: Revision,
    pub entries: Vec<Entry>,
    pub attempts: Attempts,
}

type Pending<T> = BoxFuture<'static, Result<T>>;

/// The handle through which an attempt reaches the journal of its invocation.
#[derive(Clone)]
pub struct Store {
    pub cx: Cx,
    pub is_visitor: bool,
    /// An announcement that is sent with the first append, so that the two can share a commit.
    pub announcement: Announcement,
    /// The label for the request ids of a trigger's writes. It stays the same when another function takes over.
    pub label: Option<String>,
    pub invocation: String,
    pub large: Arc<LargeReplies>,
    retention: Duration,
    read: fn(Store) -> Pending<Stored>,
    append: fn(Store, Change, bool) -> Pending<Option<Revision>>,
}

impl Store {
    pub fn new<S: GuestService>(cx: &Cx, invocation: String, is_visitor: bool, retention: Duration) -> Store {
        // These calls differ between attempts, so they must not shift the request ids of the handler's commands.
        let cx = cx.under(&format!(" attempt {}", hex(&cx.node_context().random::<16>())));
        Store {
            large: Arc::new(LargeReplies::new::<S>(cx.clone(), invocation.clone(), is_visitor, retention)),
            cx,
            is_visitor,
            announcement: Announcement::default(),
            label: None,
            invocation,
            retention,
            read: |Store { cx, invocation, is_visitor, .. }| {
                async move { cx.call(ReadJournal::<S> { invocation, is_visitor, service: PhantomData }).await }.boxed()
            },
            append: |Store { cx, invocation, .. }, change, frees| {
                Box::pin(async move {
                    match frees {
                        true => cx.call(AppendBeforeFreeing::<S> { invocation, change, service: PhantomData }).await,
                        false => cx.call(AppendJournal::<S> { invocation, change, service: PhantomData }).await,
                    }
                })
            },
        }
    }

    pub async fn load(&self) -> Result<Loaded> {
        let Stored { revision, batches, attempts } = (self.read)(self.clone()).await.map_err(without_id)?;
        Ok(Loaded { revision, entries: entries_of(&batches)?, attempts })
    }

    /// Appends entries, or replaces the journal if they begin with its first entry. Returns `None` if the journal no
    /// longer has the revision `expected`.
    pub fn append(&self, expected: Revision, entries: &[Entry], frees: bool) -> Pending<Option<Revision>> {
        let change = batch_of(entries).map(|batch| Change {
            is_visitor: self.is_visitor,
            expected,
            replaces: matches!(entries.first(), Some(Entry::Caller(_))),
            is_response: matches!(entries.last(), Some(Entry::Response(_))),
            seconds: self.retention.as_secs(),
            batch,
        });
        let store = self.clone();
        let storing_large_replies = self.large.clone().store(entries);
        Box::pin(async move {
            storing_large_replies.await?;
            // The attempt reports the error of its announcement when it ends.
            let (_, appended) = join(store.announcement.make(), (store.append)(store.clone(), change?, frees)).await;
            appended.map_err(without_id)
        })
    }
}
