//! `commons pull` writes a project from an account. It writes no secret, and no value that may be one.

use super::account::Account;
use super::{pull_package, pull_triggers};
use crate::api::calls::Reader;
use crate::api::endpoint::Nothing;
use crate::api::{code, package};
use crate::apply::rehearsal::Rehearsal;
use crate::document::{Object, to_value};
use crate::error::Result;
use crate::fetch::{self, stored};
use crate::model::archive::Files;
use crate::model::file::{self, dotted};
use crate::model::kind::Kind;
use crate::model::live::WORKER;
use crate::model::notes::Note;
use crate::model::package::PACKAGE_KEYS;
use crate::model::spec::{Code, SignIn, Spec};
use crate::model::step::Entry;
use crate::model::{diff, render, secrets, variables};
use serde_json::Value;
use std::collections::BTreeSet;
use std::path::Path;

impl Account {
    /// Returns the files of the project, and what the user must know about them.
    pub fn pull(&self) -> Result<(Files, Vec<String>)> {
        let api = &*self.api;
        let (notes, empty) = (stored::notes::<Note>(api)?, Rehearsal::start(api.tools, &api.runtime, &[]).api);
        let (mut files, mut warnings) = (Files::new(), vec![]);
        let apps = api.list(code::APP.list, Nothing {})?;
        let needs_scope = |kind: &str| [Kind::Installation.id(), Kind::Api.id()].contains(&kind);
        let is_denied = notes.iter().any(|note| needs_scope(&note.kind)) && lacks_package_scope(api);
        if is_denied {
            warnings.push("the installations are left out, because the token lacks the scope package".to_string());
        }
        let kinds = Kind::ALL.into_iter().filter(|kind| !is_denied || !needs_scope(kind.id()));
        let mut entries = read(api, kinds.collect(), &notes, &empty, &mut files)?;
        for name in fetch::tables::indexed_standalone(api)? {
            warnings.push(format!("the indexes of {name} are left out, because a project has no standalone tables"));
        }
        for entry in &mut entries {
            if entry.is_installation() {
                add_package(api, entry, &notes, &empty, &mut files)?;
            }
            warnings.extend(entry.warnings.iter().map(|warning| format!("{}: {warning}", dotted(&entry.path))));
            let mut keys = entry.spec.to_object();
            variables::restore(&mut keys, &apps);
            entry.spec = Spec::new(entry.kind, keys);
        }
        let mut text = String::from("# The set-up of a Commons account. `commons push` applies it.\n");
        match Vec::from_iter(notes.iter().map(|note| &note.project).collect::<BTreeSet<_>>())[..] {
            [project] if !project.is_empty() => render::pair(&mut text, &["name".into()], &project.as_str().into()),
            [] | [_] => {}
            _ => warnings.push("the file merges several projects, so push it only to another account".into()),
        }
        let triggers = pull_triggers::take(&mut entries, &mut files);
        let endpoints = pull_package::take_api(&mut entries, &triggers, &mut warnings);
        files.insert(file::NAME.into(), (text + &endpoints + &sections(entries)).into());
        Ok((files, warnings))
    }
}

fn lacks_package_scope(api: &Reader) -> bool {
    api.read(package::LIST, Nothing {}).is_err_and(|error| error.has_code(403))
}

/// Adds the folder of an installation's package.
fn add_package(api: &Reader, entry: &mut Entry, notes: &[Note], empty: &Reader, files: &mut Files) -> Result<()> {
    let (inside, mut own) = (api.inside(&entry.name[0]), Files::new());
    let kinds = Kind::ALL.into_iter().filter(|kind| PACKAGE_KEYS.contains(&kind.path()[0])).collect();
    let mut inner = read(&inside, kinds, &stored::notes::<Note>(&inside)?, empty, &mut own)?;
    for Entry { path, warnings, .. } in &inner {
        entry.warnings.extend(warnings.iter().map(|warning| format!("{}: {warning}", dotted(path))));
    }
    let note = notes.iter().find(|note| note.is_about(entry.kind, &entry.name));
    let triggers = pull_triggers::take(&mut inner, &mut own);
    let start = pull_package::split(entry, &note.cloned().unwrap_or_default().declared, &mut inner);
    let start = start + &pull_package::trigger_sections("", &triggers);
    own.insert(file::NAME.into(), (start + &sections(inner)).trim_start().into());
    let folder = Path::new(file::SERVICES).join(&entry.name[0]);
    files.extend(own.into_iter().map(|(path, content)| (folder.join(path), content)));
    Ok(())
}

/// Returns the account's entries in the form of a project file, and adds their files. `empty` is an empty account.
fn read(api: &Reader, kinds: Vec<Kind>, notes: &[Note], empty: &Reader, files: &mut Files) -> Result<Vec<Entry>> {
    let mut entries = vec![];
    for kind in kinds {
        for (name, live) in fetch::entries::several(api, kind, &fetch::entries::list(api, kind)?)? {
            let path = kind.path_of(&name);
            let about: Vec<&Note> = notes.iter().filter(|note| note.is_about(kind, &name)).collect();
            let note = about.iter().find(|note| live.is_seen_in(note)).or(about.first()).copied();
            // A push of the pulled file would start it again.
            if note.is_some_and(|note| *note.memo.is_stopped && live.is_seen_in(note)) {
                continue;
            }
            let built_in = fetch::entries::one(empty, kind, &name)?
                .map(|live| live.spec.to_object())
                .filter(|value| !value.is_empty());
            let is_built_in = built_in.is_some() || kind.is_file_rules();
            let mut value =
                diff::without_defaults(live.spec.to_object(), &built_in.unwrap_or_else(|| defaults(kind, &live.spec)));
            if kind == Kind::SignIn {
                // These are on unless they are set, so `false` must stay.
                value.extend(
                    live.spec.to_object().into_iter().filter(|(key, _)| SignIn::OVERRIDES.contains(&key.as_str())),
                );
            }
            let hidden = secrets::hide(kind, &path, &mut value, &live, note);
            // Skip an entry without settings, such as a consumer group that a program created and nobody
            // configured.
            if value.is_empty() && !kind.has_code() && (note.is_none() || is_built_in || kind == Kind::Domains) {
                continue;
            }
            let note = note.filter(|note| note.is_applied && live.is_seen_in(note)).cloned().unwrap_or_default();
            let mut entry = Entry { live: Some(live), note, ..Entry::new(kind, name, Spec::new(kind, value)) };
            as_written(api, &mut entry, files)?;
            if !hidden.is_empty() {
                entry.warnings.push(format!("placeholders hide these possibly secret values: {}", hidden.join(", ")));
            }
            entries.push(entry);
        }
    }
    Ok(entries)
}

/// Returns the default values that are not zero or empty.
fn defaults(kind: Kind, spec: &Spec) -> Object {
    let attempts = if spec.group().webhook_url.is_empty() { 5 } else { 36 };
    let defaults: &[(&str, u32)] = match kind {
        Kind::Group => &[("max_attempts", attempts), ("backoff_ms", 1000), ("max_backoff_ms", 3_600_000)],
        Kind::Function | Kind::Workflow => &[("timeout", 30), ("memory", 128)],
        Kind::Actor => &[("timeout", 10), ("memory", 128)],
        _ => &[],
    };
    defaults.iter().map(|&(key, value)| (key.into(), value.into())).collect()
}

/// Gives an entry the form of the project file, and adds its files. It has a note only if it is as it was last pushed.
fn as_written(api: &Reader, entry: &mut Entry, files: &mut Files) -> Result<()> {
    let mut spec = std::mem::take(&mut entry.spec);
    if let Spec::Code(code) = &mut spec {
        code.release.unset();
    }
    match &mut spec {
        Spec::Database(database) => {
            for (_, table) in database.tables_mut().filter(|(_, table)| !render::fits(&to_value(table))) {
                table.schema = Value::from(wire::exact::print(format!("{:#}\n", *table.schema))).into();
            }
        }
        Spec::Code(code) if entry.kind.has_script() => add_script(entry, code, files),
        Spec::Code(app) if app.repo.is_absent() => add_site(api, entry, app, files)?,
        Spec::Schedule(job) if *job.name == entry.name[0] => drop(job.name.unset()),
        _ => {}
    }
    let may_have_more = matches!(entry.kind, Kind::Search | Kind::Schedule) || spec.group().webhook_url.is_given();
    if may_have_more && !entry.note.is_applied {
        let keys = entry.kind.unreadable().join(", ");
        entry.warnings.push(format!("these keys cannot be read; add any that you use: {keys}"));
    }
    entry.spec = spec;
    Ok(())
}

/// Moves the code from the entry to a file.
fn add_script(entry: &mut Entry, code: &mut Code, files: &mut Files) {
    if *code.entrypoint == entry.name[0] {
        code.entrypoint.unset();
    }
    if entry.kind == Kind::Function && (code.has_trigger() || code.has_privileges()) {
        code.private.or_set(false);
    }
    let runtime = code.runtime.unset();
    let file = format!("{}.{}", entry.path.join("/"), if *runtime == WORKER { "js" } else { runtime.as_str() });
    code.file.set(file.clone());
    code.rest.put_first("file");
    match code.source.unset().nonzero() {
        Some(source) => drop(files.insert(file.into(), source.clone().into())),
        None => entry.warnings.push(format!("its code cannot be downloaded. Put it in {file}")),
    }
}

fn add_site(api: &Reader, entry: &mut Entry, app: &mut Code, files: &mut Files) -> Result<()> {
    let (name, folder) = (&entry.name[0], entry.path.join("/"));
    let script = entry.live.as_ref().map(|live| live.deployment.source.clone()).filter(|source| !source.is_empty());
    let found = match entry.note.memo.copy.typed() {
        Some(copy) => stored::app_files(api, name, copy)?,
        None => script.map(|source| Files::from([("app.js".into(), source.into())])),
    };
    let Some(found) = found else {
        entry.warnings.push("its files were not pushed, so they cannot be pulled. Add `folder` to deploy them".into());
        return Ok(());
    };
    files.extend(found.into_iter().map(|(path, content)| (Path::new(&folder).join(path), content)));
    app.folder.set(folder);
    app.rest.put_first("folder");
    Ok(())
}

/// Returns whether a table below an entry is written as a section of its own.
fn is_section(kind: Kind, below: &[String]) -> bool {
    match (kind, below) {
        (Kind::Database | Kind::Files | Kind::Images, [_]) => true,
        (Kind::Database, [part, _]) => part == "tables",
        _ => false,
    }
}

fn sections(entries: Vec<Entry>) -> String {
    let (mut text, mut sections) = (String::new(), Vec::<(Kind, Vec<String>, Object)>::new());
    for Entry { kind, path, spec, .. } in entries {
        let value = spec.to_object();
        match sections.iter_mut().find(|(_, other, _)| *other == path) {
            Some((_, _, section)) => section.extend(value),
            None => sections.push((kind, path, value)),
        }
    }
    for (kind, path, value) in sections {
        render::section(&mut text, &path, &value, &|inner| is_section(kind, &inner[path.len()..]));
    }
    text
}
