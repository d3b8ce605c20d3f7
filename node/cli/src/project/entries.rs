//! Finds the entries in a project file, and refuses unknown keys.

use super::Object;
use super::file::File;
use super::kinds::{ALL, Entry, Kind};
use node_server::ingress::catalogue::did_you_mean;
use serde_json::Value;

const NAME_BYTES_MAX: usize = 64;

#[derive(Default)]
pub struct Entries {
    /// The project's name, which is empty if the file gives none.
    pub project: String,
    /// The entries, sorted by kind and then by their position in the file.
    pub all: Vec<Entry>,
    pub mistakes: Vec<String>,
}

impl Entries {
    pub fn of(file: &File) -> Entries {
        let (mut entries, mut root) = (Entries::default(), file.root.clone());
        match root.shift_remove("name") {
            Some(Value::String(name)) if name.len() <= NAME_BYTES_MAX => entries.project = name,
            Some(_) => {
                let why = format!("must be a text of at most {NAME_BYTES_MAX} bytes");
                entries.mistakes.push(file.mistake(&["name".into()], &why));
            }
            None => {}
        }
        let is_valid = |test: &Object| test.iter().all(|(key, value)| key == "strict" && value.is_boolean());
        if root.shift_remove("test").is_some_and(|test| !test.as_object().is_some_and(is_valid)) {
            entries.mistakes.push(file.mistake(&["test".into()], "its only key is strict, which is true or false"));
        }
        // Reading a package checks these.
        root.retain(|key, _| !file.is_package() || (key != "service" && key != "endpoints"));
        entries.walk(file, &[], &root, &ALL);
        entries.all.sort_by_key(|entry| ALL.iter().position(|kind| kind.id == entry.kind.id));
        entries
    }

    /// Collects the entries in the TOML table at `path`. `kinds` are the kinds of entry whose paths start with `path`.
    fn walk(&mut self, file: &File, path: &[String], table: &Object, kinds: &[&'static Kind]) {
        if kinds[0].path.len() == path.len() {
            return self.add(file, path, table, kinds);
        }
        let part = |kind: &&'static Kind| kind.path[path.len()];
        for (key, value) in table {
            let below = [path, std::slice::from_ref(key)].concat();
            let fitting: Vec<_> = kinds.iter().copied().filter(|kind| ["*", key].contains(&part(kind))).collect();
            let why = match value {
                _ if fitting.is_empty() => unknown(key, kinds.iter().map(part).collect()),
                Value::Object(table) => {
                    self.walk(file, &below, table, &fitting);
                    continue;
                }
                _ => format!("must be a table, as in [{}]", fitting[0].path.join(".").replace('*', "NAME")),
            };
            self.mistakes.push(file.mistake(&below, &why));
        }
    }

    fn add(&mut self, file: &File, path: &[String], table: &Object, kinds: &[&'static Kind]) {
        if let Err(error) = actors::unbuilt::check(kinds[0].service()) {
            return self.mistakes.push(file.mistake(path, &error.detail));
        }
        let keys: Vec<Vec<String>> = kinds.iter().map(|kind| (kind.keys)()).collect();
        let known: Vec<&str> = keys.iter().flatten().map(String::as_str).collect();
        let before = self.mistakes.len();
        for key in table.keys().filter(|key| !known.is_empty() && !known.contains(&key.as_str())) {
            let why = match (kinds[0].id, key.as_str()) {
                ("table", "renamed" | "backfill" | "dropped") => {
                    "only the tables of a database have this. Use a migration".into()
                }
                _ => unknown(key, known.clone()),
            };
            self.mistakes.push(file.mistake(&[path, std::slice::from_ref(key)].concat(), &why));
        }
        for (kind, keys) in kinds.iter().zip(&keys).filter(|_| self.mistakes.len() == before).collect::<Vec<_>>() {
            let named = path.iter().zip(kind.path).filter(|(_, part)| **part == "*");
            let name: Vec<String> = named.map(|(name, _)| (kind.normal)(name)).collect();
            let mut value = table.clone();
            value.retain(|key, _| keys.is_empty() || keys.contains(key));
            if name.iter().any(String::is_empty) {
                self.mistakes.push(file.mistake(path, "the name is empty"));
            } else if self.all.iter().any(|other| other.kind.id == kind.id && other.name == name) {
                self.mistakes.push(file.mistake(path, "another entry has the same name in a different spelling"));
            } else if !(kind.is_extra && value.is_empty()) {
                self.all.push(Entry { path: path.into(), ..Entry::new(kind, name, value) });
            }
        }
    }
}

pub fn unknown(key: &str, mut known: Vec<&str>) -> String {
    known.dedup();
    match did_you_mean(key, known.iter().copied()).as_str() {
        "" => format!("unknown key, expected one of {}", known.join(", ")),
        suggestion => format!("unknown key{suggestion}"),
    }
}
