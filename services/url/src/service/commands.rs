//! The commands that store links. A link is a shared entity, which any account finds by its id. Each account also has a
//! list of its own links, which the command that creates or deletes a link updates with a message.

use crate::api::*;
use sdk::Limit;
use sdk::Owner;
use sdk::prelude::*;

/// The link whose short id is the entity's id.
pub static LINK: Row<Stored> = Row::new("link").expiring();
/// An account's links, by creation time.
pub static MINE: Table<(i64, String), ()> = Table::new("mine").expiring();

/// These ids are refused, because a link with such a name would look like one of the cluster's own paths or hosts.
const RESERVED: &[&str] = &[
    "admin", "api", "app", "console", "docs", "health", "healthz", "login", "metrics", "readyz", "static", "status",
    "www",
];
const ALPHABET: &[u8; 64] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_-";
/// Nine characters hold 54 bits. With a billion links, one new id in eighteen million is already taken.
const GENERATED_ID_CHARS: usize = 9;
/// The number of ids generated at once. In practice they are never all taken.
const GENERATED_IDS: usize = 5;
const PAGE: Limit = Limit { default: 100, max: 1000 };

/// A stored link. Its expiry time is stored with the row.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stored {
    pub owner: Owner,
    pub destination: String,
    pub created: Time,
    pub hits: i64,
    /// 0 means no limit.
    pub max_hits: i64,
}

pub fn make(tx: &mut Tx, req: MakeRequest) -> Result<URLPair> {
    let is_fine = |c: u8| ALPHABET.contains(&c);
    if req.id.is_empty() || !req.id.bytes().all(is_fine) {
        return Err(BAD_ID.because("id: may contain only A–Z, a–z, 0–9, _ and -"));
    }
    if RESERVED.contains(&req.id.to_ascii_lowercase().as_str()) {
        return Err(BAD_ID.because(format!("id: {} is reserved", req.id)));
    }
    if due(req.expires_at).is_some_and(|due| due <= tx.now()) {
        return Err(BAD_EXPIRY.because("expiresAt: is in the past"));
    }
    if tx.get(&LINK)?.is_some() {
        return Err(ALREADY_EXISTS.because("id already exists"));
    }
    let (owner, created, max_hits) = (tx.caller(), tx.now(), req.max_hits);
    let link = Stored { owner, destination: req.destination, created, hits: 0, max_hits };
    tx.put_until(&LINK, &link, due(req.expires_at))?;
    let note = NoteRequest { id: req.id, created, expires_at: req.expires_at, gone: false };
    tx.send(note)?.or_parked();
    Ok(pair(tx, link))
}

/// Counts a visit, and returns the link as it was before the visit.
pub fn visit(tx: &mut Tx, _: VisitRequest) -> Result<Link> {
    let mut link = found(tx)?;
    let seen = seen(tx, link.clone());
    if !seen.used_up {
        link.hits += 1;
        let due = tx.due(&LINK)?;
        tx.put_until(&LINK, &link, due)?;
    }
    Ok(seen)
}

pub fn look(view: &View, _: LookRequest) -> Result<Link> {
    found(view).map(|link| seen(view, link))
}

pub fn change(tx: &mut Tx, req: ChangeRequest) -> Result<UpdateResponse> {
    let mut link = found(tx)?;
    // Another account's link gets the same error as a missing one.
    if link.owner != tx.caller() {
        return Err(NOT_FOUND.because("not found"));
    }
    link.destination = req.destination;
    let due = tx.due(&LINK)?;
    tx.put_until(&LINK, &link, due)?;
    Ok(UpdateResponse {})
}

pub fn delete(tx: &mut Tx, _: DeleteRequest) -> Result<DeleteResponse> {
    if tx.key().is_empty() {
        return Err(MISSING_ID.because("missing id or short url"));
    }
    if let Some(link) = tx.get(&LINK)?.filter(|link| link.owner == tx.caller()) {
        tx.delete(&LINK)?;
        let note = NoteRequest { id: tx.key().into(), created: link.created, gone: true, ..Default::default() };
        tx.send(note)?.or_parked();
    }
    Ok(DeleteResponse {})
}

/// Generates random link ids. This is a command, whose reply is stored, so that a handler that is retried with the same
/// request id tries the same ids.
pub fn draw(tx: &mut Tx, _: DrawRequest) -> Result<DrawResponse> {
    let mut id = || {
        let bits = tx.random();
        (0..GENERATED_ID_CHARS).map(|n| char::from(ALPHABET[(bits >> (6 * n)) as usize % ALPHABET.len()])).collect()
    };
    Ok(DrawResponse { ids: (0..GENERATED_IDS).map(|_| id()).collect() })
}

/// Adds the link to its owner's list, which may have lost it.
pub fn list_again(tx: &mut Tx) -> Result<Vec<String>> {
    if let Some(link) = tx.get(&LINK)?.filter(|link| link.owner == tx.caller()) {
        let (id, expires_at) = (tx.key().into(), tx.due(&LINK)?.unwrap_or_default());
        tx.send(NoteRequest { id, created: link.created, expires_at, gone: false })?.or_parked();
    }
    Ok(vec![])
}

pub fn note(tx: &mut Tx, req: NoteRequest) -> Result<Noted> {
    let key = (req.created.0, req.id);
    match req.gone {
        true => tx.delete_at(&MINE, &key)?,
        false => tx.put_at_until(&MINE, &key, &(), due(req.expires_at))?,
    }
    Ok(Noted {})
}

pub fn mine(view: &View, req: MineRequest) -> Result<MineResponse> {
    let (found, cursor) = view.scan(&MINE).backwards().page(PAGE, req.limit, &req.cursor)?;
    Ok(MineResponse { ids: found.into_iter().map(|((_, id), ())| id).collect(), cursor })
}

fn found(rows: &impl Read) -> Result<Stored> {
    rows.need(&LINK, NOT_FOUND, "not found")
}

fn seen(rows: &impl Read, link: Stored) -> Link {
    let used_up = link.max_hits > 0 && link.hits >= link.max_hits;
    Link { mine: link.owner == rows.caller(), used_up, pair: pair(rows, link) }
}

fn pair(rows: &impl Read, link: Stored) -> URLPair {
    let Stored { destination: destination_url, created, hits: hit_count, .. } = link;
    URLPair { id: rows.key().into(), destination_url, short_url: String::new(), created, hit_count }
}

/// Returns the expiry time, or `None` if none was given.
fn due(end: Time) -> Option<Time> {
    (end != Time::default()).then_some(end)
}
