//! The handlers of the probe service. An entity has a head row with the length and hash of its history, a row for each
//! item, the rows of its latest `Fill` call, and rows that expire.

use super::api::*;
use actors::invariants::never_early;
use sdk::prelude::*;
use std::time::Duration;

pub static HEAD: Row<Head> = Row::new("head");
pub static ITEMS: Table<u64, u64> = Table::new("items");
pub static FILLING: Table<u64, (u64, Vec<u8>)> = Table::new("filling");
pub static LENT: Table<u64, ()> = Table::new("lent").expiring();
/// How often each timer fired, and whether it ever fired early.
pub static RUNG: Table<u64, (u64, bool)> = Table::new("rung");

/// More rows than any run writes.
const ALL: usize = 1 << 20;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Head {
    pub len: u64,
    pub hash: u64,
}

/// The hash of a history with one more item.
pub fn chain(hash: u64, token: u64) -> u64 {
    let mut z = (hash ^ token.rotate_left(32)).wrapping_add(0x9E37_79B9_7F4A_7C15);
    z = (z ^ (z >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
    z ^ (z >> 27)
}

pub fn append(tx: &mut Tx, req: AppendRequest) -> Result<Position> {
    let head: Head = tx.get_or_default(&HEAD)?;
    let head = Head { len: head.len + 1, hash: chain(head.hash, req.token) };
    tx.put_at(&ITEMS, &head.len, &req.token)?;
    tx.put(&HEAD, &head)?;
    Ok(Position { len: head.len, hash: head.hash, now_ns: tx.now().0 })
}

pub fn refuse(tx: &mut Tx, req: RefuseRequest) -> Result<Position> {
    let before: Head = tx.get_or_default(&HEAD)?;
    append(tx, AppendRequest { entity: req.entity, token: req.token })?;
    Err(REFUSED.because(format!("{} {} {}", before.len, before.hash, tx.now().0)))
}

pub fn explode(tx: &mut Tx, req: ExplodeRequest) -> Result<Position> {
    let position = append(tx, AppendRequest { entity: req.entity, token: req.token })?;
    tx.put_at(&ITEMS, &(position.len + 1), &req.token)?;
    // This panic is intentional, so it bypasses the panic hook and is not printed.
    std::panic::resume_unwind(Box::new("as told"));
}

pub fn fill(tx: &mut Tx, req: FillRequest) -> Result<Position> {
    tx.delete_table(&FILLING);
    for row in 0..u64::from(req.rows) {
        tx.put_at(&FILLING, &row, &(req.token, vec![req.token as u8; req.bytes as usize]))?;
    }
    append(tx, AppendRequest { entity: req.entity, token: req.token })
}

pub fn lend(tx: &mut Tx, req: LendRequest) -> Result<Position> {
    let due = tx.now().plus(Duration::from_millis(req.ttl_ms));
    tx.put_at_until(&LENT, &req.token, &(), due)?;
    append(tx, AppendRequest { entity: req.entity, token: req.token })
}

pub fn alarm(tx: &mut Tx, req: AlarmRequest) -> Result<Position> {
    let AlarmRequest { entity, token, ms } = req;
    let due = tx.now().plus(Duration::from_millis(ms));
    tx.set_timer(&token.to_string(), due, RingRequest { entity: entity.clone(), token, due_ns: due.0 })?;
    append(tx, AppendRequest { entity, token })
}

/// Records that a timer fired. It adds no item, because items stand for client calls.
pub fn ring(tx: &mut Tx, RingRequest { token, due_ns, .. }: RingRequest) -> Result<Position> {
    let (times, early) = tx.get_at(&RUNG, &token)?.unwrap_or_default();
    tx.put_at(&RUNG, &token, &(times + 1, early || never_early(wire::Rfc3339(due_ns), tx.now()).is_err()))?;
    Ok(Position::default())
}

pub fn rung(view: &View, _: RungRequest) -> Result<Alarms> {
    let items = view.scan(&ITEMS).take(ALL)?.into_iter().map(|(_, token)| token).collect();
    let rung = view.scan(&RUNG).take(ALL)?.into_iter().map(|(token, (times, early))| (token, times, early)).collect();
    Ok(Alarms { items, rung })
}

pub fn peek(tx: &mut Tx, _: PeekRequest) -> Result<Seen> {
    seen(tx)
}

pub fn look(view: &View, _: LookRequest) -> Result<Seen> {
    seen(view)
}

fn seen(rows: &impl Read) -> Result<Seen> {
    let head: Head = rows.get_or_default(&HEAD)?;
    let items = rows.scan(&ITEMS).take(ALL)?.into_iter().map(|(_, token)| token).collect();
    let filling = rows.scan(&FILLING).take(ALL)?;
    let filled = filling.len() as u64;
    let mut marks: Vec<u64> = filling.into_iter().map(|(_, (token, _))| token).collect();
    marks.dedup();
    let lent = rows.scan(&LENT).take(ALL)?.into_iter().map(|(token, ())| token).collect();
    Ok(Seen { len: head.len, hash: head.hash, now_ns: rows.now().0, items, filling: marks, filled, lent })
}
