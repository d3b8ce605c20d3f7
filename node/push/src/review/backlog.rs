//! Tells of the events that wait for a trigger while it is not deployed. Other code may do their work meanwhile, and
//! only the user knows that.

use crate::api::calls::Reader;
use crate::error::{Error, Result};
use crate::fetch::work;
use crate::model::file::dotted;
use crate::model::step::{Action, Step};
use crate::plan::triggers::{gained, has_successor, lost, new_group, predecessor, resumes};
use crate::report::{Report, count};

/// What becomes of the events that have waited for a returning trigger.
#[derive(Clone, Copy, PartialEq)]
pub enum WaitingEvents {
    Deliver,
    Discard,
}

/// The events from before the release with which a returning trigger would start.
pub struct Backlog {
    path: String,
    topic: String,
    events: String,
    advice: String,
    /// Whether the release must be told what to do with them.
    needs_choice: bool,
}

impl Backlog {
    /// Says that the trigger starts `with` or `without` these events.
    fn start(&self, preposition: &str) -> String {
        format!("{} starts in the topic {} {preposition} {}", self.path, self.topic, self.events)
    }

    fn warning(&self) -> String {
        format!("{}. {}", self.start("with"), self.advice)
    }
}

/// Asks for a choice that `--force` cannot make, because either answer can be the harmful one.
pub fn need_choice(report: &Report, backlogs: &[Backlog], choice: Option<WaitingEvents>, dry_run: bool) -> Result<()> {
    let mut undecided = vec![];
    for backlog in backlogs {
        match choice {
            Some(WaitingEvents::Deliver) => report.remark(&backlog.start("with")),
            Some(WaitingEvents::Discard) => report.remark(&backlog.start("without")),
            None if backlog.needs_choice => undecided.push(backlog.start("with")),
            None => report.warn(&backlog.warning()),
        }
    }
    if undecided.is_empty() {
        return Ok(());
    }
    let question = format!(
        "{}. If other code has done their work meanwhile, pass `--waiting-events discard`, and otherwise \
         `--waiting-events deliver`",
        undecided.join(", and ")
    );
    if !dry_run {
        return Err(Error::Run(format!("{question}. Nothing was changed")));
    }
    report.warn(&question);
    Ok(())
}

/// A trigger whose group cannot be read may simply be new, so it needs a choice only with `may_return`.
pub fn find(api: &Reader, steps: &[Step], may_return: bool) -> Vec<Backlog> {
    let (all, mut found) = (Vec::from_iter(steps), vec![]);
    for step in steps {
        if step.entry.is_installation() && step.action != Action::Leave {
            found.extend(find(&api.inside(&step.entry.name[0]), &step.inner, may_return));
        }
        let Some(topic) = gained(step).filter(|_| predecessor(&all, step).is_none()) else { continue };
        // It gets only the changes that it had left unfinished, which no other code has handled.
        if step.entry.spec.code().is_declared_trigger() {
            continue;
        }
        let name = new_group(step);
        let group = work::unread_group(api, topic, &name);
        let events = match &group {
            Ok(Some(group)) if group.reserved && group.lag.0 > 0 => count(group.lag.0 as usize, "waiting event"),
            Ok(Some(group)) if !group.reserved && resumes(step) => "any events since it was removed".into(),
            Ok(_) => continue,
            Err(why) => format!("any events since a rollback removed it (they cannot be counted: {})", why.detail()),
        };
        let needs_choice = group.is_ok() || may_return;
        let (path, advice) = (dotted(&step.entry.path), advice(api, topic, &name));
        found.push(Backlog { path, topic: topic.into(), events, advice, needs_choice });
    }
    found
}

/// Warns if the events of a trigger that a rollback or a failed push removes are going to wait for it.
pub fn warn_of_collection(report: &Report, steps: &[&Step], old: &Step) {
    // A table publishes nothing for a trigger that it no longer has.
    if old.entry.old().code().is_declared_trigger() {
        return;
    }
    let Some(topic) = lost(old).filter(|_| !has_successor(steps, old)) else { return };
    report.warn(&format!(
        "the events that reach the topic {topic} wait for {}. A push that brings it back within 30 days asks whether to \
         deliver them",
        dotted(&old.entry.path)
    ));
}

fn advice(api: &Reader, topic: &str, group: &str) -> String {
    let (service, topic) = (api.service("event"), topic.replace('\'', r"'\''"));
    format!(
        "If other code does their work, it is done twice. To discard them and its dead letters, run `commons call \
         {service} DeleteGroup --topic '{topic}' --group {group} --trigger` before it is deployed"
    )
}
