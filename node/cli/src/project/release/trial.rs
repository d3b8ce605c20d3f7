//! Tries new code on the cluster before anything switches to it. A *trial* is a temporary deployment under a name that
//! cannot be guessed, without triggers or domains.

use crate::failure::Failure;
use crate::function::text;
use crate::project::Result;
use crate::project::api::{Api, strings};
use crate::project::kinds::{Entry, TRIAL_PREFIX, apps};
use crate::project::plan::{Action, Step};
use serde_json::json;

const LOG_LINES_SHOWN: usize = 10;

/// Returns whether a step has code that only the cluster can check: WebAssembly, or an app's module.
pub fn is_needed(step: &Step, all: &[Step]) -> bool {
    let entry = &step.entry;
    if !matches!(step.action, Action::Create | Action::Update) || step.is_provisional || entry.version.is_some() {
        return false;
    }
    match entry.kind.id {
        "function" => *entry.get("runtime") == "wasm",
        "app" => apps::may_have_module(entry) && !all.iter().any(|other| may_need(entry, other)),
        _ => false,
    }
}

/// Returns whether an app's health check may call the new code of another step. It can then pass only in the switch.
fn may_need(app: &Entry, other: &Step) -> bool {
    let kind = other.entry.kind;
    let reaches = |scope: &String| ["*", kind.service()].contains(&scope.split(':').next().unwrap_or_default());
    other.is_change() && kind.has_code && kind.id != "app" && strings(app.get("scopes")).iter().any(reaches)
}

pub fn run(api: &Api, entry: &Entry) -> Result<()> {
    let (service, name) = (entry.kind.service(), format!("{TRIAL_PREFIX}{}", sdk::hex(&rand::random::<[u8; 16]>())));
    let mut copy = Entry { name: vec![name.clone()], live: None, is_temporary: true, ..entry.clone() };
    for value in [&mut copy.value, &mut copy.canonical] {
        value.retain(|key, _| !["schedule", "topic", "end_users", "publishable"].contains(&key.as_str()));
        value.extend((service == "function").then(|| ("private".into(), true.into())));
    }
    let tried = (entry.kind.apply)(api, &mut copy).map_err(|failure| {
        let Failure::Run(why) = failure else { return failure };
        // The log is deleted with the trial, and has what the code printed.
        let log = api.call(&format!("{service}.Logs"), json!({ "name": name, "logs_type": "build" }));
        let log = log.map(|reply| text(&reply, "logs")).unwrap_or_default();
        let last: Vec<_> = log.lines().skip(log.lines().count().saturating_sub(LOG_LINES_SHOWN)).collect();
        Failure::Run(format!("{why}\n  {}", last.join("\n  ")).replace(&name, &entry.name[0]))
    });
    let deleted = api.call(&format!("{service}.Delete"), json!({ "name": name }));
    tried.and(deleted.map(drop))
}

/// Deletes the trials that a killed push has left in `app` or `function`.
pub fn sweep(api: &Api, service: &str) -> Result<()> {
    let (service, field) = if service == "app" { ("app", "services") } else { ("function", "functions") };
    let names = api.names(&format!("{service}.List"), json!({}), field)?;
    let mut left = names.iter().filter(|name| name.starts_with(TRIAL_PREFIX));
    left.try_for_each(|name| api.call(&format!("{service}.Delete"), json!({ "name": name })).map(drop))
}
