//! The endpoints that act on single items. Each call is one atomic command, so a list can serve as a queue.

use super::commands::{need, revise, save};
use crate::api::*;
use sdk::prelude::*;
use service_support_common::changes::Event;

type Entries = Vec<(String, Task)>;

fn entries(list: &List) -> Entries {
    list.items.iter().cloned().zip(list.tasks.iter().cloned().chain(std::iter::repeat(Task::default()))).collect()
}

fn split_entries(entries: Entries) -> (Vec<String>, Vec<Task>) {
    let (items, tasks): (_, Vec<Task>) = entries.into_iter().unzip();
    let is_marked = tasks.iter().any(|task| *task != Task::default());
    (items, if is_marked { tasks } else { vec![] })
}

fn response(list: &List, entries: Entries) -> ItemsResponse {
    let (items, tasks) = split_entries(entries);
    ItemsResponse { items, tasks, length: list.items.len() as u32, version: list.version }
}

/// Applies `change`, which returns the entries that it removed. If the list stays the same, as when an empty queue is
/// polled, nothing is written or published.
fn edit(tx: &mut Tx, version: i64, change: impl FnOnce(&mut Entries) -> Result<Entries>) -> Result<ItemsResponse> {
    let mut row = revise(tx, version)?;
    let mut all = entries(&row.record);
    let taken = change(&mut all)?;
    let (items, tasks) = split_entries(all);
    if items == row.record.items && tasks == row.record.tasks {
        return Ok(response(&need(tx)?.record, taken));
    }
    (row.record.items, row.record.tasks) = (items, tasks);
    Ok(response(&save(tx, Event::Update, row)?.list, taken))
}

fn checked_index(field: &str, index: u32, length: usize) -> Result<usize> {
    let index = index as usize;
    if index < length { Ok(index) } else { Err(BAD_INDEX.because(format!("{field}: must be below {length}"))) }
}

pub fn range(view: &View, req: RangeRequest) -> Result<ItemsResponse> {
    let list = need(view)?.record;
    let limit = if req.limit == 0 { 100 } else { req.limit as usize };
    Ok(response(&list, entries(&list).into_iter().skip(req.offset as usize).take(limit).collect()))
}

pub fn push(tx: &mut Tx, req: PushRequest) -> Result<ItemsResponse> {
    edit(tx, 0, |all| {
        let at = if req.front { 0 } else { all.len() };
        all.splice(at..at, req.items.into_iter().map(|item| (item, Task::default())));
        Ok(vec![])
    })
}

pub fn pop(tx: &mut Tx, req: PopRequest) -> Result<ItemsResponse> {
    edit(tx, 0, |all| {
        let count = all.len().min(req.count.max(1) as usize);
        Ok(if req.front { all.drain(..count).collect() } else { all.split_off(all.len() - count) })
    })
}

pub fn insert(tx: &mut Tx, req: InsertRequest) -> Result<ItemsResponse> {
    edit(tx, req.version, |all| {
        all.insert(checked_index("index", req.index, all.len() + 1)?, (req.item, Task::default()));
        Ok(vec![])
    })
}

pub fn remove(tx: &mut Tx, req: RemoveRequest) -> Result<ItemsResponse> {
    edit(tx, req.version, |all| {
        let at = match (req.index, req.item) {
            (Some(index), None) => Some(checked_index("index", index, all.len())?),
            (None, Some(text)) => all.iter().position(|(item, _)| *item == text),
            _ => return Err(BAD_INDEX.because("give either index or item")),
        };
        Ok(at.map(|at| all.remove(at)).into_iter().collect())
    })
}

pub fn move_item(tx: &mut Tx, req: MoveRequest) -> Result<ItemsResponse> {
    edit(tx, req.version, |all| {
        let (from, to) = (checked_index("from", req.from, all.len())?, checked_index("to", req.to, all.len())?);
        let entry = all.remove(from);
        all.insert(to, entry);
        Ok(vec![])
    })
}

pub fn mark(tx: &mut Tx, req: MarkRequest) -> Result<ItemsResponse> {
    edit(tx, req.version, |all| {
        let at = checked_index("index", req.index, all.len())?;
        all[at].1 = req.task;
        Ok(vec![])
    })
}
