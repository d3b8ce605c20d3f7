//! The queries behind a live query: they read the change log, and test each changed record against a watcher's filter
//! as it was before and after the change. Earlier states come from the [history](super::history).

use super::api::{inner::*, *};
use super::head::{self, TableState};
use super::history::{self, PAST};
use super::part::{self, Part, Record};
use super::query::{self, ALWAYS, Query};
use super::rules;
use sdk::prelude::*;

/// One query stops after about this much work, measured as in [`query::cost`].
const WORK_BYTES: usize = 1 << 20;

pub fn feed(view: &View, FeedRequest { after, filter, .. }: FeedRequest) -> Result<Feed> {
    let state = TableState::load(view)?;
    if after < rules::check_current(view, filter.bindings.reader.as_ref())? {
        return Err(CHANGES_GONE.because("after: the table's read rule has changed since this version"));
    }
    let mut changes = head::logged(view, state.head.version, after)?;
    if changes.is_empty() || !needs_records(&filter)? {
        return Ok(Feed { changes, ..Default::default() });
    }
    let effects = examine(view, &filter, &changes)?;
    changes.truncate(effects.len());
    // A part that is empty now may still have a history.
    Ok(Feed { changes, effects, others: state.parts().into_iter().map(|part| state.other(part)).collect() })
}

pub fn effects(view: &View, req: EffectsRequest) -> Result<Effects> {
    if Part::load(view)?.mark < req.mark {
        return Ok(Effects::default());
    }
    Ok(Effects { effects: examine(view, &req.filter, &req.changes)? })
}

/// Returns whether the change log alone is not enough for this filter.
pub fn needs_records(filter: &Filter) -> Result<bool> {
    Ok(filter.records || rules::condition("", &filter.query, &filter.bindings)? != ALWAYS)
}

/// Returns the effects of the first changes, and at least of one.
fn examine(view: &View, filter: &Filter, changes: &[Logged]) -> Result<Vec<Effect>> {
    let query = rules::condition("", &filter.query, &filter.bindings)?;
    let (mut examiner, mut effects) = (Examiner { view, filter, query, work: 0 }, vec![]);
    for change in changes {
        effects.push(examiner.effect(change)?);
        if examiner.work >= WORK_BYTES {
            break;
        }
    }
    Ok(effects)
}

struct Examiner<'a> {
    view: &'a View<'a>,
    filter: &'a Filter,
    query: Query,
    work: usize,
}

impl Examiner<'_> {
    fn effect(&mut self, change: &Logged) -> Result<Effect> {
        let before = match change.op.as_str() {
            "update" | "delete" => history::before(self.view, change.version)?.map(|old| self.matches(&old)),
            _ => Some(Ok(false)),
        };
        let effect = match change.op.as_str() {
            "create" | "update" => self.after(change)?,
            _ => Effect::default().after(Some(false)),
        };
        Ok(effect.before(before.transpose()?))
    }

    fn after(&mut self, change: &Logged) -> Result<Effect> {
        let current = part::record(self.view, &change.id)?;
        self.work += current.as_ref().map_or(0, |current| current.json.len());
        let is_current = current.as_ref().is_some_and(|current| current.version == change.version);
        let past = if is_current { None } else { self.view.get_at(&PAST, &change.version)? };
        let Some(mut record) = past.as_ref().or(current.as_ref().filter(|_| is_current)) else {
            return Ok(Effect::default());
        };
        if !self.matches(record)? {
            return Ok(Effect::default().after(Some(false)));
        }
        // An end user who replays old changes must not see content that has been edited, hidden or deleted since.
        if !is_current && self.filter.bindings.reader.is_some() && change.version <= self.filter.opened {
            match &current {
                Some(current) if self.matches(current)? => record = current,
                _ => return Ok(Effect::default()),
            }
        }
        let effect = Effect::default().after(Some(true));
        if !self.filter.records {
            return Ok(effect);
        }
        Ok(effect.json(record.document()?.shown(&[]).to_string()).record_version(record.version))
    }

    fn matches(&mut self, record: &Record) -> Result<bool> {
        let document = record.document()?;
        self.work += query::cost(&self.query, &document, record.json.len());
        Ok(query::matches(&self.query, &document))
    }
}
