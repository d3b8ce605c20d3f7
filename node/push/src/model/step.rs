//! A plan, with one step for each entry.

use super::file::Mistake;
use super::kind::{Kind, Name, normal};
use super::live::{Live, WORKER};
use super::migration::{Migration, Pending};
use super::notes::{Declared, Note};
use super::secrets::Secrets;
use super::spec::{Code, Spec};
use crate::document::Document;
use service_package::MAIN_FUNCTION;
use std::collections::BTreeMap;

#[derive(Default)]
pub struct Plan {
    pub project: String,
    pub steps: Vec<Step>,
    pub pending: Pending,
    /// A plan with mistakes must not be applied.
    pub mistakes: Vec<Mistake>,
    /// The reasons to refuse the plan that `--force` overrides.
    pub objections: Vec<String>,
    /// The secrets that the steps use, which no output may show.
    pub secrets: Secrets,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Action {
    Create,
    Update,
    Remove,
    /// The entry is no longer in the file, and stops acting. Its data, versions and logs stay.
    Stop,
    /// The account already matches the entry in the file.
    Leave,
    /// The entry is no longer in the file, and stays in the account, where it does nothing by itself.
    Keep,
    /// The entry is no longer in the file, and all that is left to delete is the note that a push stored about it.
    Forget,
}

impl Action {
    /// Returns the word for an action that changes the account.
    pub fn verb(self) -> Option<&'static str> {
        match self {
            Action::Create => Some("create"),
            Action::Update => Some("update"),
            Action::Remove => Some("remove"),
            Action::Stop => Some("stop"),
            Action::Leave | Action::Keep | Action::Forget => None,
        }
    }

    /// Returns whether the action ends what an entry does, which is the last thing in a release.
    pub fn is_removal(self) -> bool {
        matches!(self, Action::Remove | Action::Stop)
    }
}

pub struct Step {
    pub action: Action,
    pub entry: Entry,
    /// The differences, or why the entry is kept.
    pub details: Vec<String>,
    /// Whether the entry needs the address of an app that does not exist yet.
    pub is_provisional: bool,
    /// Whether unchanged code is deployed again to give it another release, or unchanged sign-in options are stored.
    pub is_renewal: bool,
    /// The entry's note, as it is currently stored in the account.
    pub stored: Option<Note>,
    /// The values that are saved in the note once the entry is applied.
    pub inputs: String,
    pub declared: Declared,
    /// If the step restores an earlier state, this is the note that the entry had then.
    pub restored: Option<Note>,
    /// For an installation, the steps inside it.
    pub inner: Vec<Step>,
    /// Its pending migrations.
    pub migrations: Vec<Migration>,
    /// Its migrations in the release that is rolled back.
    pub undone_migrations: Vec<String>,
}

impl Step {
    pub fn new(entry: Entry, stored: Option<Note>) -> Step {
        Step {
            action: Action::Leave,
            entry,
            details: vec![],
            is_provisional: false,
            is_renewal: false,
            stored,
            inputs: String::new(),
            declared: Declared::default(),
            restored: None,
            inner: vec![],
            migrations: vec![],
            undone_migrations: vec![],
        }
    }

    pub fn is_change(&self) -> bool {
        self.action.verb().is_some()
    }

    /// Returns whether the step brings back a stopped schedule as it was.
    pub fn only_resumes(&self) -> bool {
        let Entry { kind, note, live, .. } = &self.entry;
        let is_unchanged = note.inputs == self.inputs && live.as_ref().is_some_and(|live| live.is_seen_in(note));
        *kind == Kind::Schedule && *note.memo.is_stopped && is_unchanged
    }

    /// Returns whether the step creates or updates an entry of this kind.
    pub fn sets(&self, kind: Kind) -> bool {
        matches!(self.action, Action::Create | Action::Update) && self.entry.kind == kind
    }
}

/// An entry of the project file, with the state that a push collects while it plans and applies the entry.
#[derive(Clone)]
pub struct Entry {
    pub kind: Kind,
    pub name: Name,
    /// The path as the file spells it.
    pub path: Vec<String>,
    /// The settings to apply, with the values of variables and secrets.
    pub spec: Spec,
    /// Code or an archive that is uploaded in pieces.
    pub upload: Option<Vec<u8>>,
    /// The path of its script. It is not part of `spec`, so that moving the file deploys nothing.
    pub file: String,
    /// The entry in the form in which the account would return it, as found by the rehearsal (a trial push in memory).
    pub canonical: Spec,
    pub live: Option<Live>,
    /// What the last push recorded about this entry. It is empty if the entry has never been pushed.
    pub note: Note,
    /// The parts of the entry that are in the account but not in the file, and that `--prune` would remove.
    pub kept: Vec<String>,
    /// The domains that this push removes from apps, each with the name of its app.
    pub released: BTreeMap<String, String>,
    pub warnings: Vec<String>,
    /// The warnings that the account's entry gets too. Only a dry run repeats them.
    pub old_warnings: Vec<String>,
    /// The address at which the entry is served.
    pub url: String,
    /// Whether this is a trial of the entry's code, or a value that it has only between two releases.
    pub is_temporary: bool,
    /// The stored version of an app or a function to switch to, instead of deploying code.
    pub version: Option<u64>,
}

impl Entry {
    pub fn new(kind: Kind, name: Name, spec: Spec) -> Entry {
        Entry {
            kind,
            path: kind.path_of(&name),
            name,
            spec,
            upload: None,
            file: String::new(),
            canonical: Spec::None,
            live: None,
            note: Note::default(),
            kept: vec![],
            released: BTreeMap::new(),
            warnings: vec![],
            old_warnings: vec![],
            url: String::new(),
            is_temporary: false,
            version: None,
        }
    }

    pub fn is_installation(&self) -> bool {
        self.kind == Kind::Installation
    }

    /// Returns whether the entry is a class of actors that workers have taken over.
    pub fn has_workers(&self) -> bool {
        self.live.as_ref().is_some_and(|live| live.deployment.runtime == WORKER)
    }

    /// Returns whether this is the function that serves a package's endpoints.
    pub fn is_main(&self) -> bool {
        self.kind == Kind::Function && self.name[0] == MAIN_FUNCTION
    }

    /// Returns the settings that the account has now.
    pub fn old(&self) -> &Spec {
        self.live.as_ref().map_or(&Spec::None, |live| &live.spec)
    }

    /// Returns whether a script and its settings differ from the deployed ones only in their release.
    pub fn has_same_script(&self) -> bool {
        let (old, new) = (self.old().code(), self.canonical.code());
        !new.source.is_empty() && old != new && Code { release: new.release.clone(), ..old.clone() } == *new
    }

    /// Returns the entry's name, as a request has it.
    pub fn id<T: From<String>>(&self) -> T {
        self.name[0].clone().into()
    }

    /// Returns the consumer group that a function or a workflow has with these settings.
    pub fn group(&self, spec: &Spec) -> String {
        format!("{}:{}", self.kind.id(), self.kind.normal(spec.code().group.nonzero().unwrap_or(&self.name[0])))
    }

    /// Returns the unreadable settings of the last push.
    pub fn last_declared(&self) -> Spec {
        Spec::new(self.kind, self.note.declared.to_object())
    }

    /// Returns the settings with the defaults of omitted keys, for endpoints that would otherwise keep old values.
    pub fn complete(&self) -> Spec {
        Spec::new(self.kind, self.spec.to_object().into_iter().chain(self.canonical.to_object()).collect())
    }

    /// Returns the name in calls of one of a database's tables.
    pub fn table_name(&self, table: &str) -> String {
        normal(&format!("{}/{table}", self.name[0]))
    }

    /// Returns whether a database deletes the values of a field, or entries of a history.
    pub fn deletes_data(&self) -> bool {
        let mut tables = self.canonical.database().tables.iter();
        self.drops().next().is_some()
            || tables.any(|(name, table)| table.history.is_shorter_than(&self.old().database().table(name).history))
    }

    /// Returns each table in which a database newly drops fields, with the first of them.
    pub fn drops(&self) -> impl Iterator<Item = (&String, &String)> {
        self.canonical.database().tables.iter().filter_map(|(name, table)| {
            let old = self.old().database().table(name);
            Some((name, table.dropped.iter().find(|field| !old.is_dropped(field))?))
        })
    }
}
