//! Reads the work that waits for a function or a workflow.

use crate::api::calls::Reader;
use crate::api::code::{self, ListRuns, PinnedVersion, RunStatus, WorkflowRun};
use crate::api::endpoint::{Both, Limit};
use crate::api::event::{self, ByGroup, GroupState, ListGroups};
use crate::error::Result;
use crate::model::kind::Kind;
use crate::model::step::Entry;
use jiff::Timestamp;

/// Returns whether a topic has no events, or `None` if it cannot be read.
pub fn is_empty(api: &Reader, topic: &str) -> Option<bool> {
    let page = api.find(event::READ, Both(topic.into(), Limit { limit: 1 })).ok()?;
    Some(page.is_none_or(|page| page.events.is_empty()))
}

/// Returns the group of a trigger, if it exists and no code reads it.
pub fn unread_group(api: &Reader, topic: &str, name: &str) -> Result<Option<GroupState>> {
    let all = api.find(event::ALL_GROUPS, ListGroups { topic: topic.into(), triggers: true })?.unwrap_or_default();
    let mut groups = all.groups.into_iter().map(|Both(group, _)| group);
    Ok(groups.find(|group| group.trigger && group.name == name && group.consumers.0 == 0))
}

pub fn oldest_event(api: &Reader, entry: &Entry) -> Result<Option<Timestamp>> {
    let backlog = if entry.kind == Kind::Workflow { code::WORKFLOW_BACKLOG } else { code::FUNCTION_BACKLOG };
    Ok(api.read(backlog, entry.id())?.oldest.and_then(|time| time.parse().ok()))
}

/// Looks in the group that an entry's code will have. It finds nothing if the token may not read dead letters.
pub fn oldest_dead_letter(api: &Reader, entry: &Entry) -> Option<Timestamp> {
    let group = ByGroup::new(&entry.spec.code().topic, &entry.group(&entry.spec));
    api.list(event::DEAD_LETTERS, group).ok()?.iter().filter_map(|letter| letter.timestamp.parse().ok()).min()
}

pub fn runs(api: &Reader, workflow: &str, status: RunStatus) -> Result<Vec<WorkflowRun>> {
    api.list(code::RUNS, ListRuns { name: workflow.into(), status, limit: 1000 })
}

pub fn pinned(api: &Reader, workflow: &Entry) -> Result<Vec<PinnedVersion>> {
    Ok(api.read(code::PINS, workflow.id())?.pinned)
}
