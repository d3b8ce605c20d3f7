//! The spans of turns and steps. Each belongs to the trace of the request that has caused its message.

use super::script::{self, Ran};
use crate::api::runs::{RunChanges, workflow_name};
use crate::api::*;
use sdk::prelude::*;
use sdk::trace::{self, Kind, Span, Subject, Trace};

/// Runs a turn like [`script::run`], with a span for each message. `causes` has the contexts of the messages.
pub async fn run_script(cx: &Cx, loaded: &Loaded, turn: &Turn, causes: &[Trace]) -> Result<Ran> {
    let actor = Subject { kind: Kind::Message, service: "actor", target: &turn.class, name: "", key: &turn.key };
    let mut spans = Vec::with_capacity(turn.messages.len());
    for (at, message) in turn.messages.iter().enumerate() {
        spans.push(cx.span(causes.get(at).copied().unwrap_or_default(), Subject { name: &message.method, ..actor }));
    }
    let ran = script::run(cx, loaded, turn).await;
    match &ran {
        Ok(ran) => end_messages(spans, ran),
        Err(_) => spans.into_iter().for_each(Span::discard),
    }
    ran
}

fn end_messages(spans: Vec<Span<'_>>, ran: &Ran) {
    let (count, mut lines) = (spans.len(), ran.logs.clone());
    if count > 1 && !lines.is_empty() {
        lines.push(("debug".into(), format!("these lines are those of {count} messages that ran in one turn")));
    }
    for (at, span) in spans.into_iter().enumerate() {
        let error = match &ran.output {
            Ok(output) if at < output.outcomes.len() => output.outcomes[at].error.as_ref(),
            Err(crash) if count == 1 => Some(crash),
            // The message runs again in another turn.
            _ => {
                span.discard();
                continue;
            }
        };
        match error {
            Some(Problem { code: code @ 500.., reason, detail }) => {
                lines.push(("error".into(), detail.clone()));
                span.end_as(*code, reason, &lines);
                lines.pop();
            }
            Some(refusal) => span.end_as(refusal.code, &refusal.reason, &lines),
            None => span.end_as(200, "", &lines),
        }
    }
}

/// Begins the span of a workflow's turn, which continues the trace of its last message.
pub fn begin_workflow<'a>(cx: &'a Cx, turn: &'a Turn, causes: &[Trace]) -> Span<'a> {
    let subject = Subject { kind: Kind::Workflow, ..of_step(&turn.class, &turn.key, "") };
    cx.span(causes.last().copied().unwrap_or_default(), subject)
}

pub fn end_workflow(span: Span<'_>, result: &Result<(Ran, RunChanges)>) {
    let Ok((Ran { logs, .. }, changes)) = result else { return span.discard() };
    // Only the turn in which a run fails logs anything.
    match !logs.is_empty() && changes.summary.as_ref().is_some_and(|run| run.status == "failed") {
        true => span.end_as(500, "run_failed", logs),
        false => span.end_as(200, "", logs),
    }
}

pub fn of_step<'a>(class: &'a str, id: &'a str, name: &'a str) -> Subject<'a> {
    Subject { kind: Kind::Step, service: "workflow", target: workflow_name(class).unwrap_or(class), name, key: id }
}

pub fn parse(saved: &[String]) -> Vec<Trace> {
    saved.iter().map(|context| trace::parse(context)).collect()
}
