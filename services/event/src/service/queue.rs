//! The endpoints that configure, list and delete groups.

use super::dead::{DEAD, DEAD_IDS};
use super::delays::DELAYS;
use super::groups::{GROUPS, GroupTx, Progress};
use super::log::{self, Log, TOPIC};
use super::names;
use super::protection::PROTECTIONS;
use super::retention::RECENT_GROUPS;
use super::retry::{COPIES, LAST_ERRORS, ORIGINS};
use super::settings::{Policy, QUEUES};
use super::triggers::{TRIGGERS, Trigger, attempts};
use super::unhandled::{LOST, UNHANDLED, UNHANDLED_BYTES};
use crate::api::*;
use sdk::prelude::*;

pub fn configure(tx: &mut Tx, req: ConfigureGroupRequest) -> Result<ConfigureGroupResponse> {
    log::create(tx)?;
    let mut work = GroupTx::on_any(tx, &req.topic, &req.group)?;
    if !work.exists() {
        work.start_at(Time::default(), "", false)?;
        work.queue.is_unread = true;
    }
    let old = work.queue.policy.unwrap_or_default();
    let backoff_ms = req.backoff_ms.map_or(old.backoff_ms, i32::unsigned_abs);
    let max_backoff_ms = req.max_backoff_ms.map_or(old.max_backoff_ms, i32::unsigned_abs);
    if backoff_ms > max_backoff_ms {
        return Err(BAD_DELAY.because(format!("backoff_ms: {backoff_ms} exceeds max_backoff_ms ({max_backoff_ms})")));
    }
    let max_attempts = req.max_attempts.map_or(old.max_attempts, i32::unsigned_abs);
    work.queue.policy = Some(Policy { max_attempts, backoff_ms, max_backoff_ms });
    let max_attempts = work.queue.policy().max_attempts;
    work.end()?;
    Ok(ConfigureGroupResponse {
        max_attempts: max_attempts as i32,
        backoff_ms: backoff_ms as i32,
        max_backoff_ms: max_backoff_ms as i32,
    })
}

pub fn delete(tx: &mut Tx, req: DeleteGroupRequest) -> Result<DeleteResponse> {
    let group = if req.trigger { names::of_trigger(&req.group) } else { req.group };
    let Some(work) = GroupTx::on(tx, &req.topic, &group)? else { return Ok(DeleteResponse {}) };
    // A connected consumer would create the group again, at the start of the topic.
    work.need_no_consumers()?;
    if let Some(consumer) = Trigger::read(work.tx, &group)?.active() {
        return Err(GROUP_IN_USE.because(format!("{consumer} reads this group: remove its topic first")));
    }
    work.delete().map(|()| DeleteResponse {})
}

impl GroupTx<'_, '_> {
    pub fn delete(mut self) -> Result<()> {
        self.remove_webhook()?;
        self.drop_open();
        self.clear(&DEAD);
        self.clear(&DEAD_IDS);
        self.clear(&COPIES);
        self.clear(&PROTECTIONS);
        self.clear(&ORIGINS);
        self.clear(&LAST_ERRORS);
        self.clear(&UNHANDLED);
        self.tx.delete_at(&RECENT_GROUPS, &self.group)?;
        self.tx.delete_at(&UNHANDLED_BYTES, &self.group)?;
        self.tx.delete_at(&LOST, &self.group)?;
        self.tx.delete_at(&TRIGGERS, &self.group)?;
        self.tx.delete_at(&GROUPS, &self.group)?;
        self.tx.delete_at(&QUEUES, &self.group)
    }

    pub fn need_no_consumers(&self) -> Result<()> {
        match self.progress.members {
            0 => Ok(()),
            members => Err(GROUP_IN_USE.because(format!("the group has connected consumers ({members}): stop them"))),
        }
    }
}

pub fn groups(view: &View, req: GroupsRequest) -> Result<GroupsResponse> {
    let log = view.get_or_default(&TOPIC)?;
    let mut found = view.scan(&GROUPS).take(1000)?;
    found.retain(|(name, _)| !names::is_trigger(name));
    if req.triggers {
        found.extend(view.scan(&GROUPS).from(&names::of_trigger("")).take(1000)?);
    }
    let groups = found.iter().map(|(name, progress)| describe(view, name, &log, progress)).collect::<Result<_>>()?;
    Ok(GroupsResponse { groups, delayed: view.get_or_default(&DELAYS)?.events as i64 })
}

fn describe(view: &View, name: &String, log: &Log, progress: &Progress) -> Result<GroupState> {
    let (queue, trigger) = (view.get_at(&QUEUES, name)?.unwrap_or_default(), view.get_at(&TRIGGERS, name)?);
    let end = trigger.as_ref().map_or(u64::MAX, Trigger::wanted_before).min(log.next);
    let unread = end.saturating_sub(progress.next.max(log.first));
    let policy = queue.policy();
    Ok(GroupState {
        name: names::shown(name),
        consumers: trigger.as_ref().map_or(progress.members as i32, |trigger| trigger.consumers.len() as i32),
        lag: (unread + progress.free + progress.given + queue.waiting) as i64,
        given: progress.given as i64,
        retrying: queue.waiting as i64,
        dead_letters: queue.dead as i64,
        max_attempts: policy.max_attempts as i32,
        backoff_ms: policy.backoff_ms as i32,
        max_backoff_ms: policy.max_backoff_ms as i32,
        webhook_url: queue.webhook.as_ref().map(|webhook| webhook.url.clone()).unwrap_or_default(),
        trigger: trigger.is_some(),
        consumer: trigger.as_ref().and_then(Trigger::active).unwrap_or_default().into(),
        reserved: trigger.as_ref().is_some_and(Trigger::is_collecting),
        failing: trigger
            .as_ref()
            .map(|trigger| attempts::failing(view, name, trigger))
            .transpose()?
            .unwrap_or_default(),
        lost: view.get_at(&LOST, name)?.map_or(0, |lost| lost.count as i64),
    })
}
