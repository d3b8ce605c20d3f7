//! Pushes a project to the simulated cluster of `commons test`.

use super::push::PushFlags;
use super::push::Pusher;
use crate::api::calls::{Call, Connection, Target, Writer};
use crate::api::tokens::{self, CreatedToken, Identity, Tokens};
use crate::apply::store;
use crate::document::{Document, Map, to_value};
use crate::error::{Error, Result, invalid};
use crate::model::file::{File, NAME};
use crate::model::package::Package;
use crate::model::secrets;
use crate::model::spec::Installation;
use crate::report::{Report, Reporter, Verbosity};
use crate::tools::Tools;
use futures::future::BoxFuture;
use serde::Deserialize;
use serde_json::Value;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tokio::runtime::Runtime;

/// The value of a secret that the project names and the test does not give.
const DEFAULT_SECRET: &str = "test-secret";
/// The name under which a package is installed for its own tests.
pub const UNDER_TEST: &str = "under-test";

/// Calls an endpoint such as `db.Read`, and blocks until the cluster is idle again.
pub type Ask = Box<dyn Fn(String, Value) -> Result<Value, wire::Error> + Send + Sync>;

pub struct TestedProject {
    tools: &'static Tools,
    file: File,
}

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

impl TestedProject {
    /// Returns the nearest folder above `file` that has a project, or else the current one.
    pub fn nearest(file: Option<&PathBuf>) -> PathBuf {
        let above =
            |file: PathBuf| file.ancestors().skip(1).find(|folder| folder.join(NAME).is_file()).map(Path::to_path_buf);
        let found = file.and_then(|file| above(file.clone()).or_else(|| above(std::path::absolute(file).ok()?)));
        found.filter(|folder| folder != Path::new("")).unwrap_or(".".into())
    }

    pub fn read(tools: &'static Tools, folder: &Path) -> Result<TestedProject> {
        File::read(folder).map(|file| TestedProject { tools, file })
    }

    pub fn is_package(&self) -> bool {
        self.file.is_package()
    }

    pub fn has_strict_tests(&self) -> bool {
        *self.file.root.test.strict
    }

    /// Returns the scopes of the tokens that the project's pages get, or all scopes if they get none.
    pub fn publishable(&self) -> Vec<String> {
        let scopes = Vec::from_iter(self.file.root.apps.values().flat_map(|app| app.publishable.cloned()));
        if scopes.is_empty() { vec!["*".into()] } else { scopes }
    }

    /// Stores the secrets, and then does what `commons push` does. It reports nothing except mistakes in the project.
    pub fn push(&self, runtime: &Arc<Runtime>, setup: &Setup, ask: Ask, reporter: &dyn Reporter) -> Result<()> {
        let api = &Writer::new(self.tools, runtime, Target::Simulation, Arc::new(Simulation { ask }));
        let host = self.is_package().then(|| self.host(setup)).transpose()?;
        let (file, mut values) = (host.as_ref().unwrap_or(&self.file), setup.secrets.clone());
        let packages = Package::installed(self.tools, file)?;
        let files = packages.iter().map(|(_, package)| &package.file).chain([file]);
        for key in files.flat_map(|file| secrets::all_named(&file.root.to_object())) {
            values.entry(key).or_insert(DEFAULT_SECRET.into());
        }
        let me = &Identity { scopes: vec!["admin".into()], ..Identity::default() };
        let report = &Report::new(reporter, Verbosity::Quiet);
        let stored = values.iter().try_for_each(|(key, value)| store::secret(api, key, value));
        let (asked, own_release) = (&PushFlags::default(), &Default::default());
        let pushed = stored.and_then(|()| Pusher { api, me, file, asked, report, own_release }.push());
        pushed.or_else(|why| invalid(format!("the project cannot be loaded: {}", why.detail())))
    }

    /// Returns a project that has only this package and those that the test names, each with its needs granted.
    fn host(&self, setup: &Setup) -> Result<File> {
        let folder = &self.file.folder;
        // Nothing exists in this folder, so the package's migrations are not taken for the host's.
        let mut host = File::parse(&folder.join("(the test's host)"), "name = \"host\"")?;
        host.packages.extend(setup.services.iter().map(|(name, path)| (name.clone(), folder.join(path))));
        if host.packages.insert(UNDER_TEST.into(), folder.clone()).is_some() {
            return Err(Error::Usage(format!("services: {UNDER_TEST} is the name of the package itself")));
        }
        for (name, folder) in &host.packages {
            let env = Map::from_iter(setup.env.clone().into_iter().filter(|_| name == UNDER_TEST)).into();
            let grants = Package::read(self.tools, folder)?.needs().to_vec().into();
            host.root.services.edit().insert(name.clone(), Installation { grants, env, ..Installation::default() });
        }
        Ok(host)
    }
}

/// The simulated cluster has no tokens, so calls about tokens get fake replies. It is not sent a migration's random
/// request id either: the ids of new records derive from it, and a test must be repeatable.
struct Simulation {
    ask: Ask,
}

impl Connection for Simulation {
    fn call<'a>(&'a self, call: Call<'a>) -> BoxFuture<'a, Result<Value, client::Error>> {
        let name = format!("{}.{}", call.service, call.endpoint);
        // The simulated cluster's tasks run inside this Tokio task, so they must not be limited by its cooperative
        // scheduling budget.
        Box::pin(tokio::task::unconstrained(async move {
            if name == tokens::LIST.0 {
                Ok(to_value(&Tokens { tokens: vec!["test".into()] }))
            } else if name == tokens::CREATE_PUBLISHABLE.0 {
                Ok(to_value(&CreatedToken { secret: "test".into(), token: "test".into() }))
            } else {
                (self.ask)(name, call.request).map_err(client::Error::Answered)
            }
        }))
    }
}
