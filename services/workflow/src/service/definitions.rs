//! The handlers that deploy, show and delete workflows. A workflow is a class of actors together with its triggers.

use super::runs::{call_actor, fresh};
use super::{subscription, versions};
use crate::api::*;
use guest::deployments::is_retry;
use sdk::prelude::*;
use sdk::schedule::Schedule;
use service_actor::runs::{self, workflow_entity, workflow_name};
use service_actor::{self as actor, Class};
use service_event::trigger::TriggerSettings;
use service_support_common::inner::{self, as_own};

/// The scope that a caller needs to change a workflow that has a topic, because the workflow's runs receive the topic's
/// events.
const TOPIC_SCOPE: &str = "event:Consume";

pub async fn deploy(cx: Cx, req: DeployRequest) -> Result<DeployResponse> {
    // A retried deploy needs no stored replies, because deploying the same code again changes nothing.
    let cx = &fresh(&cx);
    let DeployRequest { source, runtime, name, env_vars, scopes, timeout, memory, schedule, topic, context, .. } = req;
    let is_set = |trigger: &Option<String>| trigger.as_ref().is_some_and(|text| !text.is_empty());
    if let Some(schedule) = schedule.as_ref().filter(|_| is_set(&schedule)) {
        Schedule::parse(schedule).map_err(|why| BAD_SCHEDULE.because(format!("schedule: {why}")))?;
    }
    let deploy = actor::DeployRequest::default().source(source.clone()).runtime(runtime).class(name);
    let deploy = deploy.env_vars(env_vars).scopes(scopes).memory(memory).context(context.clone());
    let deploy = deploy.release(req.release);
    let mut changes = inner::call(cx, runs::PrepareWorkflowsRequest::default().deploy(deploy)).await?.changes;
    // The request of `actor` cannot carry a time limit as long as a step's.
    for change in changes.iter_mut().filter(|_| timeout > 0) {
        change.settings.timeout = timeout.unsigned_abs();
    }
    if changes.len() > 1 && (is_set(&schedule) || is_set(&topic) || is_set(&req.group)) {
        return Err(BAD_SOURCE.because("name: the script exports several workflows, so say which one gets the trigger"));
    }
    // Check every workflow first, so that a refusal leaves all of them unchanged.
    let mut sets = vec![];
    for change in &changes {
        let old = inner::call(cx, triggers_of(&change.entity)).await?;
        if !topic.as_ref().unwrap_or(&old.topic).is_empty() {
            change.settings.authorize(cx, &context, &[TOPIC_SCOPE])?;
        }
        let settings = TriggerSettings::default()
            .group(req.group.as_ref().unwrap_or(&old.settings.group).clone())
            .max_attempts(req.max_attempts.unwrap_or(old.settings.max_attempts))
            .backoff_ms(req.backoff_ms.unwrap_or(old.settings.backoff_ms))
            .max_backoff_ms(req.max_backoff_ms.unwrap_or(old.settings.max_backoff_ms));
        settings.check()?;
        sets.push(SetTriggersRequest {
            name: triggers_of(&change.entity).name,
            schedule: schedule.clone(),
            topic: topic.clone(),
            position: find_start(cx, topic.as_deref().unwrap_or_default()).await?,
            settings: Some(settings).filter(|settings| *settings != old.settings),
        });
    }
    let mut workflows = vec![];
    for (change, set) in changes.into_iter().zip(sets) {
        // Remove a topic before storing the new code, so that the new code never sees that topic's events. Add triggers
        // only after the code is stored.
        if set.topic.as_deref() == Some("") {
            inner::call(cx, set.clone().schedule(None)).await?;
        }
        let class = inner::call(cx, change.source(source.clone())).await?;
        workflows.push(shown(class, inner::call(cx, set).await?));
    }
    Ok(DeployResponse { workflows })
}

/// Returns the end of the topic.
async fn find_start(cx: &Cx, topic: &str) -> Result<u64> {
    if topic.is_empty() {
        return Ok(0);
    }
    Ok(inner::call(cx, service_event::PlaceRequest { topic: topic.into(), ..Default::default() }).await?.after)
}

pub async fn rollback(cx: Cx, RollbackRequest { name, version, context }: RollbackRequest) -> Result<RollbackResponse> {
    let (cx, entity) = (&fresh(&cx), workflow_entity(&name));
    let load = actor::LoadRequest::default().entity(entity.clone());
    let current = call_actor(cx, &name, load.clone()).await?;
    let in_use = current.class.version;
    let mut pinned = versions::pinned(cx, &name).await?;
    let reply = |version: i32| {
        pinned.retain(|other| other.version != version);
        RollbackResponse { version, left_behind: pinned }
    };
    if is_retry(&current.request_id, &context) {
        return Ok(reply(in_use));
    }
    let described = call_actor(cx, &name, runs::DescribeWorkflowRequest::default().entity(entity.clone())).await?;
    let kept: Vec<i32> = described.versions.iter().map(|one| one.version).collect();
    let Some(&version) = kept.iter().find(|&&one| if version == 0 { one < in_use } else { one == version }) else {
        let wanted = if version == 0 { format!("before {in_use}") } else { version.to_string() };
        return Err(VERSION_NOT_FOUND.because(format!("the workflow {name} has no version {wanted}, only {kept:?}")));
    };
    let has_topic = !inner::call(cx, triggers_of(&entity)).await?.topic.is_empty();
    let target = call_actor(cx, &name, load.version(version)).await?;
    target.settings.authorize(cx, &context, has_topic.then_some(TOPIC_SCOPE).as_slice())?;
    let switch = actor::SwitchRequest::default().entity(entity).version(version).revision(current.revision);
    call_actor(cx, &name, switch.request_id(context.request_id)).await.map(|_| reply(version))
}

pub async fn list(cx: Cx, req: WorkflowsRequest) -> Result<WorkflowsResponse> {
    let page = inner::call(&cx, runs::WorkflowsRequest::default().limit(req.limit).cursor(req.cursor)).await?;
    let reads: Vec<_> = page.classes.iter().map(|class| triggers_of(&class.name)).collect();
    let both = page.classes.into_iter().zip(cx.call_all(&reads).await);
    let workflows = both.map(|(class, triggers)| Ok(shown(class, triggers.map_err(as_own)?)));
    Ok(WorkflowsResponse { workflows: workflows.collect::<Result<_>>()?, cursor: page.cursor })
}

pub async fn describe(cx: Cx, DescribeRequest { name }: DescribeRequest) -> Result<DescribeResponse> {
    let found = call_actor(&cx, &name, runs::DescribeWorkflowRequest::default().entity(workflow_entity(&name))).await?;
    let pinned = versions::pinned(&cx, &name).await?;
    let workflow = shown(found.class, inner::call(&cx, ReadTriggersRequest { name }).await?);
    Ok(DescribeResponse { workflow, source: found.source, env_vars: found.env_vars, pinned })
}

pub async fn backlog(cx: Cx, BacklogRequest { name }: BacklogRequest) -> Result<BacklogResponse> {
    let triggers = inner::call(&cx, ReadTriggersRequest { name: name.clone() }).await?;
    if triggers.topic.is_empty() {
        // A mistyped name must not look like a workflow that has caught up.
        return describe(cx, DescribeRequest { name }).await.map(|_| BacklogResponse::default());
    }
    let lag = inner::call(&cx, subscription::lag(&name, triggers)).await?;
    Ok(BacklogResponse { events: lag.count as i64, oldest: (lag.count > 0).then_some(lag.time) })
}

pub async fn logs(cx: Cx, LogsRequest { name }: LogsRequest) -> Result<LogsResponse> {
    let found = call_actor(&cx, &name, runs::WorkflowLogsRequest::default().entity(workflow_entity(&name))).await?;
    Ok(LogsResponse { logs: found.logs })
}

pub async fn delete(cx: Cx, DeleteWorkflowRequest { name }: DeleteWorkflowRequest) -> Result<DeleteResponse> {
    let (class, none) = (runs::DeleteWorkflowRequest::default().entity(workflow_entity(&name)), Some(String::new()));
    let clear = SetTriggersRequest::default().name(name);
    let left = inner::call(&cx, clear.clone().schedule(none.clone()).topic(none)).await?;
    // This is a call of its own, so that a retry across an upgrade makes the same first call.
    if left != Triggers::default() {
        inner::call(&cx, clear.settings(Some(TriggerSettings::default()))).await?;
    }
    inner::call(&cx, class).await.map(|_| DeleteResponse {})
}

fn triggers_of(class: &str) -> ReadTriggersRequest {
    ReadTriggersRequest { name: workflow_name(class).unwrap_or(class).into() }
}

fn shown(class: Class, Triggers { schedule, topic, settings, .. }: Triggers) -> Workflow {
    let Class { name, runtime, version, scopes, timeout, memory, digest, created, updated, release, .. } = class;
    let name = triggers_of(&name).name;
    let TriggerSettings { group, max_attempts, backoff_ms, max_backoff_ms, .. } = settings;
    Workflow {
        name,
        runtime,
        version,
        scopes,
        timeout,
        memory,
        digest,
        schedule,
        topic,
        created,
        updated,
        group,
        max_attempts,
        backoff_ms,
        max_backoff_ms,
        release,
    }
}
