//! `commons pull` writes a project from an account. It writes no secret, and no value that may be one.

use super::api::Api;
use super::diff::without_defaults;
use super::file::{self, dotted};
use super::kinds::{ALL, Entry, Files, Kind, Live};
use super::notes::Note;
use super::package::{self, tree};
use super::secrets::{self, Secrets, may_hold_key, placeholder};
use super::{Object, Result, installation, rehearsal, render, variables};
use crate::connect::ConnectArgs;
use crate::failure::Failure;
use crate::output;
use clap::Args;
use serde_json::Value;
use std::collections::BTreeSet;
use std::path::{Component, Path, PathBuf};

#[derive(Args)]
pub struct Pull {
    /// The folder to write the project to
    #[arg(value_name = "DIR", default_value = ".")]
    folder: PathBuf,
    /// Replace files that exist and differ
    #[arg(long)]
    force: bool,
}

pub fn run(target: &ConnectArgs, asked: &Pull) -> Result<()> {
    let (files, warnings) = pull(&Api::connect(target)?)?;
    write(
        &asked.folder,
        &files,
        asked.force.then_some(()).ok_or("pass --force to replace it, or choose another folder"),
    )?;
    warnings.iter().for_each(|warning| output::remark(&output::one_line(&format!("warning: {warning}"))));
    Ok(())
}

/// Writes files into a folder, and prints their paths. If a file exists with other content and `may_replace` is an
/// error, nothing is written, and that error is shown as advice.
pub fn write(folder: &Path, files: &Files, may_replace: Result<(), &str>) -> Result<()> {
    let folder = folder.strip_prefix(".").unwrap_or(folder);
    for (path, content) in files {
        // File names come from the cluster, so check them against path traversal.
        if !path.components().all(|part| matches!(part, Component::Normal(_))) {
            return Err(Failure::Run(format!("{} is not inside the project", path.display())));
        }
        let path = folder.join(path);
        if let Err(advice) = may_replace
            && path.exists()
            && std::fs::read(&path).ok().as_ref() != Some(content)
        {
            return Err(Failure::Usage(format!("{} exists: {advice}", path.display())));
        }
    }
    tree::write(folder, files)?;
    files.keys().for_each(|path| output::line(&output::one_line(&format!("wrote {}", folder.join(path).display()))));
    Ok(())
}

/// Returns the files of the project, and what the user must know about them.
pub fn pull(api: &Api) -> Result<(Files, Vec<String>)> {
    let (notes, empty) = (Note::all(api)?, rehearsal::start(&api.runtime, &[], &Secrets::default()));
    let (mut files, mut warnings) = (Files::new(), vec![]);
    let apps = api.list("app.List", serde_json::json!({}), "services")?;
    let is_denied = notes.iter().any(|note| note.kind == "service") && lacks_package_scope(api);
    if is_denied {
        warnings.push("the installations are left out, because the token lacks the scope package".to_string());
    }
    let kinds = ALL.into_iter().filter(|kind| !is_denied || kind.id != "service");
    let mut entries = read(api, kinds.collect(), &notes, &empty, &mut files)?;
    for entry in &mut entries {
        if entry.is_installation() {
            add_package(api, entry, &notes, &empty, &mut files)?;
        }
        warnings.extend(entry.warnings.iter().map(|warning| format!("{}: {warning}", dotted(&entry.path))));
        variables::restore(&mut entry.value, &apps);
    }
    let mut text = String::from("# The set-up of a Commons account. `commons push` applies it.\n");
    match Vec::from_iter(notes.iter().map(|note| &note.project).collect::<BTreeSet<_>>())[..] {
        [project] if !project.is_empty() => render::pair(&mut text, &["name".into()], &project.as_str().into()),
        [] | [_] => {}
        _ => warnings.push("the file merges several projects, so push it only to another account".into()),
    }
    files.insert(file::NAME.into(), (text + &sections(entries)).into());
    Ok((files, warnings))
}

fn lacks_package_scope(api: &Api) -> bool {
    let listed = api.call("package.List", Object::new());
    matches!(listed, Err(Failure::Call(client::Error::Answered(error))) if error.code == 403)
}

/// Adds the folder of an installation's package.
fn add_package(api: &Api, entry: &mut Entry, notes: &[Note], empty: &Api, files: &mut Files) -> Result<()> {
    let (inside, mut own) = (api.inside(&entry.name[0]), Files::new());
    let kinds = ALL.into_iter().filter(|kind| package::may_have(kind.path[0])).collect();
    let mut inner = read(&inside, kinds, &Note::all(&inside)?, empty, &mut own)?;
    for Entry { path, warnings, .. } in &inner {
        entry.warnings.extend(warnings.iter().map(|warning| format!("{}: {warning}", dotted(path))));
    }
    let note = notes.iter().find(|note| note.kind == entry.kind.id && note.name == entry.name);
    let start = installation::pull::split(entry, &note.cloned().unwrap_or_default().declared, &mut inner);
    own.insert(file::NAME.into(), (start + &sections(inner)).trim_start().into());
    let folder = Path::new(file::SERVICES).join(&entry.name[0]);
    files.extend(own.into_iter().map(|(path, content)| (folder.join(path), content)));
    Ok(())
}

/// Returns the account's entries in the form of a project file, and adds their files. `empty` is an empty account.
fn read(api: &Api, kinds: Vec<&'static Kind>, notes: &[Note], empty: &Api, files: &mut Files) -> Result<Vec<Entry>> {
    let mut entries = vec![];
    for kind in kinds {
        let lives = match (kind.list)(api).and_then(|names| (kind.read)(api, &names)) {
            // The cluster runs an earlier release, which does not support this kind of entry.
            Err(Failure::Call(error)) if error.answer().is_some_and(is_unknown_endpoint) => continue,
            lives => lives?,
        };
        for (name, live) in lives {
            let path = kind.path_of(&name);
            let about: Vec<&Note> = notes.iter().filter(|note| note.kind == kind.id && note.name == name).collect();
            let note = about.iter().find(|note| note.seen == live.digest()).or(about.first()).copied();
            let built_in = kind.read_one(empty, &name)?.map(|live| live.value).filter(|value| !value.is_empty());
            let is_built_in = built_in.is_some() || (kind.keys)().is_empty();
            let mut value = without_defaults(live.value.clone(), &built_in.map_or_else(kind.defaults, Value::from));
            let hidden = hide(kind, &path, &mut value, &live, note);
            // Skip an entry without settings, such as a table or a consumer group that a program created and nobody
            // configured.
            if value.is_empty() && !kind.has_code && (note.is_none() || is_built_in || kind.is_extra) {
                continue;
            }
            let note = note.filter(|note| note.is_applied && note.seen == live.digest()).cloned().unwrap_or_default();
            let mut entry = Entry { live: Some(live), note, ..Entry::new(kind, name, value) };
            (kind.pull)(api, &mut entry, files)?;
            if !hidden.is_empty() {
                entry.warnings.push(format!("placeholders hide these possibly secret values: {}", hidden.join(", ")));
            }
            entries.push(entry);
        }
    }
    Ok(entries)
}

fn sections(entries: Vec<Entry>) -> String {
    let (mut text, mut sections) = (String::new(), Vec::<(&Kind, Vec<String>, Object)>::new());
    for Entry { kind, path, value, .. } in entries {
        match sections.iter_mut().find(|(_, other, _)| *other == path) {
            Some((_, _, section)) => section.extend(value),
            None => sections.push((kind, path, value)),
        }
    }
    for (kind, path, value) in sections {
        let is_section = |inner: &[String]| {
            let inner = &inner[path.len()..];
            let fits = |pattern: &&[&str]| {
                pattern.len() == inner.len() && pattern.iter().zip(inner).all(|(a, b)| *a == "*" || a == b)
            };
            kind.sections.iter().any(fits)
        };
        render::section(&mut text, &path, &value, &is_section);
    }
    text
}

fn is_unknown_endpoint(error: &wire::Error) -> bool {
    error.code == 404 || error.is(&wire::error::reasons::UPGRADE_PENDING)
}

/// Adds the keys that the service does not return but a push has recorded in `note`, and replaces the values that may
/// be secret by placeholders. Returns the keys that got a placeholder.
pub fn hide(kind: &Kind, path: &[String], value: &mut Object, live: &Live, note: Option<&Note>) -> Vec<String> {
    // Values that a push has set came from a project file, so it is safe to write them to a project file again.
    let is_pushed = note.is_some_and(|note| note.seen == live.digest() && note.is_applied);
    let declared = note.map(|note| note.declared.clone()).unwrap_or_default();
    let mut hidden = vec![];
    for (key, own) in value.iter_mut().filter(|(key, _)| kind.private.contains(&key.as_str())) {
        let leaves: Vec<(&String, &mut Value)> = match own {
            Value::Object(env) => env.iter_mut().collect(),
            url => vec![(key, url)],
        };
        for (last, leaf) in leaves.into_iter().filter(|(_, leaf)| secrets::named(leaf).is_none()) {
            let is_suspect = key == "env" || may_hold_key(leaf.as_str().unwrap_or_default());
            if let Some(reference) =
                declared.get(key).and_then(|all| if all.is_object() { all.get(last) } else { Some(all) })
            {
                *leaf = reference.clone();
            } else if is_suspect && !is_pushed {
                *leaf = placeholder(path, last);
                hidden.push(last.clone());
            }
        }
    }
    if note.is_some_and(|note| note.seen == live.digest()) {
        value.extend(declared.into_iter().filter(|(key, _)| kind.unreadable.contains(&key.as_str())));
    }
    for key in &live.hidden {
        value.entry(*key).or_insert_with(|| {
            hidden.push(key.to_string());
            placeholder(path, key)
        });
    }
    hidden
}
