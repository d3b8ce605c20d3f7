//! The handlers that deploy, show and delete workflows. A workflow is a class of actors together with its triggers.

use super::runs::{call_actor, fresh};
use crate::api::*;
use sdk::prelude::*;
use sdk::schedule::Schedule;
use service_actor::runs::{self, workflow_entity, workflow_name};
use service_actor::{self as actor, Class};
use service_support_common::inner::{self, as_own};
use service_support_guest::deployments::is_retry;

/// The scope that a caller needs to change a workflow that has a topic, because the workflow's runs receive the topic's
/// events.
const TOPIC_SCOPE: &str = "event:Consume";

pub async fn deploy(cx: Cx, req: DeployRequest) -> Result<DeployResponse> {
    // A retried deploy needs no stored replies, because deploying the same code again changes nothing.
    let cx = &fresh(&cx);
    let DeployRequest { source, runtime, name, env_vars, scopes, timeout, memory, schedule, topic, context } = req;
    let is_set = |trigger: &Option<String>| trigger.as_ref().is_some_and(|text| !text.is_empty());
    if let Some(schedule) = schedule.as_ref().filter(|_| is_set(&schedule)) {
        Schedule::parse(schedule).map_err(|why| BAD_SCHEDULE.because(format!("schedule: {why}")))?;
    }
    let deploy = actor::DeployRequest::default().source(source.clone()).runtime(runtime).class(name);
    let deploy = deploy.env_vars(env_vars).scopes(scopes).memory(memory).context(context.clone());
    let mut changes = inner::call(cx, runs::PrepareWorkflowsRequest::default().deploy(deploy)).await?.changes;
    // The request of `actor` cannot carry a time limit as long as a step's.
    for change in changes.iter_mut().filter(|_| timeout > 0) {
        change.settings.timeout = timeout.unsigned_abs();
        change.settings.check_timeout(cx)?;
    }
    if changes.len() > 1 && (is_set(&schedule) || is_set(&topic)) {
        return Err(BAD_SOURCE.because("name: the script exports several workflows, so say which one gets the trigger"));
    }
    // Check every workflow first, so that a refusal leaves all of them unchanged.
    for change in &changes {
        let old = inner::call(cx, triggers_of(&change.entity)).await?;
        if !topic.as_ref().unwrap_or(&old.topic).is_empty() {
            change.settings.authorize(cx, &context, &[TOPIC_SCOPE])?;
        }
    }
    let mut set = SetTriggersRequest { schedule, topic, ..Default::default() };
    if let Some(topic) = set.topic.clone().filter(|topic| !topic.is_empty()) {
        set.position = inner::call(cx, service_event::PlaceRequest { topic, ..Default::default() }).await?.after;
    }
    let mut workflows = vec![];
    for change in changes {
        let set = set.clone().name(triggers_of(&change.entity).name);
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

pub async fn rollback(cx: Cx, RollbackRequest { name, version, context }: RollbackRequest) -> Result<RollbackResponse> {
    let (cx, entity) = (&fresh(&cx), workflow_entity(&name));
    let load = actor::LoadRequest::default().entity(entity.clone());
    let current = call_actor(cx, &name, load.clone()).await?;
    let in_use = current.class.version;
    if is_retry(&current.request_id, &context) {
        return Ok(RollbackResponse { version: in_use });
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
    call_actor(cx, &name, switch.request_id(context.request_id)).await.map(|_| RollbackResponse { version })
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
    let workflow = shown(found.class, inner::call(&cx, ReadTriggersRequest { name }).await?);
    Ok(DescribeResponse { workflow, source: found.source, env_vars: found.env_vars })
}

pub async fn backlog(cx: Cx, BacklogRequest { name }: BacklogRequest) -> Result<BacklogResponse> {
    let Triggers { topic, position, .. } = inner::call(&cx, ReadTriggersRequest { name: name.clone() }).await?;
    if topic.is_empty() {
        // A mistyped name must not look like a workflow that has caught up.
        return describe(cx, DescribeRequest { name }).await.map(|_| BacklogResponse::default());
    }
    let lag = inner::call(&cx, service_event::LagRequest::default().topic(topic).after(position)).await?;
    Ok(BacklogResponse { events: lag.count as i64, oldest: (lag.count > 0).then_some(lag.time) })
}

pub async fn logs(cx: Cx, LogsRequest { name }: LogsRequest) -> Result<LogsResponse> {
    let found = call_actor(&cx, &name, runs::WorkflowLogsRequest::default().entity(workflow_entity(&name))).await?;
    Ok(LogsResponse { logs: found.logs })
}

pub async fn delete(cx: Cx, DeleteWorkflowRequest { name }: DeleteWorkflowRequest) -> Result<DeleteResponse> {
    let (class, none) = (runs::DeleteWorkflowRequest::default().entity(workflow_entity(&name)), Some(String::new()));
    inner::call(&cx, SetTriggersRequest { name, schedule: none.clone(), topic: none, position: 0 }).await?;
    inner::call(&cx, class).await.map(|_| DeleteResponse {})
}

fn triggers_of(class: &str) -> ReadTriggersRequest {
    ReadTriggersRequest { name: workflow_name(class).unwrap_or(class).into() }
}

fn shown(class: Class, Triggers { schedule, topic, .. }: Triggers) -> Workflow {
    let Class { name, runtime, version, scopes, timeout, memory, digest, created, updated, .. } = class;
    let name = triggers_of(&name).name;
    Workflow { name, runtime, version, scopes, timeout, memory, digest, schedule, topic, created, updated }
}
