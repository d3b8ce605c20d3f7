//! A group: who is in it, and what was said, under dense numbers.

use super::api::*;
use sdk::prelude::*;
use service_support_common::numbered::{first_not, moment, new_id, read_id, show_id};
use std::collections::BTreeSet;
use std::time::Duration;

/// A group keeps so many messages: behind that the oldest go, some at a time.
const MESSAGES_MAX: u64 = 1_000_000;
const GO_AT_ONCE: u64 = 1000;
/// So long a `client` id stands for the message that it came with.
const CLIENT_IDS_KEPT: Duration = Duration::from_secs(86_400);
/// What one answer holds of messages.
const ANSWER_BYTES: usize = 4 << 20;

pub static ABOUT: Row<About> = Row::new("group").large().index(&BY_CREATED);
static BY_CREATED: Index<About, i64> = Index::new("by_created", |group: &About| Some(group.created_at.0));
pub static LOG: Row<Log> = Row::new("log");
pub static MESSAGES: Table<u64, Said> = Table::new("messages");
/// By user and `client`: the number of the message that came with it.
pub static CLIENTS: Table<(String, String), u64> = Table::new("clients").expiring();

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct About {
    name: String,
    description: String,
    created_at: Time,
    user_ids: BTreeSet<String>,
    private: bool,
}

/// The messages `first..next` are kept.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Log {
    first: u64,
    next: u64,
    last: Time,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Said {
    id: u128,
    client: String,
    user_id: String,
    at: Time,
    subject: String,
    text: String,
}

fn group(rows: &impl Read) -> Result<About> {
    rows.need(&ABOUT, NOT_FOUND, "group not found")
}

fn log(rows: &impl Read) -> Result<Log> {
    Ok(rows.get(&LOG)?.unwrap_or(Log { first: 1, next: 1, last: Time(0) }))
}

fn shown(id: &str, about: About) -> Group {
    let About { name, description, created_at, user_ids, private } = about;
    Group { id: id.into(), name, description, created_at, user_ids, private }
}

fn message(group_id: &str, said: Said) -> Message {
    let Said { id, client, user_id, at, subject, text } = said;
    Message { id: show_id(id), client, group_id: group_id.into(), user_id, sent_at: at, subject, text }
}

pub fn create(tx: &mut Tx, req: CreateRequest) -> Result<CreateResponse> {
    let CreateRequest { name, description, user_ids, private } = req;
    let about = About { name, description, created_at: tx.now(), user_ids: user_ids.into_iter().collect(), private };
    keep(tx, about).map(|group| CreateResponse { group })
}

fn keep(tx: &mut Tx, about: About) -> Result<Group> {
    let bytes: usize = about.user_ids.iter().map(|user| user.len() + 4).sum();
    if about.user_ids.len() > MEMBERS_MAX || bytes > 1_000_000 {
        return Err(FULL.because("group is full"));
    }
    tx.put(&ABOUT, &about)?;
    Ok(shown(tx.key(), about))
}

/// Every group, or those of a user.
pub fn list() -> Listing<ListRequest, About> {
    let item = |id: &str, about: About, req: &ListRequest| {
        (req.user_id.is_empty() || about.user_ids.contains(&req.user_id)).then(|| shown(id, about))
    };
    Listing::of(&ABOUT, item).by(&BY_CREATED)
}

pub fn delete(tx: &mut Tx, _: DeleteRequest) -> Result<DeleteResponse> {
    let about = group(tx)?;
    tx.delete_all()?;
    Ok(DeleteResponse { group: shown(tx.key(), about) })
}

pub fn invite(tx: &mut Tx, req: InviteRequest) -> Result<InviteResponse> {
    let mut about = group(tx)?;
    if !about.user_ids.insert(req.user_id) {
        return Ok(InviteResponse { group: shown(tx.key(), about) });
    }
    keep(tx, about).map(|group| InviteResponse { group })
}

fn without(tx: &mut Tx, user_id: &str) -> Result<Group> {
    let mut about = group(tx)?;
    if about.user_ids.remove(user_id) {
        tx.put(&ABOUT, &about)?;
    }
    Ok(shown(tx.key(), about))
}

pub fn leave(tx: &mut Tx, req: LeaveRequest) -> Result<LeaveResponse> {
    without(tx, &req.user_id).map(|group| LeaveResponse { group })
}

pub fn kick(tx: &mut Tx, req: KickRequest) -> Result<KickResponse> {
    without(tx, &req.user_id).map(|group| KickResponse { group })
}

pub fn update(tx: &mut Tx, req: UpdateRequest) -> Result<UpdateResponse> {
    let mut about = group(tx)?;
    let UpdateRequest { name, description, private, .. } = req;
    about.name = name.unwrap_or(about.name);
    about.description = description.unwrap_or(about.description);
    about.private = private.unwrap_or(about.private);
    keep(tx, about).map(|group| UpdateResponse { group })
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
        let said = tx.get_at(&MESSAGES, &seq)?.ok_or_else(|| DELETED.because("the message was deleted meanwhile"))?;
        return Ok(SendResponse { message: message(&group_id, said) });
    }
    let mut log = log(tx)?;
    let (seq, at) = (log.next, tx.now().max(Time(log.last.0 + 1)));
    let client = if client.is_empty() { tx.new_id() } else { client };
    let said = Said { id: new_id(tx, at), client, user_id, at, subject, text };
    tx.put_at(&MESSAGES, &seq, &said)?;
    if !by_client.1.is_empty() {
        tx.put_at_until(&CLIENTS, &by_client, &seq, tx.now().plus(CLIENT_IDS_KEPT))?;
    }
    (log.next, log.last) = (seq + 1, at);
    if log.next - log.first > MESSAGES_MAX + GO_AT_ONCE {
        log.first += GO_AT_ONCE;
        tx.delete_range(&MESSAGES, &0, &log.first);
    }
    tx.put(&LOG, &log)?;
    Ok(SendResponse { message: message(&group_id, said) })
}

/// The number of the message of this id, or where it would stand.
fn place(rows: &impl Read, id: &str) -> Result<(u64, bool)> {
    let id = read_id(id).ok_or_else(|| BAD_ID.because("it is no id of a message: those are UUIDs"))?;
    let log = log(rows)?;
    // One that was taken back says nothing of its time; its neighbour does.
    let at = |seq: u64| -> Result<Option<(u64, Said)>> { rows.scan(&MESSAGES).from(&seq).before(&log.next).first() };
    let first =
        first_not(log.first, log.next, |seq| Ok(at(seq)?.is_some_and(|(_, said)| moment(said.id) < moment(id))))?;
    let mut from = first;
    while let Some((seq, said)) = at(from)? {
        match said.id == id {
            true => return Ok((seq, true)),
            false if moment(said.id) > moment(id) => break,
            false => from = seq + 1,
        }
    }
    Ok((first, false))
}

pub fn history(view: &View, req: HistoryRequest) -> Result<HistoryResponse> {
    group(view)?;
    let limit = if req.limit <= 0 { 100 } else { req.limit as usize };
    let mut scan = view.scan(&MESSAGES).within(ANSWER_BYTES);
    if !req.before.is_empty() {
        scan = scan.before(&place(view, &req.before)?.0);
    }
    let found = match req.after.is_empty() {
        true => scan.backwards().take(limit)?.into_iter().rev().collect(),
        false => {
            let (seq, is_there) = place(view, &req.after)?;
            scan.from(&(seq + u64::from(is_there))).take(limit)?
        }
    };
    Ok(HistoryResponse { messages: found.into_iter().map(|(_, said)| message(&req.group_id, said)).collect() })
}

pub fn delete_message(tx: &mut Tx, req: DeleteMessageRequest) -> Result<DeleteMessageResponse> {
    group(tx)?;
    if let (seq, true) = place(tx, &req.id)? {
        tx.delete_at(&MESSAGES, &seq)?;
    }
    Ok(DeleteMessageResponse {})
}

pub fn enter(tx: &mut Tx, req: EnterRequest) -> Result<EnterResponse> {
    let mut about = group(tx)?;
    if !about.user_ids.contains(&req.user_id) {
        if about.private {
            return Err(PRIVATE.because("group is private"));
        }
        about.user_ids.insert(req.user_id);
        keep(tx, about)?;
    }
    let after = match req.after.is_empty() {
        true => log(tx)?.next - 1,
        false => match place(tx, &req.after)? {
            (seq, true) => seq,
            (seq, false) => seq - 1,
        },
    };
    Ok(EnterResponse { after })
}

pub fn news(view: &View, req: NewsRequest) -> Result<NewsResponse> {
    if !view.get(&ABOUT)?.is_some_and(|about| about.user_ids.contains(&req.user_id)) {
        return Ok(NewsResponse { over: true, ..NewsResponse::default() });
    }
    let found = view.scan(&MESSAGES).after(&req.after).within(ANSWER_BYTES / 4).take(100)?;
    let last = found.last().map_or(0, |(seq, _)| *seq);
    let others = found.into_iter().filter(|(_, said)| said.user_id != req.user_id);
    Ok(NewsResponse { messages: others.map(|(_, said)| message(&req.group_id, said)).collect(), last, over: false })
}

/// Each device of a user hears everything that others say.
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
