//! Reads a package and trusts nothing in it: it runs none of its programs, and reads no file outside its [`tree`].

use super::entries::unknown;
use super::{bundles, schemas, tree};
use crate::document::{Document, Map, to_value};
use crate::error::{Result, invalid};
use crate::model::file::{self, File, Mistake};
use crate::model::package::{PACKAGE_KEYS, Package};
use crate::model::project::Project;
use crate::model::spec::Endpoint;
use crate::tools::Tools;
use serde_json::Value;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// A key, a test of its value, and what the test expects.
type Key = (&'static str, fn(&Value) -> bool, &'static str);

const SERVICE_KEYS: [Key; 7] = [
    ("summary", Value::is_string, "a text"),
    ("main", Value::is_string, "the path of a script"),
    ("needs", is_texts, "a list such as [\"event:Publish\"]"),
    ("env", is_env, "a table of texts, such as { MODE = \"test\" }"),
    ("schemas", Value::is_object, "a table of schemas"),
    ("timeout", Value::is_u64, "a number of seconds"),
    ("memory", Value::is_u64, "a number of MiB"),
];

const ENDPOINT_KEYS: [Key; 6] = [
    ("summary", Value::is_string, "a text"),
    ("reads", Value::is_boolean, "true or false"),
    ("end_users", Value::is_boolean, "true or false"),
    ("request", Value::is_object, "a JSON Schema, as a table or as JSON text"),
    ("response", Value::is_object, "a JSON Schema, as a table or as JSON text"),
    (
        "errors",
        |all| all.as_object().is_some_and(|all| all.values().all(Value::is_u64)),
        "a table such as { taken = 409 }",
    ),
];

fn is_texts(value: &Value) -> bool {
    value.as_array().is_some_and(|all| all.iter().all(Value::is_string))
}

fn is_env(value: &Value) -> bool {
    value.as_object().is_some_and(|all| all.values().all(Value::is_string))
}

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
        let mut endpoints = file.root.endpoints.cloned();
        for (name, endpoint) in &mut endpoints {
            for (key, schema) in [("request", &mut endpoint.request), ("response", &mut endpoint.response)] {
                let Some(schema) = schema.typed_mut() else { continue };
                if let Err(why) = schemas::complete(schema, &file.root.service.schemas) {
                    return invalid(file.mistake(&["endpoints".into(), name.clone(), key.into()], &why));
                }
            }
        }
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
    let mut check = |path: &[String], table: &Value, keys: &[Key]| {
        let Some(table) = table.as_object() else { return found.push(file.mistake(path, "must be a table")) };
        for (key, value) in table {
            let why = match keys.iter().find(|(known, ..)| *known == key.as_str()) {
                None => unknown(key, keys.iter().map(|(known, ..)| *known).collect()),
                Some((_, fits, _)) if fits(value) => continue,
                Some((_, _, expected)) => format!("must be {expected}"),
            };
            found.push(file.mistake(&[path, std::slice::from_ref(key)].concat(), &why));
        }
    };
    check(&["service".into()], &to_value(&file.root.service), &SERVICE_KEYS);
    for (name, endpoint) in endpoints {
        check(&["endpoints".into(), name.clone()], &to_value(endpoint), &ENDPOINT_KEYS);
    }
    if file.root.service.main.is_absent() || endpoints.is_empty() {
        let why = "a package needs at least one [endpoints.NAME], and `main`, the script that exports them";
        found.push(file.mistake(&["service".into()], why));
    }
    found
}
