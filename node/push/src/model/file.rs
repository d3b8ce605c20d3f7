//! Parses `commons.toml`, and remembers the line of every key so that a mistake can be located.

use super::database::Database;
use super::kind::Kind;
use super::spec::{Code, Endpoint, Env, Installation};
use crate::document::{Document, Map, Object, documents};
use crate::error::{Error, Problem, Result};
use node_server::ingress::catalogue::did_you_mean;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::{Path, PathBuf};
use toml::de::{DeTable, DeValue};

pub const NAME: &str = "commons.toml";
/// The table that lists a project's packages, and the folder that holds them.
pub const SERVICES: &str = "services";
const ENVIRONMENTS: &str = "environments";
const PREVIEW: &str = "preview";

documents! {
    /// The top of the file, with the tables that are also read apart from their entries.
    pub struct Root {
        name: String,
        /// The optional version of the file. It selects nothing.
        edition: i64,
        test: TestOptions,
        /// This table makes the project a package.
        service: ServiceOptions,
        /// This table gives any other project endpoints of its own.
        api: ServiceOptions,
        endpoints: Map<Endpoint>,
        databases: Map<Database>,
        services: Map<Installation>,
        functions: Map<Code>,
        actors: Map<Code>,
        workflows: Map<Code>,
        apps: Map<Code>,
    }

    pub struct TestOptions {
        strict: bool,
    }

    pub struct ServiceOptions {
        /// Only `[api]` has a name and scopes.
        name: String,
        summary: String,
        /// The script that exports the endpoints.
        main: String,
        scopes: Vec<String>,
        workers: bool,
        /// The grants without which the package cannot be installed.
        needs: Vec<String>,
        /// The defaults of its environment variables.
        env: Env,
        /// The JSON Schemas that its endpoints share.
        schemas: Value,
        timeout: u64,
        memory: u64,
    }
}

impl Root {
    /// Returns the entries of the functions, actors and workflows.
    pub fn scripts(&self) -> impl Iterator<Item = &Code> {
        self.functions.values().chain(self.actors.values()).chain(self.workflows.values())
    }
}

/// A reason why a project cannot be pushed, or a release cannot be undone.
#[derive(Clone, Debug, PartialEq)]
pub struct Mistake {
    /// The kind of the entry, if the mistake is in one.
    pub kind: Option<Kind>,
    /// Where to look, such as `commons.toml:7: functions.report`. It is empty if the problem says so itself.
    pub place: String,
    pub problem: Problem,
}

impl fmt::Display for Mistake {
    fn fmt(&self, out: &mut fmt::Formatter) -> fmt::Result {
        let separator = if self.place.is_empty() { "" } else { ": " };
        write!(out, "{}{separator}{}", self.place, self.problem)
    }
}

#[derive(Clone)]
pub struct File {
    /// The folder that the paths in the file are relative to.
    pub folder: PathBuf,
    pub root: Root,
    /// The values that differ in each environment, by its name.
    pub environments: Object,
    /// The environment whose values are part of `root`, or the empty text.
    pub environment: String,
    /// The folders of the packages that are not in [`SERVICES`], by the name of their installation.
    pub packages: BTreeMap<String, PathBuf>,
    /// The path of each key, and its line. Positions in arrays are not part of a path.
    lines: Vec<(Vec<String>, usize)>,
}

impl File {
    pub fn parse(folder: &Path, text: &str) -> Result<File> {
        // A mail's text must not depend on the system on which the project was checked out.
        let text = text.replace("\r\n", "\n");
        let breaks: Vec<usize> = text.match_indices('\n').map(|(at, _)| at).collect();
        let mut parser = Parser { breaks, path: vec![], lines: vec![] };
        // The parser's own text quotes the line, which may hold a secret by mistake.
        let root = DeTable::parse(&text).map_err(|why| (why.span().unwrap_or_default().start, why.message().into()));
        match root.and_then(|root| parser.table(root.get_ref())) {
            Ok(mut root) => {
                let given = root.shift_remove(ENVIRONMENTS);
                let root = Root::parse(root.into());
                let (environments, environment, packages) = Default::default();
                File { folder: folder.into(), root, environments, environment, packages, lines: parser.lines }
                    .with_environments(given)
            }
            Err((at, why)) => Err(Error::Usage(format!("{}:{}: {why}", folder.join(NAME).display(), parser.line(at)))),
        }
    }

    pub fn is_package(&self) -> bool {
        self.root.service.is_given()
    }

    pub(crate) fn lists_sign_in(&self) -> bool {
        self.root.to_object().contains_key("sign_in")
    }

    /// Returns the table that goes with `[endpoints]`, and its key.
    pub(crate) fn service(&self) -> (&'static str, &ServiceOptions) {
        if self.is_package() { ("service", &self.root.service) } else { ("api", &self.root.api) }
    }

    fn with_environments(self, given: Option<Value>) -> Result<File> {
        let is_valid = |(name, values): (&String, &Value)| {
            !name.is_empty() && values.is_object() && Root::parse(values.clone()).name.is_absent()
        };
        match given {
            None => Ok(self),
            Some(Value::Object(environments)) if environments.iter().all(is_valid) => Ok(File { environments, ..self }),
            Some(_) => {
                let why = "must hold tables such as [environments.production], which cannot change the project's name";
                Err(Error::Usage(self.mistake(&[ENVIRONMENTS.into()], why)))
            }
        }
    }

    /// Applies the values of an environment. Tables are merged, and every other value is replaced.
    pub fn in_environment(mut self, name: Option<&str>) -> Result<File> {
        let Some(name) = name else { return Ok(self) };
        let Some(values) = self.environments.get(name).and_then(Value::as_object) else {
            let suggestion = did_you_mean(name, self.environments.keys().map(String::as_str));
            let path = self.folder.join(NAME);
            return Err(Error::Usage(format!("{} has no [{ENVIRONMENTS}.{name}]{suggestion}", path.display())));
        };
        let mut root = self.root.to_object();
        merge(&mut root, values);
        self.root = Root::parse(root.into());
        // Of two lines with the same key, a mistake is reported at the first in this list.
        let prefix = [ENVIRONMENTS.to_string(), name.to_string()];
        let own = self.lines.iter().filter_map(|(keys, line)| Some((keys.strip_prefix(&prefix)?.to_vec(), *line)));
        let lines = own.chain(self.lines.iter().cloned()).collect();
        Ok(File { environment: name.into(), lines, ..self })
    }

    /// Applies the environment `preview`, if there is one. The apps lose the domains that it does not set, because a domain
    /// belongs to one account.
    pub fn for_preview(mut self) -> Result<File> {
        let mut root = self.root.to_object();
        for app in root.get_mut("apps").and_then(Value::as_object_mut).into_iter().flat_map(Object::values_mut) {
            app.as_object_mut().and_then(|app| app.shift_remove("domains"));
        }
        self.root = Root::parse(root.into());
        let name = Some(PREVIEW).filter(|name| self.environments.contains_key(*name));
        self.in_environment(name)
    }

    /// Returns the keys of the secrets that the file names as `secret:KEY`, apart from those in its databases' texts.
    pub fn secret_keys(&self) -> BTreeSet<String> {
        let mut root = self.root.to_object();
        root.shift_remove("databases");
        super::secrets::all_named(&root).into_iter().collect()
    }

    /// Describes an invalid value at `path`, with a line number.
    pub fn mistake(&self, path: &[String], why: &str) -> String {
        self.locate(None, path, Problem::Invalid(why.into())).to_string()
    }

    /// Places a problem of the entry at `path` on the line of the key that best matches its words.
    pub(crate) fn locate(&self, kind: Option<Kind>, path: &[String], problem: Problem) -> Mistake {
        let why = &problem.to_string();
        // tidy: text because serde names a refused key only in its message, and this only chooses a line to show.
        let named = why.split(", expected").next().unwrap_or(why).split("; did you mean").next().unwrap_or(why);
        let named = named.replace("env_vars", "env").to_lowercase();
        let score = |keys: &[String]| {
            let at = |key: &String| position(&named, &key.to_lowercase());
            let first = keys.last().map_or(Some(0), at)?;
            let found = keys.iter().filter_map(at).count();
            Some((found, std::cmp::Reverse((keys.len(), first))))
        };
        let scored = self.lines.iter().filter_map(|(keys, line)| Some((score(keys.strip_prefix(path)?)?, *line)));
        let line = scored.rev().max_by_key(|(score, _)| *score).map_or(1, |(_, line)| line);
        let place = format!("{}:{line}: {}", self.folder.join(NAME).display(), dotted(path));
        Mistake { kind, place, problem }
    }
}

fn merge(table: &mut Object, changes: &Object) {
    for (key, change) in changes {
        match (table.get_mut(key), change) {
            (Some(Value::Object(table)), Value::Object(changes)) => merge(table, changes),
            _ => drop(table.insert(key.clone(), change.clone())),
        }
    }
}

/// Returns where `word` first appears in `text` as a whole word.
fn position(text: &str, word: &str) -> Option<usize> {
    let is_letter = |letter: char| letter.is_alphanumeric() || letter == '_';
    let is_whole = |at: &usize| !text[..*at].ends_with(is_letter) && !text[at + word.len()..].starts_with(is_letter);
    text.match_indices(word).map(|(at, _)| at).find(is_whole).filter(|_| !word.is_empty())
}

/// Writes a path as TOML does.
pub fn dotted(path: &[String]) -> String {
    let key = |key: &String| {
        let is_bare = !key.is_empty() && key.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_-".contains(&byte));
        if is_bare { key.clone() } else { Value::from(key.as_str()).to_string().replace('\x7f', "\\u007f") }
    };
    path.iter().map(key).collect::<Vec<_>>().join(".")
}

struct Parser {
    /// The offsets of the line breaks.
    breaks: Vec<usize>,
    path: Vec<String>,
    lines: Vec<(Vec<String>, usize)>,
}

impl Parser {
    fn line(&self, offset: usize) -> usize {
        self.breaks.partition_point(|at| *at < offset) + 1
    }

    /// An error is an offset and a message.
    fn table(&mut self, table: &DeTable) -> Result<Object, (usize, String)> {
        // Keep the keys in file order, because the order of a schema's properties decides the order of a form's fields.
        let mut pairs: Vec<_> = table.iter().collect();
        pairs.sort_by_key(|(key, _)| key.span().start);
        let mut object = Object::new();
        for (key, value) in pairs {
            self.path.push(key.get_ref().to_string());
            self.lines.push((self.path.clone(), self.line(key.span().start)));
            object.insert(key.get_ref().to_string(), self.value(value)?);
            self.path.pop();
        }
        Ok(object)
    }

    fn value(&mut self, value: &toml::Spanned<DeValue>) -> Result<Value, (usize, String)> {
        let out_of_range = || (value.span().start, "the number is out of range".to_string());
        Ok(match value.get_ref() {
            DeValue::String(text) => text.to_string().into(),
            DeValue::Boolean(is) => (*is).into(),
            DeValue::Datetime(time) => time.to_string().into(),
            DeValue::Integer(number) => {
                i64::from_str_radix(number.as_str(), number.radix()).map_err(|_| out_of_range())?.into()
            }
            DeValue::Float(number) => {
                number.as_str().parse::<f64>().ok().filter(|number| number.is_finite()).ok_or_else(out_of_range)?.into()
            }
            DeValue::Array(items) => items.iter().map(|item| self.value(item)).collect::<Result<Value, _>>()?,
            DeValue::Table(table) => self.table(table)?.into(),
        })
    }
}
