//! Lists, inspects and deletes actors and their dead letters. None of this runs users' code.

use super::classes::is_workflow;
use super::rows::*;
use super::{calls, clear, inbox};
use crate::api::*;
use sdk::Limit;
use sdk::prelude::*;

const PAGE: Limit = Limit { default: 100, max: 1000 };
const PAGE_BYTES_MAX: usize = 256 << 10;
/// The most dead letters that one call replays or deletes, and their maximum size in bytes.
const BATCH: (usize, usize) = (100, 1 << 20);

pub fn list() -> Listing<ListRequest, Record> {
    let item = |entity: &str, record: Record, req: &ListRequest| {
        let is_of_class = req.class.is_empty() && !is_workflow(entity) || split(entity).0 == req.class;
        (is_of_class && (!req.dead_letters || record.dead_letters > 0)).then(|| record.summary(entity))
    };
    Listing::of(&ACTOR, item).prefix(|req| &req.class)
}

pub fn inspect(view: &View, _: InspectRequest) -> Result<InspectResponse> {
    let record = view.need(&ACTOR, NOT_FOUND, "the actor does not exist")?;
    let timer = |(name, timer): (String, StoredTimer)| PendingTimer {
        name,
        due: timer.due,
        method: timer.queued.message.method,
    };
    Ok(InspectResponse {
        actor: record.summary(view.key()),
        state: view.get_or_default(&STATE)?,
        state_version: record.state_version,
        inbox: inbox::first_messages(view, &record, TURN_MESSAGES_MAX)?
            .into_iter()
            .map(|queued| queued.message)
            .collect(),
        timers: view.scan(&TIMERS).take(TIMERS_MAX as usize)?.into_iter().map(timer).collect(),
    })
}

pub fn rows(view: &View, req: RowsRequest) -> Result<RowsResponse> {
    if req.exact {
        let row = view.get_at(&ROWS, &req.prefix)?.map(|value| Entry { key: req.prefix, value });
        return Ok(RowsResponse { rows: row.into_iter().collect(), more: false });
    }
    let page = |after: &String, limit| {
        let (mut scan, mut end) = (view.scan(&ROWS).from(&req.prefix), end_of(&req.prefix));
        if req.reverse {
            scan = scan.backwards();
            end = end.into_iter().chain((!after.is_empty()).then(|| after.clone())).min();
        } else if *after >= req.prefix {
            scan = scan.after(after);
        }
        match end {
            Some(end) if end <= req.prefix || !req.reverse && end <= *after => Ok(vec![]),
            Some(end) => scan.before(&end).within(PAGE_BYTES_MAX).take(limit),
            None => scan.within(PAGE_BYTES_MAX).take(limit),
        }
    };
    let found = page(&req.after, if req.limit == 0 { PAGE.default as usize } else { req.limit as usize })?;
    let more = found.last().map(|(last, _)| page(last, 1)).transpose()?.is_some_and(|next| !next.is_empty());
    Ok(RowsResponse { rows: found.into_iter().map(|(key, value)| Entry { key, value }).collect(), more })
}

/// Returns the smallest string that sorts after every string that starts with `prefix`, if there is one.
fn end_of(prefix: &str) -> Option<String> {
    let mut end = prefix.trim_end_matches(char::MAX).to_string();
    let next = (end.pop()?..=char::MAX).nth(1)?;
    end.push(next);
    Some(end)
}

/// Deletes the actor. The stored results of its calls are kept, so that a retried call still gets the same reply.
pub fn delete(tx: &mut Tx, req: DeleteRequest) -> Result<DeleteResponse> {
    let Some(mut record) = tx.get(&ACTOR)? else { return Ok(DeleteResponse {}) };
    let (waiting, unfinished) = (record.inbox.len(), record.calls.len());
    if waiting + unfinished > 0 && !req.force {
        return Err(
            ACTOR_BUSY.because(format!("the actor has {waiting} waiting messages and {unfinished} unfinished calls"))
        );
    }
    clear::apply(tx, &mut record)?;
    inbox::stop(tx)?;
    calls::delete(tx)?;
    tx.delete_table(&INBOX);
    tx.delete_table(&DEAD_LETTERS);
    tx.delete_table(&FAILED_CALLS);
    tx.delete(&ACTOR).map(|()| DeleteResponse {})
}

pub fn dead_letters(view: &View, req: DeadLettersRequest) -> Result<DeadLettersResponse> {
    let (found, cursor) = view.scan(&DEAD_LETTERS).within(BATCH.1).page(PAGE, req.limit, &req.cursor)?;
    Ok(DeadLettersResponse { dead_letters: found.into_iter().map(|(_, letter)| letter).collect(), cursor })
}

pub fn replay_dead_letters(tx: &mut Tx, req: ReplayDeadLettersRequest) -> Result<DeadLetterCounts> {
    let mut record = Record::open(tx)?;
    if record.inbox.len() >= inbox::WAITING_MAX {
        return Err(
            INBOX_FULL.refuse(format!("the actor has {} messages waiting: try again later", record.inbox.len()))
        );
    }
    let letters = remove_dead_letters(tx, &mut record, req.id)?;
    let counts = DeadLetterCounts { count: letters.len() as u32, remaining: record.dead_letters };
    for letter in letters {
        if let Some(call) = calls::take_failed(tx, &letter)? {
            calls::replay(tx, &mut record, letter.id, call)?;
            continue;
        }
        inbox::push(tx, &mut record, Queued::default().message(letter.message).chain(inbox::new_chain()))?;
    }
    record.save(tx).map(|()| counts)
}

pub fn delete_dead_letters(tx: &mut Tx, req: DeleteDeadLettersRequest) -> Result<DeadLetterCounts> {
    let mut record = Record::open(tx)?;
    let letters = remove_dead_letters(tx, &mut record, req.id)?;
    letters.iter().try_for_each(|letter| calls::take_failed(tx, letter).map(drop))?;
    let count = letters.len() as u32;
    record.save(tx).map(|()| DeadLetterCounts { count, remaining: record.dead_letters })
}

fn remove_dead_letters(tx: &mut Tx, record: &mut Record, id: i64) -> Result<Vec<DeadLetter>> {
    let letters: Vec<DeadLetter> = match id.unsigned_abs() {
        0 => tx.scan(&DEAD_LETTERS).within(BATCH.1).take(BATCH.0)?.into_iter().map(|(_, letter)| letter).collect(),
        id => tx.get_at(&DEAD_LETTERS, &id)?.into_iter().collect(),
    };
    for letter in &letters {
        tx.delete_at(&DEAD_LETTERS, &letter.id.unsigned_abs())?;
        record.dead_letters -= 1;
    }
    Ok(letters)
}
