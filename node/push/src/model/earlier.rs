//! The state of entries before a release changed them. Later releases of Commons must be able to read it.
//!
//! Scripts are saved as text. The files of apps and other large code are named by their version, which the service
//! keeps. Values that may be secret are replaced as in a pull.

use super::file::Mistake;
use super::kind::{Kind, Name};
use super::live::{Live, Version};
use super::migration::Migration;
use super::notes::{Memo, Note};
use super::secrets;
use super::spec::Spec;
use super::step::{Entry, Step};
use crate::document::Object;
use crate::error::Problem;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// A longer script of a function is restored from its version.
const SOURCE_BYTES_MAX: usize = 256 << 10;

#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Earlier {
    pub entries: Vec<Saved>,
    /// The names of the release's migrations.
    pub migrations: Vec<String>,
    /// Whether the project had pushed nothing before.
    pub is_first: bool,
}

#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Saved {
    pub kind: String,
    pub name: Name,
    /// The entry as the service returned it, or `None` if it did not exist.
    pub value: Option<Object>,
    /// The private keys with their real values. They are known only to the command that read them.
    #[serde(skip)]
    pub private: Object,
    /// The keys that have a placeholder in `value`.
    pub hidden: Vec<String>,
    pub version: Version,
    /// The entry's note, without the token of an app's pages.
    pub note: Option<Note>,
    /// The prefixes of the rules for files that the release claims.
    pub prefixes: Vec<String>,
    /// The version of the state of a class of actors.
    state_version: Option<u64>,
    /// How many records of each table did not fit.
    misfits: BTreeMap<String, u64>,
    /// The fields of each table that are declared as dropped, before or in the release.
    dropped: BTreeMap<String, Vec<String>>,
    /// The state inside an installation.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub inner: Option<Earlier>,
    /// The digest of the contents of one that the release removes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub contents: Option<String>,
}

impl Earlier {
    pub fn of_kind(&self, kind: Kind) -> impl Iterator<Item = &Saved> {
        self.entries.iter().filter(move |saved| saved.kind == kind.id())
    }

    fn find(&self, entry: &Entry) -> Option<&Saved> {
        self.of_kind(entry.kind).find(|saved| saved.name == entry.name)
    }

    /// Saves the entry that a step changes, unless an older state of it is known.
    pub fn add(&mut self, step: &Step) {
        self.keep(Saved::of(step));
    }

    fn keep(&mut self, new: Saved) {
        match self.entries.iter_mut().find(|old| old.kind == new.kind && old.name == new.name) {
            Some(old) => {
                old.dropped = new.dropped;
                old.inner.iter_mut().zip(new.inner).for_each(|(old, new)| old.absorb(new));
            }
            None => self.entries.push(new),
        }
    }

    pub fn add_migrations(&mut self, migrations: &[Migration]) {
        self.migrations.retain(|name| migrations.iter().all(|migration| migration.name() != name));
        self.migrations.extend(migrations.iter().map(|migration| migration.name().to_string()));
    }

    pub fn add_inner_migrations(&mut self, installation: &str, migrations: &[Migration]) {
        let named = self.entries.iter_mut().filter(|saved| saved.name == [installation]);
        named.filter_map(|saved| saved.inner.as_mut()).for_each(|inner| inner.add_migrations(migrations));
    }

    pub fn inside(&self, installation: &Entry) -> Option<&Earlier> {
        self.find(installation)?.inner.as_ref()
    }

    /// Adds what a later, unfinished release has saved.
    pub fn absorb(&mut self, later: Earlier) {
        later.entries.into_iter().for_each(|saved| self.keep(saved));
        self.migrations.extend(later.migrations);
        self.is_first |= later.is_first;
    }

    /// Returns whether a table of a database has more records that do not fit than it had before.
    pub fn has_more_misfits(&self, database: &Entry, counts: &BTreeMap<String, u64>) -> bool {
        let before = |table: &String| self.find(database).and_then(|saved| saved.misfits.get(table).copied());
        counts.iter().any(|(table, count)| *count > before(table).unwrap_or_default())
    }

    /// Returns why the earlier code of a class could not serve its actors, if that is so.
    pub fn newer_state(&self, class: &Entry) -> Option<String> {
        let (old, new) = (self.find(class)?.state_version?, class.live.as_ref()?.deployment.state_version?);
        (new > old).then(|| format!("its actors may have state of version {new}, which version {old} cannot read"))
    }

    /// Finds a field that the release has dropped, if it has finished. A later one may have removed the declaration.
    pub fn dropped_field(&self) -> Option<Mistake> {
        self.entries.iter().find_map(|saved| match &saved.inner {
            Some(inner) => Some(Mistake { place: format!("services.{}", saved.name[0]), ..inner.dropped_field()? }),
            None => Some(Mistake { kind: Some(Kind::Database), place: String::new(), problem: saved.dropped_field()? }),
        })
    }

    /// Returns an entry as it was.
    pub fn spec(&self, entry: &Entry) -> Option<Spec> {
        self.find(entry)?.spec(entry.kind)
    }
}

impl Saved {
    pub fn of(step: &Step) -> Saved {
        let (entry, kind) = (&step.entry, step.entry.kind);
        let inner = entry.is_installation().then(|| Earlier {
            entries: step.inner.iter().filter(|inner| inner.is_change()).map(Saved::of).collect(),
            ..Earlier::default()
        });
        let absent = Saved { kind: kind.id().into(), name: entry.name.clone(), inner, ..Saved::default() };
        // An unfinished installation has never answered a call.
        let live = entry.live.as_ref().filter(|live| !entry.is_installation() || live.problem.is_none());
        let Some(live) = live else { return absent };
        let mut spec = live.spec.clone();
        if let Spec::Code(code) = &mut spec
            && kind == Kind::Function
            && code.source.len() > SOURCE_BYTES_MAX
        {
            code.source.unset();
        }
        let mut value = spec.to_object();
        let mut private = value.clone();
        private.retain(|key, _| kind.is_private(key));
        let mut note = step.stored.clone();
        let hidden = secrets::hide(kind, &kind.path_of(&entry.name), &mut value, live, note.as_ref());
        if let Some(note) = &mut note {
            let Memo { prefixes, domains, is_stopped, .. } = note.memo.clone();
            note.memo = Memo { prefixes, domains, is_stopped, ..Memo::default() };
            if !live.is_seen_in(note) {
                (note.is_applied, note.inputs) = (false, String::new());
            }
        }
        let mut dropped = BTreeMap::<String, Vec<String>>::new();
        for (name, table) in live.spec.database().tables.iter().chain(entry.canonical.database().tables.iter()) {
            dropped.entry(name.clone()).or_default().extend(table.dropped.cloned());
        }
        Saved {
            value: Some(value),
            private,
            hidden,
            version: live.version.clone(),
            note,
            prefixes: entry.note.memo.prefixes.cloned(),
            state_version: live.deployment.state_version.filter(|_| kind == Kind::Actor),
            misfits: live.database.misfits(),
            dropped,
            contents: Some(step.inputs.clone()).filter(|digest| entry.is_installation() && !digest.is_empty()),
            ..absent
        }
    }

    /// Returns the settings, with their private values if those are known.
    pub fn spec(&self, kind: Kind) -> Option<Spec> {
        Some(Spec::new(kind, self.value.clone()?.into_iter().chain(self.private.clone()).collect()))
    }

    pub fn is_stopped(&self) -> bool {
        self.note.as_ref().is_some_and(|note| *note.memo.is_stopped)
    }

    /// Returns whether code needs no restore. Version 0 is code that has never been deployed successfully.
    pub fn is_current(&self, live: Option<&Live>) -> bool {
        matches!(self.version, Version::Code(_, number) if number == 0 || live.is_some_and(|live| live.version == self.version))
    }

    /// Returns the version to switch to, if the saved settings do not suffice to deploy the code again.
    pub fn wanted_version(&self, kind: Kind, live: Option<&Live>) -> Option<u64> {
        let Version::Code(created, number) = &self.version else { return None };
        let is_incomplete = self.spec(kind)?.code().source.is_empty() || !self.hidden.is_empty();
        let has_versions = matches!(kind, Kind::App | Kind::Function) && live?.deployment.created == *created;
        (is_incomplete && has_versions).then_some(*number)
    }

    fn dropped_field(&self) -> Option<Problem> {
        self.dropped.iter().find_map(|(name, fields)| {
            let spec = self.spec(Kind::Database)?;
            let before = spec.database().tables.get(name)?;
            let field = fields.iter().find(|field| !before.is_dropped(field))?.clone();
            Some(Problem::FieldDropped { table: format!("{}/{name}", self.name[0]), field })
        })
    }
}
