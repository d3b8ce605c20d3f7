//! Reads a package and trusts nothing in it: it runs none of its programs, and reads no file outside its [`tree`].

use super::{bundles, endpoints, tree};
use crate::document::{Document, Map};
use crate::error::{Result, invalid};
use crate::model::database::EMBED_SCOPE;
use crate::model::file::{self, File, Mistake};
use crate::model::package::{PACKAGE_KEYS, Package};
use crate::model::project::Project;
use crate::model::spec::Endpoint;
use crate::tools::Tools;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

impl Package {
    /// Reads the package's `commons.toml`.
    pub fn read(tools: &Tools, folder: &Path) -> Result<Package> {
        let path = folder.join(file::NAME);
        if path.symlink_metadata().is_ok_and(|found| !found.is_file()) {
            return Err(tree::irregular(&path));
        }
        let file = File::read(folder)?;
        if !file.is_package() {
            return invalid(format!("{} has no [service], so it is not a package", path.display()));
        }
        let endpoints = endpoints::complete(&file).or_else(|mistake| invalid(mistake.to_string()))?;
        let mistakes = mistakes(tools, &file, &endpoints);
        if mistakes.is_empty() { Ok(Package { file, endpoints }) } else { invalid(mistakes.join("; ")) }
    }

    /// Returns the file to deploy for each script. It fails unless all code can be deployed from the package's own files.
    pub fn deployable(&self, tools: &Tools) -> Result<BTreeMap<PathBuf, PathBuf>> {
        let folder = &self.file.folder;
        let files = tree::read(folder)?;
        let find = |script: String| match bundles::deployable(tools, &files, &script) {
            Ok(deployed) => Ok((folder.join(script), folder.join(deployed))),
            Err(why) => invalid(format!("{}: {why}", folder.join(file::NAME).display())),
        };
        self.scripts(&files).into_iter().map(find).collect()
    }

    /// Returns the packages that a project installs, each with the name of its installation.
    pub fn installed(tools: &Tools, host: &File) -> Result<Vec<(String, Package)>> {
        let names = host.root.services.keys();
        names.map(|name| Ok((name.clone(), Package::read(tools, &host.package_folder(name)?)?))).collect()
    }
}

fn mistakes(tools: &Tools, file: &File, endpoints: &Map<Endpoint>) -> Vec<String> {
    let mut found = Vec::from_iter(Project::outline(tools, file).mistakes.iter().map(Mistake::to_string));
    let root = file.root.to_object();
    if let Some(key) = root.keys().find(|key| !PACKAGE_KEYS.contains(&key.as_str())).filter(|_| found.is_empty()) {
        let why = format!("a package can have only {}", PACKAGE_KEYS.join(", "));
        found.push(file.mistake(std::slice::from_ref(key), &why));
    }
    if let Some(name) = file.root.functions.keys().find(|name| name.to_ascii_lowercase().starts_with("commons-")) {
        found.push(file.mistake(&["functions".into(), name.clone()], "names that start with commons- are reserved"));
    }
    if !file.environments.is_empty() {
        found.push(file.mistake(&["environments".into()], "a package has none. Its installer sets its env"));
    }
    found.extend(undeclared_embedding(file));
    found.extend(endpoints::mistakes(file, endpoints).iter().map(Mistake::to_string));
    if (file.root.service.main.is_absent() && !*file.root.service.workers) || file.root.endpoints.is_empty() {
        let why = "a package needs at least one [endpoints.NAME], and `main`, the script that exports them, or `workers = true`";
        found.push(file.mistake(&["service".into()], why));
    }
    found
}

/// Describes a table whose embeddings would cost the host money without its installer's consent.
fn undeclared_embedding(file: &File) -> Option<String> {
    if file.root.service.needs.iter().any(|need| need == EMBED_SCOPE) {
        return None;
    }
    file.root.databases.iter().find_map(|(database, definition)| {
        let (table, _) = definition.tables.iter().find(|(_, table)| table.embedded_field().is_some())?;
        let path = ["databases", database.as_str(), "tables", table.as_str(), "vector"].map(String::from);
        Some(file.mistake(&path, &format!("`from` calls the host's model, so add {EMBED_SCOPE:?} to service.needs")))
    })
}
