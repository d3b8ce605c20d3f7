//! The queries behind a live query: they read the change log, and test each changed record against a watcher's filter
//! as it was before and after the change. Earlier states come from the [history].

use crate::api::inner::*;
use crate::service::query::{self, ALWAYS, Query, asked, relations};
use crate::service::record::stored::Record;
use crate::service::table::head::{self, TableState};
use crate::service::table::history;
use crate::service::table::kind::Kind;
use crate::service::table::part::{self, Part};
use sdk::prelude::*;
use std::cell::Cell;

/// One query stops after about this much work, measured as in [`query::cost`].
const WORK_BYTES: usize = 1 << 20;

pub fn feed(view: &View, req: FeedRequest) -> Result<Feed> {
    feed_of(view, &req, condition("", &req.filter)?, ALWAYS)
}

/// Reads the changes for a watcher whose `rule` is known. `query` is the watcher's query together with that rule.
pub fn feed_of(view: &View, req: &FeedRequest, query: Query, rule: Query) -> Result<Feed> {
    let (state, filter) = (TableState::load(view)?, &req.filter);
    let mut changes = head::logged_within(view, state.head.version, req.after, &req.within)?;
    if changes.is_empty() || (!filter.records && query == ALWAYS) {
        return Ok(Feed { changes, ..Default::default() });
    }
    let effects = examine(view, filter, (query, rule), &changes)?;
    changes.truncate(effects.len());
    // Empty parts of the table are listed too, because their history may still hold a replaced record.
    Ok(Feed { changes, effects, others: state.parts().into_iter().map(|part| state.other(part)).collect() })
}

pub fn effects(view: &View, req: EffectsRequest) -> Result<Effects> {
    if Part::load(view)?.mark < req.mark {
        return Ok(Effects::default());
    }
    Ok(Effects { effects: examine(view, &req.filter, (condition("", &req.filter)?, ALWAYS), &req.changes)? })
}

/// Returns whether an ordinary token's filter needs the content of records, and not only the change log.
pub fn needs_records(filter: &Filter) -> bool {
    filter.records || !filter.query.trim().is_empty()
}

/// Returns the condition of a watcher of a standalone table.
pub fn condition(id: &str, filter: &Filter) -> Result<Query> {
    asked::of_read(Kind::Standalone, id, &filter.query, &filter.bindings.params.0, None)
}

/// Tests the changes against the filter, in order, until the work limit is reached. At least one change is tested.
fn examine(view: &View, filter: &Filter, (query, rule): (Query, Query), changes: &[Logged]) -> Result<Vec<Effect>> {
    let (examiner, mut effects) = (Examiner { view, filter, query, rule, work: Cell::new(0) }, vec![]);
    for change in changes {
        effects.push(examiner.effect(change)?);
        if examiner.work.get() >= WORK_BYTES {
            break;
        }
    }
    Ok(effects)
}

struct Examiner<'a> {
    view: &'a View<'a>,
    filter: &'a Filter,
    /// The watcher's query together with the rule.
    query: Query,
    rule: Query,
    work: Cell<usize>,
}

impl Examiner<'_> {
    /// Returns whether the earlier versions of a change's record must be neither sent nor tested against the query.
    /// That holds for an erased record, and for an end user who asks for a change from before their stream was opened.
    /// They must not see content that has since been edited, hidden or deleted.
    fn hides_past(&self, change: &Logged) -> Result<bool> {
        let is_replay = self.filter.bindings.reader.is_some() && change.version <= self.filter.opened;
        Ok(is_replay || history::is_erased(self.view, &change.id, change.version)?)
    }

    fn effect(&self, change: &Logged) -> Result<Effect> {
        let before = match change.op.as_str() {
            "update" | "delete" => {
                let condition = if self.hides_past(change)? { &self.rule } else { &self.query };
                history::before(self.view, change.version)?.map(|old| self.test(condition, &old))
            }
            _ => Some(Ok(false)),
        };
        let effect = match change.op.as_str() {
            "create" | "update" => self.after(change)?,
            _ => Effect::default().after(Some(false)),
        };
        Ok(effect.before(before.transpose()?))
    }

    fn after(&self, change: &Logged) -> Result<Effect> {
        let mut record = part::record(self.view, &change.id)?;
        if record.as_ref().is_none_or(|current| current.version != change.version) {
            self.charge(record.as_ref().map_or(0, |current| current.json.len()));
            let Some(past) = history::past(self.view, change.version)? else { return Ok(Effect::default()) };
            if !self.hides_past(change)? {
                record = Some(past);
            } else if !self.test(&self.rule, &past)? {
                record = None;
            }
        }
        match record {
            Some(record) if self.test(&self.query, &record)? => self.matching(&record),
            _ => Ok(Effect::default().after(Some(false))),
        }
    }

    fn matching(&self, record: &Record) -> Result<Effect> {
        let effect = Effect::default().after(Some(true));
        if !self.filter.records {
            return Ok(effect);
        }
        Ok(effect.json(record.document()?.shown(&[]).to_string()).record_version(record.version))
    }

    fn test(&self, condition: &Query, record: &Record) -> Result<bool> {
        let document = record.document()?;
        self.charge(query::cost(condition, &document, record.json.len()));
        relations::matches(self.view, condition, &document)
    }

    fn charge(&self, bytes: usize) {
        self.work.set(self.work.get() + bytes);
    }
}
