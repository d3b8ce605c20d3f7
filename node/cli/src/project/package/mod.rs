//! A *package* is a project with `[service]`, which other projects install. This module reads one and trusts nothing in
//! it: it runs none of its programs, and reads no file outside its [`tree`].

pub mod bundles;
mod schemas;
pub mod tree;

use super::entries::{Entries, unknown};
use super::file::{self, File, SERVICES};
use super::kinds::Files;
use super::{Object, Result, migrations};
use crate::failure::Failure;
use serde_json::Value;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// The tables whose entries have code.
pub const CODE: [&str; 3] = ["functions", "actors", "workflows"];
const OTHER_TABLES: [&str; 9] =
    ["name", "test", "service", "endpoints", "databases", "tables", "search", "files", "topics"];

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

/// Returns whether a package's file may have this top-level key.
pub fn may_have(key: &str) -> bool {
    CODE.contains(&key) || OTHER_TABLES.contains(&key)
}

pub fn is_texts(value: &Value) -> bool {
    value.as_array().is_some_and(|all| all.iter().all(Value::is_string))
}

pub fn is_env(value: &Value) -> bool {
    value.as_object().is_some_and(|all| all.values().all(Value::is_string))
}

pub struct Package {
    pub file: File,
    pub summary: String,
    /// The grants without which it cannot be installed.
    pub needs: Vec<String>,
    /// The defaults of its environment variables.
    pub env: Object,
    /// The endpoints by name, as the file declares them.
    pub endpoints: Object,
    /// The file to deploy for each script. Only [`Package::read`] fills this in.
    pub code: BTreeMap<PathBuf, PathBuf>,
}

impl Package {
    /// Reads a package, and checks that all its code can be deployed from its own files.
    pub fn read(folder: &Path) -> Result<Package> {
        let mut package = Package::declared(folder)?;
        let folder = package.file.folder.clone();
        let files = tree::read(&folder)?;
        let refuse = |why| Failure::Usage(format!("{}: {why}", folder.join(file::NAME).display()));
        for script in package.scripts(&files) {
            let deployed = bundles::deployable(&files, &script).map_err(refuse)?;
            package.code.insert(folder.join(script), folder.join(deployed));
        }
        Ok(package)
    }

    /// Reads only the package's `commons.toml`.
    pub fn declared(folder: &Path) -> Result<Package> {
        let path = folder.join(file::NAME);
        if path.symlink_metadata().is_ok_and(|found| !found.is_file()) {
            return Err(tree::irregular(&path));
        }
        let file = File::read(folder)?;
        let Some(service) = file.root.get("service").cloned() else {
            return Err(Failure::Usage(format!("{} has no [service], so it is not a package", path.display())));
        };
        let mut endpoints = file.root.get("endpoints").and_then(Value::as_object).cloned().unwrap_or_default();
        for (name, endpoint) in &mut endpoints {
            for key in ["request", "response"] {
                let refuse =
                    |why: String| Failure::Usage(file.mistake(&["endpoints".into(), name.clone(), key.into()], &why));
                endpoint
                    .get_mut(key)
                    .map_or(Ok(()), |it| schemas::complete(it, &service["schemas"]))
                    .map_err(refuse)?;
            }
        }
        let mistakes = mistakes(&file, &service, &endpoints);
        if !mistakes.is_empty() {
            return Err(Failure::Usage(mistakes.join("; ")));
        }
        Ok(Package {
            file,
            summary: service["summary"].as_str().unwrap_or_default().into(),
            needs: super::api::strings(&service["needs"]),
            env: service["env"].as_object().cloned().unwrap_or_default(),
            endpoints,
            code: BTreeMap::new(),
        })
    }

    /// Returns the declarations of the packages that a project installs, each with the name of its installation.
    pub fn installed(host: &File) -> Result<Vec<(String, Package)>> {
        let names = host.root.get(SERVICES).and_then(Value::as_object).into_iter().flat_map(Object::keys);
        names.map(|name| Ok((name.clone(), Package::declared(&host.package_folder(name)?)?))).collect()
    }

    /// Returns the needs that `grants` do not meet.
    pub fn ungranted(&self, grants: &[String]) -> Vec<&str> {
        self.needs.iter().filter(|need| !grants.contains(need)).map(String::as_str).collect()
    }

    /// Returns the entries of its functions, actors and workflows.
    pub fn code_entries(&self) -> impl Iterator<Item = &Value> {
        CODE.into_iter().filter_map(|table| self.file.root.get(table)?.as_object()).flat_map(Object::values)
    }

    /// Returns the paths of all code that an installation deploys.
    fn scripts(&self, files: &Files) -> Vec<String> {
        let main = &self.file.root["service"]["main"];
        let named = self.code_entries().map(|entry| &entry["file"]).chain([main]).filter_map(Value::as_str);
        let migrations = files.keys().filter(|path| migrations::is_file(path)).filter_map(|path| path.to_str());
        named.chain(migrations).map(String::from).collect()
    }
}

fn mistakes(file: &File, service: &Value, endpoints: &Object) -> Vec<String> {
    let mut found = Entries::of(file).mistakes;
    if let Some(key) = file.root.keys().find(|key| !may_have(key)).filter(|_| found.is_empty()) {
        let why = format!("a package can have only {}, {}", OTHER_TABLES.join(", "), CODE.join(", "));
        found.push(file.mistake(std::slice::from_ref(key), &why));
    }
    let mut functions = file.root.get("functions").and_then(Value::as_object).into_iter().flat_map(Object::keys);
    if let Some(name) = functions.find(|name| name.to_ascii_lowercase().starts_with("commons-")) {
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
    check(&["service".into()], service, &SERVICE_KEYS);
    endpoints.iter().for_each(|(name, endpoint)| check(&["endpoints".into(), name.clone()], endpoint, &ENDPOINT_KEYS));
    if service["main"].is_null() || endpoints.is_empty() {
        let why = "a package needs at least one [endpoints.NAME], and `main`, the script that exports them";
        found.push(file.mistake(&["service".into()], why));
    }
    found
}
