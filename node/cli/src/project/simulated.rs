//! Pushes a project to the simulated cluster of `commons test`.

use super::api::{self, Api, Backend, strings};
use super::file::{File, NAME};
use super::{Result, push, rehearsal, secrets};
use crate::failure::Failure;
use serde_json::{Value, json};
use service_support_guest::engine::SharedEngine;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tokio::runtime::Runtime;

/// The value of a secret that the project names and the test does not give.
const DEFAULT_SECRET: &str = "test-secret";

/// Calls an endpoint such as `db.Read`, and blocks until the cluster is idle again.
pub type Call = Box<dyn Fn(String, Value) -> Result<Value, wire::Error> + Send + Sync>;

pub struct Project(File);

/// Returns the engine that runs scripts, and the runtime that it needs.
pub fn engine() -> Result<(SharedEngine, Arc<Runtime>)> {
    let engine = rehearsal::cache_folder().and_then(|folder| crate::linked::engine(&folder));
    let missing = || Failure::Usage("the engine that runs scripts needs a cache: set HOME or XDG_CACHE_HOME".into());
    Ok((engine.ok_or_else(missing)?, api::runtime()?))
}

impl Project {
    /// Returns the nearest folder above `file` that has a project, or else the current one.
    pub fn nearest(file: Option<&PathBuf>) -> PathBuf {
        let above =
            |file: PathBuf| file.ancestors().skip(1).find(|folder| folder.join(NAME).is_file()).map(Path::to_path_buf);
        let found = file.and_then(|file| above(file.clone()).or_else(|| above(std::path::absolute(file).ok()?)));
        found.filter(|folder| folder != Path::new("")).unwrap_or(".".into())
    }

    pub fn read(folder: &Path) -> Result<Project> {
        File::read(folder).map(Project)
    }

    pub fn has_strict_tests(&self) -> bool {
        self.0.root.get("test").is_some_and(|test| test["strict"] == true)
    }

    /// Returns the scopes of the tokens that the project's pages get, or all scopes if they get none.
    pub fn publishable(&self) -> Vec<String> {
        let apps = self.0.root.get("apps").and_then(Value::as_object).into_iter().flat_map(|apps| apps.values());
        let scopes: Vec<String> = apps.flat_map(|app| strings(&app["publishable"])).collect();
        if scopes.is_empty() { vec!["*".into()] } else { scopes }
    }

    /// Stores the secrets, and then does what `commons push` does.
    pub fn push(&self, runtime: &Arc<Runtime>, given: &BTreeMap<String, String>, call: Call) -> Result<()> {
        let api = Api { runtime: runtime.clone(), backend: Backend::Simulation(call.into()), lease: Arc::default() };
        let mut keys: BTreeSet<&str> = given.keys().map(String::as_str).collect();
        self.0.root.values().for_each(|value| add_secrets(value, &mut keys));
        let mut stored = keys.into_iter().map(|key| (key, given.get(key).map_or(DEFAULT_SECRET, String::as_str)));
        let pushed =
            stored.try_for_each(|(key, value)| api.call("secret.Set", json!({ "key": key, "value": value })).map(drop));
        pushed
            .and_then(|()| push::silently(&api, &self.0))
            .map_err(|failure| Failure::Usage(format!("the project cannot be loaded: {}", api::detail(&failure))))
    }
}

fn add_secrets<'a>(value: &'a Value, keys: &mut BTreeSet<&'a str>) {
    match value {
        Value::Object(fields) => fields.values().for_each(|field| add_secrets(field, keys)),
        value => keys.extend(secrets::named(value)),
    }
}

/// Sends one of a push's calls to the simulated cluster. That cluster has no tokens, so calls about tokens get fake
/// replies.
pub(super) async fn send(call: &Call, service: &str, endpoint: &str, request: Value) -> Result<Value, wire::Error> {
    match (service, endpoint) {
        ("account", "ListTokens") => Ok(json!({ "tokens": [{ "id": "test" }] })),
        ("account", "CreatePublishableToken") => Ok(json!({ "secret": "test", "token": { "id": "test" } })),
        // The simulated cluster's tasks run inside this Tokio task, so they must not be limited by its cooperative
        // scheduling budget.
        _ => tokio::task::unconstrained(async { call(format!("{service}.{endpoint}"), request) }).await,
    }
}
