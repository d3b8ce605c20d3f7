//! A link is an entity of the whole cluster, found by its id whoever asks; which links are an account's own is noted in a list of
//! the account's, by a message of the very command that makes or deletes one.

use super::api::*;
use sdk::Limit;
use sdk::Owner;
use sdk::prelude::*;

/// What is kept under an id.
pub static LINK: Row<Stored> = Row::new("link").expiring();
/// An account's links, by when they were made.
pub static MINE: Table<(i64, String), ()> = Table::new("mine").expiring();

/// Ids nobody can have: a path or a host of them would look like the cluster's own.
const RESERVED: &[&str] = &[
    "admin", "api", "app", "console", "docs", "health", "healthz", "login", "metrics", "readyz", "static", "status",
    "www",
];
const ALPHABET: &[u8; 64] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_-";
/// 54 bits: of a billion links one new id in eighteen million is taken already.
const DRAWN_CHARS: usize = 9;
/// So many ids in a row are never all taken.
const DRAWN: usize = 5;
const PAGE: Limit = Limit { default: 100, max: 1000 };

/// A link as it lies in its row; when it is due stands beside it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stored {
    pub owner: Owner,
    pub destination: String,
    pub created: Time,
    pub hits: i64,
    /// 0: it leads there always.
    pub max_hits: i64,
}

pub fn make(tx: &mut Tx, req: MakeRequest) -> Result<URLPair> {
    let is_fine = |c: u8| ALPHABET.contains(&c);
    if req.id.is_empty() || !req.id.bytes().all(is_fine) {
        return Err(BAD_ID.because("id: only A–Z a–z 0–9 _ - may be in it"));
    }
    if RESERVED.contains(&req.id.to_ascii_lowercase().as_str()) {
        return Err(BAD_ID.because(format!("id: {} is reserved", req.id)));
    }
    if due(req.expires_at).is_some_and(|due| due <= tx.now()) {
        return Err(BAD_EXPIRY.because("expiresAt: is over already"));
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

/// Counts, and tells where it leads: as it was before this visit.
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
    // Another's is as good as none: nobody learns whose it is.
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

/// Of a command, so that a handler that is run again under its request id tries the same ids.
pub fn draw(tx: &mut Tx, _: DrawRequest) -> Result<DrawResponse> {
    let mut id = || {
        let bits = tx.random();
        (0..DRAWN_CHARS).map(|n| char::from(ALPHABET[(bits >> (6 * n)) as usize % ALPHABET.len()])).collect()
    };
    Ok(DrawResponse { ids: (0..DRAWN).map(|_| id()).collect() })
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

/// A moment that was not given is no end.
fn due(end: Time) -> Option<Time> {
    (end != Time::default()).then_some(end)
}
