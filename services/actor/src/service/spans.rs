//! The spans of turns and steps. Each belongs to the trace of the request that has caused its message.

use super::script::{self, Ran};
use crate::api::runs::{RunChanges, workflow_name};
use crate::api::*;
use sdk::prelude::*;
use sdk::trace::{self, Kind, Span, Subject, Trace};

/// The spans of the messages that a turn has handled. They are recorded when this is dropped.
pub struct Handled<'a> {
    /// Each span, with the error of its message.
    spans: Vec<(Span<'a>, Option<Problem>)>,
    lines: Vec<(String, String)>,
}

/// Runs a turn like [`script::run`], with a span for each message. `causes` has the contexts of the messages.
pub async fn run_script<'a>(
    cx: &'a Cx,
    loaded: &Loaded,
    turn: &'a Turn,
    causes: &[Trace],
) -> Result<(Ran, Handled<'a>)> {
    let actor = Subject { kind: Kind::Message, service: "actor", target: &turn.class, name: "", key: &turn.key };
    let mut spans = Vec::with_capacity(turn.messages.len());
    for (at, message) in turn.messages.iter().enumerate() {
        spans.push(cx.span(causes.get(at).copied().unwrap_or_default(), Subject { name: &message.method, ..actor }));
    }
    match script::run(cx, loaded, turn).await {
        Ok(ran) => {
            let handled = Handled::new(spans, &ran);
            Ok((ran, handled))
        }
        Err(error) => {
            spans.into_iter().for_each(Span::discard);
            Err(error)
        }
    }
}

impl<'a> Handled<'a> {
    fn new(all: Vec<Span<'a>>, ran: &Ran) -> Handled<'a> {
        let (count, mut spans, mut lines) = (all.len(), vec![], ran.logs.clone());
        if count > 1 && !lines.is_empty() {
            lines.push(("debug".into(), format!("these lines are those of {count} messages that ran in one turn")));
        }
        for (at, span) in all.into_iter().enumerate() {
            match &ran.output {
                Ok(output) if at < output.outcomes.len() => spans.push((span, output.outcomes[at].error.clone())),
                Err(crash) if count == 1 => spans.push((span, Some(crash.clone()))),
                // The message runs again in another turn.
                _ => span.discard(),
            }
        }
        Handled { spans, lines }
    }

    /// Records nothing, because the turn was not committed.
    pub fn discard(mut self) {
        self.spans.drain(..).for_each(|(span, _)| span.discard());
    }
}

impl Drop for Handled<'_> {
    fn drop(&mut self) {
        for (span, error) in self.spans.drain(..) {
            match error {
                Some(Problem { code: code @ 500.., reason, detail }) => {
                    self.lines.push(("error".into(), detail));
                    span.end_as(code, &reason, &self.lines);
                    self.lines.pop();
                }
                Some(refusal) => span.end_as(refusal.code, &refusal.reason, &self.lines),
                None => span.end_as(200, "", &self.lines),
            }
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
