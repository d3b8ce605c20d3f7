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
        try_reserve(inside.as_ref().unwrap_or(api), topic, group, Reserve { cancel: true, ..Reserve::default() })?;
    }
    Ok(())
}

/// Tells the topics where their new consumers start. With `discard`, those skip the events that have waited for them.
pub fn reserve(api: &Writer, report: &Report, steps: &[&Step], discard: bool) -> Result<()> {
    for new in steps {
        let Some(topic) = gained(new) else { continue };
        let mut request = Reserve::default();
        match predecessor(steps, new).map(old_group) {
            Some(old) if old == new_group(new) => continue,
            Some(old) => request.replaces = Some(old),
            None if discard && !new.entry.spec.code().is_declared_trigger() => request.discard = true,
            None => request.resume = resumes(new),
        }
        if let Some(why) = try_reserve(api, topic, &new_group(new), request.clone())? {
            let path = dotted(&new.entry.path);
            if request.discard {
                return Err(Error::Run(format!("{path}: its waiting events cannot be discarded: {why}")));
            }
            report.warn(&format!("{path} can miss events of the topic {topic}, which cannot be reserved: {why}"));
        }
    }
    Ok(())
}

/// Lets the consumers that a rollback or a failed push takes away continue when they are pushed again.
pub fn keep_positions(api: &Writer, report: &Report, steps: &[&Step]) -> Result<()> {
    for old in steps {
        let Some(topic) = lost(old) else { continue };
        let request = Reserve { cancel: true, resume: true, ..Reserve::default() };
        if let Some(why) = try_reserve(api, topic, &old_group(old), request)? {
            report.warn(&format!("{} loses its position in the topic {topic}: {why}", dotted(&old.entry.path)));
        } else {
            backlog::warn_of_collection(report, steps, old);
        }
    }
    Ok(())
}

/// Calls `event.ReserveTrigger`, and returns the reason if it is not allowed.
fn try_reserve(api: &Writer, topic: &str, group: &str, request: Reserve) -> Result<Option<String>> {
    match api.write(event::RESERVE_TRIGGER, Both(ByGroup::new(topic, group), request)) {
        Err(why) if is_not_allowed(&why) => Ok(Some(why.detail())),
        result => result.map(|_| None),
    }
}

/// Returns whether the token or the account's quota does not allow a call. A push can go on without a reservation.
fn is_not_allowed(why: &Error) -> bool {
    why.answer().is_some_and(|error| error.code < 500 || error.code == 507)
}
