//! Finds the entries in a project file, and refuses unknown keys.

use super::api;
use super::keys::unknown;
use crate::document::{Document, Object};
use crate::error::Problem;
use crate::model::file::File;
use crate::model::kind::Kind;
use crate::model::project::{Content, Definition, Project};
use crate::model::spec::{Spec, as_set};
use crate::tools::Tools;
use serde_json::Value;

const NAME_BYTES_MAX: usize = 64;
/// The only version of the file.
const EDITION: i64 = 2027;
const OTHER_EDITION: &str = "can only be 2027, which selects nothing. Remove this line, and check with `commons push \
                             --dry-run` what the push would change";
const STANDALONE_TABLE: &str = "a project has no standalone tables. Write [databases.DATABASE.tables.NAME], and move the \
                                records there with `commons db export` and `commons db import`";
const STRICT: &str = "remove this line. Every database refuses the mistakes in its schema";

impl Project {
    /// Returns what the file itself says. The files that it names are not read.
    pub fn outline(tools: &Tools, file: &File) -> Project {
        let mut project = Project {
            name: String::new(),
            entries: vec![],
            mistakes: vec![],
            file: file.clone(),
            migrations: vec![],
            deployable: None,
        };
        let mut root = file.root.clone();
        let name = root.name.unset();
        if name.mistyped().is_none() && name.len() <= NAME_BYTES_MAX {
            project.name = name.cloned();
        } else {
            project.refuse(&["name".into()], format!("must be a text of at most {NAME_BYTES_MAX} bytes"));
        }
        let edition = root.edition.unset();
        if edition.is_given() && *edition != EDITION {
            project.refuse(&["edition".into()], OTHER_EDITION);
        }
        let test = root.test.unset();
        if test.check_keys().is_err() || test.strict.mistyped().is_some() {
            project.refuse(&["test".into()], "its only key is strict, which is true or false");
        }
        if api::definitions(file).is_ok() {
            root.add_triggers_to_tables();
        }
        // Reading a package or an API checks these.
        root.service.unset();
        root.api.unset();
        root.endpoints.unset();
        project.walk(tools, &[], &root.to_object(), &Kind::ALL);
        project.add_api(tools);
        super::sign_in::complete(&mut project);
        project.entries.sort_by_key(|entry| entry.kind);
        project
    }

    fn add_api(&mut self, tools: &Tools) {
        match api::definitions(&self.file) {
            Ok(definitions) => {
                for definition in definitions {
                    let unlisted = self.unlisted_installations(tools, &definition.spec);
                    self.entries.push(Definition { unlisted, ..definition });
                }
            }
            Err(mistakes) => self.mistakes.extend(mistakes),
        }
    }

    fn refuse(&mut self, path: &[String], why: impl Into<String>) {
        self.mistakes.push(self.file.locate(None, path, Problem::Invalid(why.into())));
    }

    /// Collects the entries in the TOML table at `path`. `kinds` are the kinds of entry whose paths start with `path`.
    fn walk(&mut self, tools: &Tools, path: &[String], table: &Object, kinds: &[Kind]) {
        if kinds[0].path().len() == path.len() {
            return self.add(tools, path, table, kinds);
        }
        let part = |kind: &Kind| kind.path()[path.len()];
        for (key, value) in table {
            let below = [path, std::slice::from_ref(key)].concat();
            let fitting: Vec<_> = kinds.iter().copied().filter(|kind| ["*", key].contains(&part(kind))).collect();
            let why = match value {
                _ if below == ["tables"] => STANDALONE_TABLE.into(),
                _ if fitting.is_empty() => unknown(key, kinds.iter().map(part).collect()),
                Value::Object(table) => {
                    self.walk(tools, &below, table, &fitting);
                    continue;
                }
                _ => format!("must be a table, as in [{}]", fitting[0].path().join(".").replace('*', "NAME")),
            };
            self.refuse(&below, why);
        }
    }

    fn add(&mut self, tools: &Tools, path: &[String], table: &Object, kinds: &[Kind]) {
        if let Err(error) = actors::unbuilt::check(kinds[0].service()) {
            return self.refuse(path, error.detail);
        }
        let keys: Vec<Vec<String>> = kinds.iter().map(|kind| tools.keys(*kind)).collect();
        let known: Vec<&str> = keys.iter().flatten().map(String::as_str).collect();
        let before = self.mistakes.len();
        for key in table.keys().filter(|key| !known.is_empty() && !known.contains(&key.as_str())) {
            let why = match (kinds[0], key.as_str()) {
                (Kind::Database, "strict") => STRICT.into(),
                _ => unknown(key, known.clone()),
            };
            self.refuse(&[path, std::slice::from_ref(key)].concat(), why);
        }
        if self.mistakes.len() > before {
            return;
        }
        for (&kind, keys) in kinds.iter().zip(&keys) {
            let named = path.iter().zip(kind.path()).filter(|(_, part)| **part == "*");
            let name: Vec<String> = named.map(|(name, _)| kind.normal(name)).collect();
            let mut value = table.clone();
            value.retain(|key, _| keys.is_empty() || keys.contains(key));
            if name.iter().any(String::is_empty) {
                self.refuse(path, "the name is empty");
            } else if self.of_kind(kind).any(|other| other.name == name) {
                self.refuse(path, "another entry has the same name in a different spelling");
            } else if !(kind == Kind::Domains && value.is_empty()) {
                let spec = Spec::new(kind, value);
                let unlisted = self.unlisted_installations(tools, &spec);
                self.entries.push(Definition {
                    kind,
                    name,
                    path: path.into(),
                    spec,
                    content: Ok(Content::None),
                    unlisted,
                });
            }
        }
    }

    fn unlisted_installations(&self, tools: &Tools, spec: &Spec) -> Vec<String> {
        let grants = as_set(spec.installation().grants.iter());
        let scopes = spec.code().scopes.iter().chain(spec.code().publishable.iter()).chain(&grants);
        let names = scopes.filter_map(|scope| scope.split(':').next()).filter(|name| tools.is_installation(name));
        let root = &self.file.root;
        names
            .filter(|name| !root.services.contains_key(*name) && *name != root.api.name.as_str())
            .map(String::from)
            .collect()
    }
}
