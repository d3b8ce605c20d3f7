//! Tries new code on the cluster before anything switches to it. A *trial* is a temporary deployment under a name that
//! cannot be guessed, without triggers or domains.

use super::{deploy, entries};
use crate::api::calls::Writer;
use crate::api::code::{self, ReadLogs};
use crate::api::endpoint::Nothing;
use crate::error::{Error, Result};
use crate::model::archive;
use crate::model::kind::{Kind, TRIAL_PREFIX};
use crate::model::spec::Spec;
use crate::model::step::{Action, Entry, Step};

const LOG_LINES_SHOWN: usize = 10;

/// Returns whether a step has code that only the cluster can check: WebAssembly, or an app's module.
pub fn is_needed(step: &Step, all: &[Step]) -> bool {
    let entry = &step.entry;
    if !matches!(step.action, Action::Create | Action::Update) || step.is_provisional || entry.version.is_some() {
        return false;
    }
    match entry.kind {
        _ if step.is_renewal => false,
        Kind::Function => *entry.spec.code().runtime == "wasm",
        Kind::App => may_have_module(entry) && !all.iter().any(|other| may_need(entry, other)),
        _ => false,
    }
}

/// Returns whether an entry deploys anything but a static site, which has no health check.
fn may_have_module(app: &Entry) -> bool {
    app.upload.as_deref().map_or(app.spec.code().repo.is_given(), archive::may_have_module)
}

/// Returns whether an app's health check may call the new code of another step. It can then pass only in the switch.
fn may_need(app: &Entry, other: &Step) -> bool {
    let kind = other.entry.kind;
    let reaches = |scope: &String| ["*", kind.service()].contains(&scope.split(':').next().unwrap_or_default());
    other.is_change() && kind.has_code() && kind != Kind::App && app.spec.code().scopes.iter().any(reaches)
}

pub fn run(api: &Writer, entry: &Entry) -> Result<()> {
    let (endpoints, name) = (code::hosting(entry.kind), format!("{TRIAL_PREFIX}{}", deploy::random_id()));
    let mut copy = Entry { name: vec![name.clone()], live: None, is_temporary: true, ..entry.clone() };
    for spec in [&mut copy.spec, &mut copy.canonical] {
        let Spec::Code(code) = spec else { continue };
        code.schedule.unset();
        code.topic.unset();
        code.end_users.unset();
        code.publishable.unset();
        if entry.kind == Kind::Function {
            code.private.set(true);
        }
    }
    let tried = entries::set(api, &mut copy).map_err(|failure| {
        let Error::Run(why) = failure else { return failure };
        // The log is deleted with the trial, and has what the code printed.
        let log = api.read(endpoints.logs, ReadLogs { name: name.clone(), logs_type: "build" });
        let log = log.map(|reply| reply.logs).unwrap_or_default();
        let last: Vec<_> = log.lines().skip(log.lines().count().saturating_sub(LOG_LINES_SHOWN)).collect();
        Error::Run(format!("{why}\n  {}", last.join("\n  ")).replace(&name, &entry.name[0]))
    });
    let deleted = api.write(endpoints.delete, name.into());
    tried.and(deleted.map(drop))
}

/// Deletes the trials that a killed push has left in `app` or `function`.
pub fn sweep(api: &Writer, service: &str) -> Result<()> {
    let kind = if service == Kind::App.service() { Kind::App } else { Kind::Function };
    let all = api.list(code::hosting(kind).list, Nothing {})?;
    let mut left = all.into_iter().filter(|code| code.name.starts_with(TRIAL_PREFIX));
    left.try_for_each(|trial| api.write(code::hosting(kind).delete, trial.name.into()).map(drop))
}
