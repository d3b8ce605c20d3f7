//! Tells of the events that wait for a trigger while it is not deployed. Other code may do their work meanwhile, and
//! only the user knows that.

use crate::api::calls::Reader;
use crate::fetch::work;
use crate::model::file::dotted;
use crate::model::step::{Action, Step};
use crate::plan::triggers::{gained, has_successor, lost, new_group, old_group, predecessor, resumes};
use crate::report::{Report, count};

/// Warns of each returning trigger that starts with events from before the release.
pub fn warn_of_waiting_events(api: &Reader, report: &Report, steps: &[Step]) {
    let all = Vec::from_iter(steps);
    for step in steps {
        if step.entry.is_installation() && step.action != Action::Leave {
            warn_of_waiting_events(&api.inside(&step.entry.name[0]), report, &step.inner);
        }
        let Some(topic) = gained(step).filter(|_| predecessor(&all, step).is_none()) else { continue };
        let name = new_group(step);
        let events = match work::unread_group(api, topic, &name) {
            Ok(Some(group)) if group.reserved && group.lag.0 > 0 => count(group.lag.0 as usize, "waiting event"),
            Ok(Some(group)) if !group.reserved && resumes(step) => "any events since it was removed".into(),
            Ok(_) => continue,
            Err(why) => format!("any events since a rollback removed it (they cannot be counted: {})", why.detail()),
        };
        let (path, advice) = (dotted(&step.entry.path), advice(api, topic, &name));
        report.warn(&format!("{path} starts in the topic {topic} with {events}. {advice}"));
    }
}

/// Warns if the events of a trigger that a rollback or a failed push removes are going to wait for it.
pub fn warn_of_collection(api: &Reader, report: &Report, steps: &[&Step], old: &Step) {
    let Some(topic) = lost(old).filter(|_| !has_successor(steps, old)) else { return };
    let (path, advice) = (dotted(&old.entry.path), advice(api, topic, &old_group(old)));
    report.warn(&format!(
        "if {path} is pushed again within 30 days, it gets the events that reach the topic {topic} meanwhile. {advice}"
    ));
}

fn advice(api: &Reader, topic: &str, group: &str) -> String {
    let (service, topic) = (api.service("event"), topic.replace('\'', r"'\''"));
    format!(
        "If other code does their work, it is done twice. To discard them and its dead letters, run `commons call \
         {service} DeleteGroup --topic '{topic}' --group {group} --trigger` before it is deployed"
    )
}
