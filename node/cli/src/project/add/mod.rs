//! `commons add` copies a package into a project, and lists it in the project's file. It needs no cluster.

mod edit;
mod git;
mod skipped;

use super::Result;
use super::adapters::TOOLS;
use crate::exposure;
use clap::Args;
use git::Fetched;
use node_command::failure::Failure;
use node_command::output;
use node_push::document::Document;
use node_push::model::archive::Files;
use node_push::model::file::{self, File, SERVICES};
use node_push::model::package::Package;
use node_push::model::spec::Installation;
use node_push::read::tree;
use serde_json::json;
use service_package::Grant;
use std::collections::BTreeMap;
use std::io::{self, Write};
use std::path::{Path, PathBuf};

/// This file in the copy has the digest of each file as it was added, which shows local edits.
const ADDED: &str = ".added.json";

#[derive(Args)]
pub struct Add {
    /// The package: a folder, or a git URL with an optional #REF or #REF:FOLDER
    source: String,
    /// The project's folder
    #[arg(value_name = "DIR", default_value = ".")]
    folder: PathBuf,
    /// The name to install it under, which needs a hyphen [default: the package's name]
    #[arg(long = "as", value_name = "NAME")]
    name: Option<String>,
    /// Allow it SERVICE:Endpoint, fetch:HOSTNAME or public:FUNCTION; may be repeated
    #[arg(long = "grant", value_name = "GRANT", value_delimiter = ',')]
    grants: Vec<String>,
    /// Replace the project's copy even if it has been edited, or the upgrade skips a change of its records
    #[arg(long)]
    force: bool,
}

fn failed(why: io::Error) -> Failure {
    Failure::Run(format!("the package cannot be added: {why}"))
}

pub fn run(asked: &Add) -> Result<()> {
    let project = Path::new(".").join(File::read(&asked.folder)?.folder);
    // Two commands at once would each write the file without the other's entry.
    let lock = std::fs::File::open(&project).map_err(failed)?;
    let _ = lock.lock();
    let host = File::read(&project)?;
    if host.is_package() {
        return Err(Failure::Usage("this project is a package, and a package cannot install others".into()));
    }
    let (source, (files, fetched)) = (without_credentials(&asked.source), fetch(&asked.source)?);
    if !files.contains_key(Path::new(file::NAME)) {
        return Err(Failure::Usage(format!("{source} has no {}, so it is not a package", file::NAME)));
    }
    let staging = tempfile::Builder::new().prefix(".commons-add-").tempdir_in(&project).map_err(failed)?;
    let staged = staging.path().join("new");
    tree::write(&staged, &files)?;
    let shown = staged.strip_prefix(".").unwrap_or(&staged).display().to_string();
    let package = Package::read(&TOOLS, &staged).and_then(|package| package.deployable(&TOOLS).map(|_| package));
    let package = package.map_err(|why| Failure::Usage(why.detail().replace(&shown, &source)))?;

    let name = asked.name.as_deref().unwrap_or(&package.file.root.name);
    service_package::check_name(name).map_err(|why| Failure::Usage(format!("{}. Choose one with --as", why.detail)))?;
    let grants = grants(&host, name, &package, &asked.grants)?;
    let target = host.folder.join(SERVICES).join(name);
    let verb = if target.exists() { "updated" } else { "added" };
    if target.exists() && !asked.force {
        check_unedited(&target, &files)?;
    }
    if let Some(fetched) = &fetched {
        check_skipped(&host, name, fetched, asked.force)?;
    }
    let commit = fetched.map(|fetched| fetched.commit).unwrap_or_default();
    let entry =
        Installation { source: source.into(), commit: commit.into(), grants: grants.into(), ..Installation::default() };
    let path = project.join(file::NAME).canonicalize().map_err(failed)?;
    let saved = std::fs::read(&path).map_err(failed)?;
    let edited = edit::set(&charset::decode(&saved, None), name, &entry.to_object());
    let mark = charset::Encoding::for_bom(&saved).map_or("", |_| "\u{feff}");
    let text = format!("{mark}{}", edited.ok_or_else(|| not_a_section(&host, name))?);
    std::fs::write(staged.join(ADDED), format!("{:#}\n", json!(digests(&files)))).map_err(failed)?;
    replace(&staged, &target, &path, &text).map_err(failed)?;
    output::line(&output::one_line(&format!("{verb} {}", target.display())));
    output::remark("commit it with commons.toml, and run `commons push` to install it");
    Ok(())
}

/// Returns the files of a package, and their repository if they come from git.
fn fetch(source: &str) -> Result<(Files, Option<Fetched>)> {
    let (folder, (url, fragment)) = (Path::new(source), source.split_once('#').unwrap_or((source, "")));
    if folder.join(file::NAME).exists() {
        Ok((tree::read_and_report(folder, warn_of_link)?, None))
    } else if folder.is_dir() && !folder.join("HEAD").is_file() {
        Ok(Default::default())
    } else if url.contains(':') || Path::new(url).is_dir() {
        git::read(url, fragment, warn_of_link).map(|(files, fetched)| (files, Some(fetched)))
    } else {
        Err(Failure::Usage(format!("{source} is neither a folder nor a git URL")))
    }
}

fn warn_of_link(document: &Path) {
    output::remark(&output::one_line(&format!("warning: {} is a symlink, and is left out", document.display())));
}

/// Refuses an upgrade that skips a rename, a backfill or a drop. With `force`, it only warns.
fn check_skipped(host: &File, name: &str, new: &Fetched, force: bool) -> Result<()> {
    let installed = host.root.services.get(name).map_or("", |entry| entry.commit.as_str());
    if installed.is_empty() || installed == new.commit {
        return Ok(());
    }
    let warning = match skipped::find(new, installed) {
        Ok(None) => return Ok(()),
        Ok(Some(why)) if !force => {
            let advice = "If the package has withdrawn that change, pass --force";
            return Err(Failure::Usage(output::one_line(&format!("{why}. Nothing was changed. {advice}"))));
        }
        Ok(Some(why)) => why,
        // Git's own message could show the credentials in the URL.
        Err(_) => format!(
            "the history since the installed commit {installed:.12} cannot be read, so this upgrade may skip a change of \
             the package's records"
        ),
    };
    output::remark(&output::one_line(&format!("warning: {warning}")));
    Ok(())
}

/// Removes the token or password from a URL, because the project's file is committed.
fn without_credentials(source: &str) -> String {
    let Some((scheme @ ("http" | "https"), rest)) = source.split_once("://") else { return source.into() };
    let host_at = rest.split('/').next().unwrap_or_default().rfind('@').map_or(0, |at| at + 1);
    format!("{scheme}://{}", &rest[host_at..])
}

fn not_a_section(host: &File, name: &str) -> Failure {
    let why = format!("write the entry as a section [{SERVICES}.{name}], whose grants are a list of texts");
    Failure::Usage(host.mistake(&[SERVICES.into()], &why))
}

/// Returns the grants that the entry has, followed by the new ones. They must meet the package's needs.
fn grants(host: &File, name: &str, package: &Package, new: &[String]) -> Result<Vec<String>> {
    let all = &host.root.services;
    let entry = all.get(name).unwrap_or(Installation::empty());
    if all.mistyped().is_some() || !entry.rest.is_table() || entry.grants.mistyped().is_some() {
        return Err(not_a_section(host, name));
    }
    let mut grants = entry.grants.cloned();
    for grant in new {
        if !grants.contains(grant) {
            grants.push(grant.clone());
        }
    }
    for grant in grants.iter().chain(package.needs()) {
        Grant::parse(grant).map_err(|error| Failure::Usage(error.detail))?;
    }
    let asked = [&grants[..], package.needs()].concat();
    exposure::warnings("with its grants, the package", &asked).iter().for_each(|warning| output::remark(warning));
    let flags: String = package.ungranted(&grants).iter().map(|need| format!(" --grant {need}")).collect();
    if !flags.is_empty() {
        return Err(Failure::Usage(format!(
            "the package needs grants, so nothing was changed. To give them, add{flags}"
        )));
    }
    Ok(grants)
}

fn digests(files: &Files) -> BTreeMap<String, String> {
    files.iter().map(|(path, content)| (path.display().to_string(), tree::fingerprint(content))).collect()
}

/// Refuses to replace a copy that has content which came from neither the last version nor the new one.
fn check_unedited(copy: &Path, new: &Files) -> Result<()> {
    let refuse = |why: String| Failure::Usage(format!("{why}. Nothing was changed. Pass --force to replace the copy"));
    let added: BTreeMap<String, String> =
        serde_json::from_str(&charset::read(copy.join(ADDED)).unwrap_or_default()).unwrap_or_default();
    let (now, new) = (digests(&tree::read(copy).map_err(|why| refuse(why.detail()))?), digests(new));
    let is_edited = |path: &&String| now.get(*path) != added.get(*path) && now.get(*path) != new.get(*path);
    // Files such as `.env` and `.git` are never copied in, so they are the user's.
    let names = copy.read_dir().map_err(failed)?.flatten().map(|found| found.file_name().display().to_string());
    let mut hidden = names.filter(|name| name.starts_with('.') && ![ADDED, ".DS_Store"].contains(&name.as_str()));
    match now.keys().chain(added.keys()).find(is_edited).cloned().or_else(|| hidden.next()) {
        Some(path) => Err(refuse(format!("{} has local edits, such as in {path}", copy.display()))),
        None => Ok(()),
    }
}

/// Moves the staged folder to `target` and gives the project's file its new text, or does neither.
fn replace(staged: &Path, target: &Path, file: &Path, text: &str) -> io::Result<()> {
    let mut edited = tempfile::NamedTempFile::new_in(file.parent().unwrap_or(file))?;
    edited.write_all(text.as_bytes())?;
    edited.as_file().set_permissions(file.metadata()?.permissions())?;
    edited.as_file().sync_all()?;
    std::fs::create_dir_all(target.parent().unwrap_or(target))?;
    let old = staged.with_file_name("old");
    if target.symlink_metadata().is_ok() {
        std::fs::rename(target, &old)?;
    }
    std::fs::rename(staged, target).and_then(|()| edited.persist(file).map(drop).map_err(|why| why.error)).inspect_err(
        |_| {
            let _ = std::fs::rename(target, staged);
            let _ = std::fs::rename(&old, target);
        },
    )
}
