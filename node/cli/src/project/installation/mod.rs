//! An *installation* is a package under a name in an account, its *host*. The package becomes an ordinary project,
//! which is planned and pushed through `NAME.SERVICE` as a part of the host's release.

pub mod plan;
mod project;
pub mod pull;

use super::api::Api;
use super::kinds::{Context, Entry, Live, services};
use super::notes::{Note, digest};
use super::plan::{Planner, Step};
use super::secrets::Secrets;
use super::{Object, Result, rehearsal};
use service_package::MAIN_FUNCTION;
use std::collections::BTreeMap;
use std::sync::LazyLock;

/// The project's name in an installation's notes. It is fixed, so that a renamed package runs no migration again.
pub const PROJECT: &str = "package";

static ALL_SCOPES: LazyLock<[String; 1]> = LazyLock::new(|| ["*".into()]);

/// Returns the options of a push into an installation. It always prunes, because old code must not keep running.
pub fn context<'a>(host: Context<'a>, inside: &'a Api) -> Context<'a> {
    Context { api: inside, prune: true, urls: &[], scopes: &ALL_SCOPES[..], ..host }
}

/// An installation as a plan sees it.
pub struct Inside {
    /// The installation, even if it has been removed.
    pub stored: Option<Live>,
    /// If there is no installation yet, this is an empty account in memory.
    api: Api,
    rehearsal: Api,
    /// Of the host's secrets, these have only the ones that the installer hands over.
    secrets: Secrets,
}

impl Inside {
    pub fn open(host: &Planner, name: &str, declared: &Object) -> Result<Inside> {
        let (api, mut copies) = (host.context.api, BTreeMap::new());
        for (key, original) in services::copies(declared) {
            copies.extend(host.secrets.read(api, original)?.map(|found| (key.clone(), found)));
        }
        let (stored, secrets) = (services::find(api, name)?, Secrets::assuming(copies));
        let empty = || rehearsal::start(&api.runtime, &ALL_SCOPES[..], &secrets);
        let (api, rehearsal) = (if stored.is_some() { api.inside(name) } else { empty() }, empty());
        Ok(Inside { stored, api, rehearsal, secrets })
    }

    pub fn planner<'a>(&'a self, host: Context<'a>) -> Planner<'a> {
        Planner { context: context(host, &self.api), rehearsal: &self.rehearsal, secrets: &self.secrets }
    }
}

/// Returns a digest of everything that has been pushed into an installation.
pub fn contents(host: &Api, name: &str) -> Result<String> {
    Ok(digest(Note::all(&host.inside(name))?.into_iter().map(|note| note.seen).collect::<String>()))
}

fn is_main(entry: &Entry) -> bool {
    entry.kind.id == "function" && entry.name[0] == MAIN_FUNCTION
}

/// Makes `steps` the inner steps of an installation's step. `main` switches last, because it calls the other code.
pub fn nest(step: &mut Step, mut steps: Vec<Step>) {
    steps.sort_by_key(|inner| is_main(&inner.entry));
    for Step { entry, .. } in &mut steps {
        // A table's topic opens nothing to others here, because only the package writes to its tables.
        let tables = entry.get("tables").as_object().into_iter().flatten();
        let topics: Vec<_> = tables.map(|(table, _)| format!("tables.{table}.topic:")).collect();
        entry.warnings.retain(|warning| !topics.iter().any(|key| warning.starts_with(key)));
        let own = if is_main(entry) { vec!["main".into()] } else { entry.path.clone() };
        entry.path = [step.entry.path.clone(), own].concat();
    }
    step.inner = steps;
}
