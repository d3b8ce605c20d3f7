//! Reads all that the plan of a push or a rollback depends on.

use super::{conversions, deployed, entries, stored};
use crate::api::calls::Reader;
use crate::api::endpoint::Nothing;
use crate::api::package::{self, Install};
use crate::api::secret;
use crate::api::tokens::{self, Tokens};
use crate::document::Map;
use crate::error::Result;
use crate::model::earlier::{Earlier, Saved};
use crate::model::kind::Kind;
use crate::model::project::{Content, Definition, Installable, Options, Project};
use crate::model::secrets;
use crate::model::snapshot::{Inside, Snapshot};
use crate::model::spec::{Installation, as_set};
use crate::model::variables::{self, Expanded};

pub struct Fetcher<'a> {
    pub api: &'a Reader,
    /// An empty account, which stands for an installation that does not exist yet.
    pub empty: &'a Reader,
    pub options: &'a Options,
}

impl Fetcher<'_> {
    pub fn for_push(&self, project: &Project) -> Result<Snapshot> {
        let mut account = Snapshot::default();
        self.add_project(&mut account, project)?;
        Ok(account)
    }

    pub fn for_rollback(&self, earlier: &Earlier) -> Result<Snapshot> {
        let mut account = Snapshot::default();
        self.add_earlier(&mut account, earlier)?;
        Ok(account)
    }

    fn add_project(&self, account: &mut Snapshot, project: &Project) -> Result<()> {
        let api = self.api;
        account.notes = stored::notes(api)?;
        for kind in Kind::ALL {
            let listed = project.of_kind(kind).map(|entry| &entry.name);
            let names = Vec::from_iter(listed.chain(project.removed(kind, &account.notes)).cloned());
            // Read all entries at once. If that fails, for example on an invalid name, each entry is read separately,
            // so that the error is reported for the right entry.
            let mut all = if names.is_empty() { None } else { entries::several(api, kind, &names).ok() };
            for name in &names {
                let read = || all.as_mut().map_or_else(|| entries::one(api, kind, name), |all| Ok(all.remove(name)));
                account.entries.learn((kind, name.clone()), read)?;
            }
        }
        if self.options.has_migrated {
            account.migrations.notes = stored::versioned(api)?;
        } else {
            account.migrations = conversions::of_project(api, project, self.options)?;
        }
        for entry in &project.entries {
            self.add_references(account, entry, &project.apps())?;
        }
        for name in project.removed(Kind::Installation, &account.notes) {
            account.contents.keep(name[0].clone(), || stored::contents(api, &name[0]));
        }
        if project.entries.iter().any(|entry| !entry.unlisted.is_empty()) {
            account.installed =
                api.read(package::DESCRIBE, Nothing {}).unwrap_or_default().interfaces.into_keys().collect();
        }
        Ok(())
    }

    /// Reads what an entry refers to. It stops at a mistake, which the planner finds too.
    fn add_references(&self, account: &mut Snapshot, entry: &Definition, apps: &[&String]) -> Result<()> {
        for app in variables::used_by(&entry.spec, apps) {
            account.addresses.learn(app.clone(), || deployed::address(self.api, app))?;
        }
        let expanded = account.live(entry.kind, &entry.name).and_then(|_| variables::expand(entry, apps, account));
        let Ok(Expanded { spec, .. }) = expanded else { return Ok(()) };
        match &entry.content {
            Ok(Content::Package(package)) => {
                self.add_installation(account, &entry.name[0], package, spec.installation())?
            }
            _ if entry.kind == Kind::Api => {
                let request = Install::of_project(&entry.name[0], spec.api()).dry_run();
                account.compatibility.learn(entry.name[0].clone(), || self.api.read(package::CHECK, request))?;
            }
            Ok(Content::Site(_)) if spec.code().publishable.is_given() => {
                let ids = |all: Tokens| all.tokens.into_iter().map(|token| token.id).collect();
                account.tokens.keep((), || self.api.read(tokens::LIST, Nothing {}).map(ids));
            }
            _ => {}
        }
        self.add_secrets(account, &secrets::used_by(entry.kind, spec.to_object()))
    }

    fn add_secrets<'k>(&self, account: &mut Snapshot, keys: impl IntoIterator<Item = &'k String>) -> Result<()> {
        for key in keys {
            account.secrets.learn(key.clone(), || self.api.find(secret::GET, key.into()))?;
        }
        Ok(())
    }

    fn add_installation(
        &self,
        host: &mut Snapshot,
        name: &str,
        source: &Installable,
        settings: &Installation,
    ) -> Result<()> {
        if source.package.check_settings(settings).is_err() {
            return Ok(());
        }
        let copies = source.copies(settings, self.options);
        self.add_secrets(host, copies.values())?;
        let Ok(interface) = source.package.interface() else { return Ok(()) };
        // New code gets the old grants too, so the token is checked even if they stay the same.
        let request = Install::new(name, &interface, Some(as_set(settings.grants.iter()))).dry_run();
        if host.compatibility.learn(name.into(), || self.api.read(package::CHECK, request))?.is_none() {
            return Ok(());
        }
        let is_live = host.live(Kind::Installation, &vec![name.into()])?.is_some();
        self.add_inside(host, name, &copies, |fetcher, inside| {
            fetcher.add_project(&mut inside.account, &source.configured(settings))?;
            if is_live {
                inside.host_secrets = stored::host_secrets(self.api, name, &copies)?;
                inside.unused_copies = stored::unused_copies(fetcher.api, &inside.host_secrets.copied)?;
                for key in inside.host_secrets.copied.keys() {
                    inside.copies.extend(stored::secret(fetcher.api, key)?.map(|value| (key.clone(), value)));
                }
            }
            Ok(())
        })
    }

    /// Lets `read` fill in the state inside an installation. Of the host's secrets, it sees only the `copies`.
    fn add_inside(
        &self,
        host: &mut Snapshot,
        name: &str,
        copies: &Map<String>,
        read: impl FnOnce(&Fetcher, &mut Inside) -> Result<()>,
    ) -> Result<()> {
        let open = || {
            let mut inside = Inside::default();
            for (key, original) in copies {
                if let Some(secret) = host.secrets.get(original)? {
                    inside.account.secrets.keep(key.clone(), || Ok(Some(secret.clone())));
                }
            }
            inside.version = entries::installation(self.api, name)?.map(|live| live.version);
            let api = if inside.version.is_some() { &self.api.inside(name) } else { self.empty };
            read(&Fetcher { api, empty: self.empty, options: &self.options.inside() }, &mut inside)?;
            Ok(inside)
        };
        host.installations.learn(name.into(), open).map(drop)
    }

    fn add_earlier(&self, account: &mut Snapshot, earlier: &Earlier) -> Result<()> {
        account.notes = stored::notes(self.api)?;
        for kind in Kind::ALL {
            earlier.of_kind(kind).try_for_each(|saved| self.add_saved(account, kind, saved))?;
        }
        Ok(())
    }

    fn add_saved(&self, account: &mut Snapshot, kind: Kind, saved: &Saved) -> Result<()> {
        let (api, name) = (self.api, &saved.name);
        let mut live = entries::one(api, kind, name)?;
        if saved.value.is_some() {
            deployed::settle(api, kind, name, &mut live)?;
        }
        match saved.spec(kind) {
            Some(_) if kind == Kind::Installation => {
                let copies = saved.note.clone().unwrap_or_default().declared.secrets;
                let inner = saved.inner.clone().unwrap_or_default();
                self.add_secrets(account, copies.values())?;
                self.add_inside(account, &name[0], &copies, |fetcher, inside| {
                    fetcher.add_earlier(&mut inside.account, &inner)
                })?;
                if saved.contents.is_some() {
                    account.contents.keep(name[0].clone(), || stored::contents(api, &name[0]));
                }
            }
            Some(_) if saved.is_current(live.as_ref()) => {}
            Some(spec) => {
                if saved.wanted_version(kind, live.as_ref()).is_some() {
                    account.versions.learn((kind, name.clone()), || deployed::versions(api, kind, &name[0]))?;
                }
                self.add_secrets(account, &secrets::used_by(kind, spec.to_object()))?;
            }
            // A new workflow that must stay for its runs is deployed again without its triggers.
            None => {
                if let Some(live) = live.as_ref().filter(|live| live.in_use.is_some()) {
                    self.add_secrets(account, &secrets::used_by(kind, live.spec.to_object()))?;
                }
            }
        }
        account.entries.keep((kind, name.clone()), || Ok(live));
        Ok(())
    }
}
