//! Pushes a project to the simulated cluster of `commons test`.

use super::api::{self, Api, Backend, strings};
use super::file::{File, NAME, SERVICES};
use super::package::Package;
use super::{Object, Result, push, rehearsal, secrets};
use crate::failure::Failure;
use serde::Deserialize;
use serde_json::{Value, json};
use service_support_guest::engine::SharedEngine;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tokio::runtime::Runtime;

/// The value of a secret that the project names and the test does not give.
const DEFAULT_SECRET: &str = "test-secret";
/// The name under which a package is installed for its own tests.
const UNDER_TEST: &str = "under-test";

/// Calls an endpoint such as `db.Read`, and blocks until the cluster is idle again.
pub type Call = Box<dyn Fn(String, Value) -> Result<Value, wire::Error> + Send + Sync>;

pub struct Project(File);

/// What a test file exports to change how the project is loaded.
#[derive(Clone, Default, Deserialize, PartialEq, Eq, PartialOrd, Ord)]
#[serde(default)]
pub struct Setup {
    secrets: BTreeMap<String, String>,
    /// The `env` with which a package is installed.
    env: BTreeMap<String, String>,
    /// The folders of the packages that are installed beside it, by name.
    services: BTreeMap<String, PathBuf>,
}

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

    pub fn is_package(&self) -> bool {
        self.0.is_package()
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
    pub fn push(&self, runtime: &Arc<Runtime>, setup: &Setup, call: Call) -> Result<()> {
        let api = Api { runtime: runtime.clone(), backend: Backend::Simulation(call.into()), lease: Arc::default() };
        let host = self.is_package().then(|| self.host(setup)).transpose()?;
        let (file, given) = (host.as_ref().unwrap_or(&self.0), &setup.secrets);
        let packages = Package::installed(file)?;
        let mut keys: BTreeSet<&str> = given.keys().map(String::as_str).collect();
        let files = packages.iter().map(|(_, package)| &package.file).chain([file]);
        keys.extend(files.flat_map(|file| secrets::all_named(&file.root)));
        let mut stored = keys.into_iter().map(|key| (key, given.get(key).map_or(DEFAULT_SECRET, String::as_str)));
        let pushed =
            stored.try_for_each(|(key, value)| api.call("secret.Set", json!({ "key": key, "value": value })).map(drop));
        pushed
            .and_then(|()| push::silently(&api, file))
            .map_err(|failure| Failure::Usage(format!("the project cannot be loaded: {}", api::detail(&failure))))
    }

    /// Returns a project that has only this package and those that the test names, each with its needs granted.
    fn host(&self, setup: &Setup) -> Result<File> {
        let (folder, mut entries) = (&self.0.folder, Object::new());
        // Nothing exists in this folder, so the package's migrations are not taken for the host's.
        let mut host = File::parse(&folder.join("(the test's host)"), "name = \"host\"")?;
        host.packages.extend(setup.services.iter().map(|(name, path)| (name.clone(), folder.join(path))));
        if host.packages.insert(UNDER_TEST.into(), folder.clone()).is_some() {
            return Err(Failure::Usage(format!("services: {UNDER_TEST} is the name of the package itself")));
        }
        for (name, folder) in &host.packages {
            let env = if name == UNDER_TEST { json!(setup.env) } else { json!({}) };
            entries.insert(name.clone(), json!({ "grants": Package::declared(folder)?.needs, "env": env }));
        }
        host.root.insert(SERVICES.into(), entries.into());
        Ok(host)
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
