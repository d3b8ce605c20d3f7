//! A project as it has been read from its folder, and the options with which it is pushed.

use super::file::{File, Mistake};
use super::kind::{Kind, Name};
use super::migration::MigrationFile;
use super::notes::Note;
use super::package::{Package, host_secrets};
use super::secrets;
use super::spec::{Installation, Spec};
use crate::document::Map;
use crate::error::Result;
use service_package::HOST_SECRET_PREFIX;
use std::collections::BTreeMap;
use std::path::PathBuf;

#[derive(Clone)]
pub struct Project {
    /// The name is empty if the file gives none.
    pub name: String,
    /// The entries, sorted by kind and then by their position in the file.
    pub entries: Vec<Definition>,
    /// The mistakes in the file's structure. An entry with such a mistake is missing from `entries`.
    pub mistakes: Vec<Mistake>,
    pub(crate) file: File,
    /// The files in `migrations`, in the order of their numbers.
    pub(crate) migrations: Vec<MigrationFile>,
    /// If the project is a package, this has the file to deploy for each script, and no other code may be read.
    pub(crate) deployable: Option<BTreeMap<PathBuf, PathBuf>>,
}

/// An entry as the file defines it.
#[derive(Clone)]
pub struct Definition {
    pub kind: Kind,
    pub name: Name,
    /// The path as the file spells it.
    pub path: Vec<String>,
    pub spec: Spec,
    /// What the entry's files hold, or why they cannot be read.
    pub(crate) content: Result<Content>,
    /// The installations that its scopes or grants name, and that the file does not list.
    pub(crate) unlisted: Vec<String>,
}

impl Definition {
    /// Returns whether the entry is derived from `[api]`, and has no table of its own in the file.
    pub(crate) fn is_of_api(&self) -> bool {
        matches!(self.path[0].as_str(), "api" | "endpoints")
    }
}

#[derive(Clone)]
pub(crate) enum Content {
    None,
    Script(Script),
    /// The archive of an app's folder.
    Site(Vec<u8>),
    /// An app's folder that `commons test` has not built.
    Unbuilt,
    Package(Box<Installable>),
}

/// The code in one file, with what it imports.
#[derive(Clone, Default)]
pub struct Script {
    pub runtime: String,
    /// The code, if it fits into a request.
    pub source: Option<String>,
    /// The code, if it must be uploaded in pieces.
    pub upload: Option<Vec<u8>>,
}

#[derive(Clone)]
pub(crate) struct Installable {
    pub package: Package,
    /// The package as a project, without its installer's settings.
    pub project: Project,
}

/// Who pushes, and how.
#[derive(Clone, Default)]
pub(crate) struct Options {
    pub account: String,
    /// The scopes of the token that pushes.
    pub scopes: Vec<String>,
    pub prune: bool,
    /// The installations whose callers may be broken.
    pub breaking: Vec<String>,
    pub rerun: bool,
    pub force: bool,
    /// Whether returning triggers start without the events that have waited for them.
    pub discards_waiting_events: bool,
    /// The addresses at which browsers reach the nodes.
    pub urls: Vec<String>,
    /// Whether an earlier plan of this release has dealt with the project's migrations.
    pub has_migrated: bool,
    /// Whether the account is that of `commons test`.
    pub is_simulation: bool,
}

impl Options {
    /// Returns the options of a push into an installation. It always prunes, because old code must not keep running.
    pub fn inside(&self) -> Options {
        Options { prune: true, urls: vec![], scopes: vec!["*".into()], has_migrated: false, ..self.clone() }
    }
}

impl Project {
    pub(crate) fn apps(&self) -> Vec<&String> {
        self.of_kind(Kind::App).map(|app| &app.name[0]).collect()
    }

    pub fn of_kind(&self, kind: Kind) -> impl Iterator<Item = &Definition> {
        self.entries.iter().filter(move |entry| entry.kind == kind)
    }

    /// Returns the entries that the project has pushed, but no longer lists.
    pub(crate) fn removed<'a>(&self, kind: Kind, notes: &'a [Note]) -> Vec<&'a Name> {
        // An entry with a mistake must not look as if it had been removed.
        let own =
            notes.iter().filter(|note| self.mistakes.is_empty() && note.project == self.name && note.kind == kind.id());
        own.map(|note| &note.name).filter(|name| self.of_kind(kind).all(|entry| entry.name != **name)).collect()
    }
}

impl Installable {
    /// Returns the project that is pushed into an installation with these settings.
    pub fn configured(&self, settings: &Installation) -> Project {
        let mut project = self.project.clone();
        for entry in &mut project.entries {
            // Only the installer's grants reach other installations.
            entry.unlisted.clear();
            let Spec::Code(code) = &mut entry.spec else { continue };
            if code.env.mistyped().is_none() {
                code.env = self.package.env(&code.env, settings).into();
            }
            if entry.kind != Kind::Function {
                continue;
            }
            if !settings.grants.contains(&format!("public:{}", entry.name[0])) {
                code.private.set(true);
            } else if !code.has_trigger() {
                code.private.or_set(false);
            }
        }
        project
    }

    /// Returns the secrets that the installation gets: the key inside, and the key in the host.
    pub fn copies(&self, settings: &Installation, options: &Options) -> Map<String> {
        let mut copies: Map<String> =
            host_secrets(settings).map(|(_, key)| (format!("{HOST_SECRET_PREFIX}{key}"), key.into())).collect();
        // A test cannot store a package's own secrets before the installation exists, so it leaves them in the host.
        if options.is_simulation {
            for key in
                self.configured(settings).entries.iter().flat_map(|entry| secrets::all_named(&entry.spec.to_object()))
            {
                copies.entry(key.clone()).or_insert(key);
            }
        }
        copies
    }
}
