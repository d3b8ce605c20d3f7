//! The endpoints of `chat`. One entity holds a group's members and its messages, which have consecutive sequence
//! numbers.

use crate::api::*;
use sdk::prelude::*;
use service_support_common::numbered::{first_not, moment, new_id, read_id, show_id};
use std::collections::BTreeSet;
use std::time::Duration;

/// How many messages a group keeps. Past that, the oldest are deleted in batches.
const MESSAGES_MAX: u64 = 1_000_000;
const TRIM_BATCH: u64 = 1000;
/// How long a message's `client` id is remembered, so that a resent message is recognised.
const CLIENT_IDS_KEPT: Duration = Duration::from_secs(86_400);
/// The most bytes of messages in one reply.
const REPLY_BYTES: usize = 4 << 20;

pub static GROUP_ROW: Row<StoredGroup> = Row::new("group").large().index(&BY_CREATED);
static BY_CREATED: Index<StoredGroup, i64> = Index::new("by_created", |group: &StoredGroup| Some(group.created_at.0));
pub static LOG: Row<Log> = Row::new("log");
pub static MESSAGES: Table<u64, StoredMessage> = Table::new("messages");
/// The sequence number of the message that was sent with each user id and `client` id.
pub static CLIENTS: Table<(String, String), u64> = Table::new("clients").expiring_with_grace();

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredGroup {
    name: String,
    description: String,
    created_at: Time,
    user_ids: BTreeSet<String>,
    private: bool,
}

/// The extent of a group's history: the messages `first..next` are stored.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Log {
    first: u64,
    next: u64,
    last: Time,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredMessage {
    id: u128,
    client: String,
    user_id: String,
    at: Time,
    subject: String,
    text: String,
}

fn group(rows: &impl Read) -> Result<StoredGroup> {
    rows.need(&GROUP_ROW, NOT_FOUND, "group not found")
}

fn log(rows: &impl Read) -> Result<Log> {
    Ok(rows.get(&LOG)?.unwrap_or(Log { first: 1, next: 1, last: Time(0) }))
}

fn to_group(id: &str, row: StoredGroup) -> Group {
    let StoredGroup { name, description, created_at, user_ids, private } = row;
    Group { id: id.into(), name, description, created_at, user_ids, private }
}

fn message(group_id: &str, stored: StoredMessage) -> Message {
    let StoredMessage { id, client, user_id, at, subject, text } = stored;
    Message { id: show_id(id), client, group_id: group_id.into(), user_id, sent_at: at, subject, text }
}

pub fn create(tx: &mut Tx, req: CreateRequest) -> Result<CreateResponse> {
    let CreateRequest { name, description, user_ids, private } = req;
    let row =
        StoredGroup { name, description, created_at: tx.now(), user_ids: user_ids.into_iter().collect(), private };
    save(tx, row).map(|group| CreateResponse { group })
}

fn save(tx: &mut Tx, row: StoredGroup) -> Result<Group> {
    let bytes: usize = row.user_ids.iter().map(|user| user.len() + 4).sum();
    if row.user_ids.len() > MEMBERS_MAX || bytes > 1_000_000 {
        return Err(FULL.because("group is full"));
    }
    tx.put(&GROUP_ROW, &row)?;
    Ok(to_group(tx.key(), row))
}

/// Lists all groups, or those of one user.
pub fn list() -> Listing<ListRequest, StoredGroup> {
    let item = |id: &str, row: StoredGroup, req: &ListRequest| {
        (req.user_id.is_empty() || row.user_ids.contains(&req.user_id)).then(|| to_group(id, row))
    };
    Listing::of(&GROUP_ROW, item).by(&BY_CREATED)
}

pub fn delete(tx: &mut Tx, _: DeleteRequest) -> Result<DeleteResponse> {
    let row = group(tx)?;
    tx.delete_all()?;
    Ok(DeleteResponse { group: to_group(tx.key(), row) })
}

pub fn invite(tx: &mut Tx, req: InviteRequest) -> Result<InviteResponse> {
    let mut row = group(tx)?;
    if !row.user_ids.insert(req.user_id) {
        return Ok(InviteResponse { group: to_group(tx.key(), row) });
    }
    save(tx, row).map(|group| InviteResponse { group })
}

fn remove_member(tx: &mut Tx, user_id: &str) -> Result<Group> {
    let mut row = group(tx)?;
    if row.user_ids.remove(user_id) {
        tx.put(&GROUP_ROW, &row)?;
    }
    Ok(to_group(tx.key(), row))
}

pub fn leave(tx: &mut Tx, req: LeaveRequest) -> Result<LeaveResponse> {
    remove_member(tx, &req.user_id).map(|group| LeaveResponse { group })
}

pub fn kick(tx: &mut Tx, req: KickRequest) -> Result<KickResponse> {
    remove_member(tx, &req.user_id).map(|group| KickResponse { group })
}

pub fn update(tx: &mut Tx, req: UpdateRequest) -> Result<UpdateResponse> {
    let mut row = group(tx)?;
    let UpdateRequest { name, description, private, .. } = req;
    row.name = name.unwrap_or(row.name);
    row.description = description.unwrap_or(row.description);
    row.private = private.unwrap_or(row.private);
    save(tx, row).map(|group| UpdateResponse { group })
}

pub fn send(tx: &mut Tx, req: SendRequest) -> Result<SendResponse> {
    let SendRequest { client, group_id, user_id, subject, text } = req;
    if !group(tx)?.user_ids.contains(&user_id) {
        return Err(NOT_A_MEMBER.because("user is not in the group"));
    }
    let by_client = (user_id.clone(), client.clone());
    if !client.is_empty()
        && let Some(seq) = tx.get_at(&CLIENTS, &by_client)?
    {
        let stored = tx.get_at(&MESSAGES, &seq)?.ok_or_else(|| DELETED.because("the message has been deleted"))?;
        return Ok(SendResponse { message: message(&group_id, stored) });
    }
    let mut log = log(tx)?;
    let (seq, at) = (log.next, tx.now().max(Time(log.last.0 + 1)));
    let client = if client.is_empty() { tx.new_id() } else { client };
    let stored = StoredMessage { id: new_id(tx, at), client, user_id, at, subject, text };
    tx.put_at(&MESSAGES, &seq, &stored)?;
    if !by_client.1.is_empty() {
        tx.put_at_until(&CLIENTS, &by_client, &seq, tx.now().plus(CLIENT_IDS_KEPT))?;
    }
    (log.next, log.last) = (seq + 1, at);
    if log.next - log.first > MESSAGES_MAX + TRIM_BATCH {
        log.first += TRIM_BATCH;
        tx.delete_range(&MESSAGES, &0, &log.first);
    }
    tx.put(&LOG, &log)?;
    Ok(SendResponse { message: message(&group_id, stored) })
}

/// Returns the sequence number that the message with this id has or would have, and whether it exists.
fn locate(rows: &impl Read, id: &str) -> Result<(u64, bool)> {
    let id = read_id(id).ok_or_else(|| BAD_ID.because("not a valid message id: message ids are UUIDs"))?;
    let log = log(rows)?;
    // A deleted message has no timestamp for the binary search to compare, so the next stored message is used instead.
    let at = |seq: u64| -> Result<Option<(u64, StoredMessage)>> {
        rows.scan(&MESSAGES).from(&seq).before(&log.next).first()
    };
    let first =
        first_not(log.first, log.next, |seq| Ok(at(seq)?.is_some_and(|(_, stored)| moment(stored.id) < moment(id))))?;
    let mut from = first;
    while let Some((seq, stored)) = at(from)? {
        match stored.id == id {
            true => return Ok((seq, true)),
            false if moment(stored.id) > moment(id) => break,
            false => from = seq + 1,
        }
    }
    Ok((first, false))
}

pub fn history(view: &View, req: HistoryRequest) -> Result<HistoryResponse> {
    group(view)?;
    let limit = if req.limit <= 0 { 100 } else { req.limit as usize };
    let mut scan = view.scan(&MESSAGES).within(REPLY_BYTES);
    if !req.before.is_empty() {
        scan = scan.before(&locate(view, &req.before)?.0);
    }
    let found = match req.after.is_empty() {
        true => scan.backwards().take(limit)?.into_iter().rev().collect(),
        false => {
            let (seq, is_there) = locate(view, &req.after)?;
            scan.from(&(seq + u64::from(is_there))).take(limit)?
        }
    };
    Ok(HistoryResponse { messages: found.into_iter().map(|(_, stored)| message(&req.group_id, stored)).collect() })
}

pub fn delete_message(tx: &mut Tx, req: DeleteMessageRequest) -> Result<DeleteMessageResponse> {
    group(tx)?;
    if let (seq, true) = locate(tx, &req.id)? {
        tx.delete_at(&MESSAGES, &seq)?;
    }
    Ok(DeleteMessageResponse {})
}

pub fn enter(tx: &mut Tx, req: EnterRequest) -> Result<EnterResponse> {
    let mut row = group(tx)?;
    if !row.user_ids.contains(&req.user_id) {
        if row.private {
            return Err(PRIVATE.because("group is private"));
        }
        row.user_ids.insert(req.user_id);
        save(tx, row)?;
    }
    let after = match req.after.is_empty() {
        true => log(tx)?.next - 1,
        false => match locate(tx, &req.after)? {
            (seq, true) => seq,
            (seq, false) => seq - 1,
        },
    };
    Ok(EnterResponse { after })
}

pub fn news(view: &View, req: NewsRequest) -> Result<NewsResponse> {
    if !view.get(&GROUP_ROW)?.is_some_and(|row| row.user_ids.contains(&req.user_id)) {
        return Ok(NewsResponse { over: true, ..NewsResponse::default() });
    }
    let found = view.scan(&MESSAGES).after(&req.after).within(REPLY_BYTES / 4).take(100)?;
    let last = found.last().map_or(0, |(seq, _)| *seq);
    let others = found.into_iter().filter(|(_, stored)| stored.user_id != req.user_id);
    Ok(NewsResponse { messages: others.map(|(_, stored)| message(&req.group_id, stored)).collect(), last, over: false })
}

/// Every stream of a user receives all the messages of the other members.
pub async fn join(cx: Cx, req: JoinRequest, mut out: Sink<JoinResponse>) -> Result<()> {
    let JoinRequest { group_id, user_id, after } = req;
    let enter = EnterRequest { group_id: group_id.clone(), user_id: user_id.clone(), after };
    let own = |error: Error| Error { id: String::new(), ..error };
    let EnterResponse { mut after } = cx.call(enter).await.map_err(own)?;
    out.live();
    let nothing = NewsResponse::default();
    loop {
        let news = NewsRequest { group_id: group_id.clone(), user_id: user_id.clone(), after };
        let Ok(news) = out.unless_closed(cx.follow(news, &nothing)).await else { return Ok(()) };
        let NewsResponse { messages, last, over } = news.map_err(own)?;
        for message in messages {
            if out.send(JoinResponse { message }).await.is_err() {
                return Ok(());
            }
        }
        if over {
            return Ok(());
        }
        after = last;
    }
}
