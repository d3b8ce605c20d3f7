//! Tells topics where the consumers of a release start and stop, as [`crate::plan::triggers`] describes.

use crate::api::calls::Writer;
use crate::api::endpoint::Both;
use crate::api::event::{self, ByGroup, Reserve};
use crate::error::{Error, Result};
use crate::model::file::dotted;
use crate::model::history::Reservation;
use crate::model::step::Step;
use crate::plan::triggers::{gained, lost, new_group, old_group, predecessor, resumes};
use crate::report::Report;
use crate::review::backlog;

/// Ends the reservations that are not `wanted`, because the code that stays may do the work for their events.
pub fn cancel(api: &Writer, reservations: &[Reservation], wanted: &[Reservation]) -> Result<()> {
    for Reservation { installation, topic, group } in reservations.iter().filter(|it| !wanted.contains(it)) {
        let inside = installation.as_ref().map(|name| api.inside(name));
        let request = Reserve { cancel: true, ..Reserve::default() };
        match send(inside.as_ref().unwrap_or(api), topic, group, request) {
            Err(why) if is_not_allowed(&why) => {}
            sent => sent?,
        }
    }
    Ok(())
}

/// Tells the topics where their new consumers start. With `discard`, those skip the events that have waited for them.
/// A failure does not keep the other topics from being reserved, because an undo goes on after it.
pub fn reserve(api: &Writer, steps: &[&Step], discard: bool) -> Result<()> {
    let mut result = Ok(());
    for new in steps {
        let Some(topic) = gained(new) else { continue };
        let mut request = Reserve::default();
        match predecessor(steps, new).map(old_group) {
            Some(old) if old == new_group(new) => continue,
            Some(old) => request.replaces = Some(old),
            None if discard && !new.entry.spec.code().is_declared_trigger() => request.discard = true,
            None => request.resume = resumes(new),
        }
        let failed = |why: Error| {
            let (path, why) = (dotted(&new.entry.path), why.detail());
            Error::Run(format!("{path} would miss events of the topic {topic}, which cannot be reserved: {why}"))
        };
        result = result.and(send(api, topic, &new_group(new), request).map_err(failed));
    }
    result
}

/// Lets the consumers that a rollback or a failed push takes away continue when they are pushed again.
pub fn keep_positions(api: &Writer, report: &Report, steps: &[&Step]) -> Result<()> {
    let mut result = Ok(());
    for old in steps {
        let Some(topic) = lost(old) else { continue };
        let request = Reserve { cancel: true, resume: true, ..Reserve::default() };
        let failed = |why: Error| {
            let (path, why) = (dotted(&old.entry.path), why.detail());
            Error::Run(format!("{path} would lose its position in the topic {topic}: {why}"))
        };
        let kept = send(api, topic, &old_group(old), request).map_err(failed);
        result = result.and(kept.map(|()| backlog::warn_of_collection(report, steps, old)));
    }
    result
}

fn send(api: &Writer, topic: &str, group: &str, request: Reserve) -> Result<()> {
    api.write(event::RESERVE_TRIGGER, Both(ByGroup::new(topic, group), request)).map(drop)
}

/// Returns whether a call is refused for good, as it is for an installation that has been removed.
fn is_not_allowed(why: &Error) -> bool {
    why.answer().is_some_and(|error| error.code < 500 || error.code == 507)
}
