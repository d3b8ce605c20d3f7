//! The kinds of entry in a project file. A [`Kind`] says where its entries are in the file, and how to read, set and
//! remove one. To add a kind, write its table in a file here and list it in [`ALL`].

mod actors;
pub mod apps;
mod archive;
pub mod databases;
pub mod declared;
mod events;
pub mod functions;
mod rules;
mod schedules;
pub mod services;
mod tables;
mod users;
mod workflows;

use super::api::Api;
use super::notes::{Note, digest};
use super::{Object, Result};
use crate::function::deploy::{Deploy, Prepared};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// The kinds in the order in which a push applies them. Migrations run before the first kind that has code.
pub static ALL: [&Kind; 17] = [
    &databases::DATABASES,
    &tables::TABLES,
    &tables::SEARCH,
    &rules::FILES,
    &rules::IMAGES,
    &events::GROUPS,
    &users::MAIL,
    &users::SIGN_IN,
    &users::PROVIDERS,
    &rules::SPAM,
    &services::SERVICES,
    &functions::FUNCTIONS,
    &actors::ACTORS,
    &workflows::WORKFLOWS,
    &apps::APPS,
    &apps::DOMAINS,
    &schedules::SCHEDULES,
];

/// The start of the names of the apps and functions that a push deploys only to try their code.
pub const TRIAL_PREFIX: &str = "commons-trial-";

/// What identifies an entry among those of its kind: one text for each `*` in the kind's path.
pub type Name = Vec<String>;
/// The entries of one kind that the account has.
pub type Lives = BTreeMap<Name, Live>;
/// The files that a pull writes, by their paths in the project.
pub type Files = BTreeMap<PathBuf, Vec<u8>>;

pub struct Kind {
    /// The name that identifies this kind in the [`Note`]s that a push stores in the account. It must never change.
    pub id: &'static str,
    /// Where the entries are in the file. Each `*` stands for a part of an entry's name.
    pub path: &'static [&'static str],
    /// The paths below an entry that `commons pull` writes as TOML sections of their own.
    pub sections: &'static [&'static [&'static str]],
    /// The write endpoints that entries of this kind are applied with. They all belong to one service.
    pub endpoints: &'static [&'static str],
    /// Returns the keys that an entry may have. An empty list allows any key.
    pub keys: fn() -> Vec<String>,
    /// Normalises one part of an entry's name to the form in which the service stores it.
    pub normal: fn(&str) -> String,
    /// The keys that the service does not return.
    pub unreadable: &'static [&'static str],
    /// The keys whose values may name a secret, and are never shown.
    pub private: &'static [&'static str],
    /// Returns the default values of omitted keys. Defaults that are zero or empty are not listed.
    pub defaults: fn() -> Value,
    /// Whether an entry deploys code, which makes its rehearsal (the trial push in memory) slow.
    pub has_code: bool,
    /// Whether the kind only adds keys to the entries of another kind.
    pub is_extra: bool,
    /// Returns the names of the account's entries.
    pub list: fn(&Api) -> Result<Vec<Name>>,
    /// Returns the current state of each named entry that exists in the account.
    pub read: fn(&Api, &[Name]) -> Result<Lives>,
    /// Reads the entry's files, and adds to the entry any existing settings of the account that the push must keep.
    pub prepare: fn(&mut Entry, &Context) -> Result<()>,
    /// Completes the entry's `canonical` form with the values that the rehearsal could not determine.
    pub complete: fn(&mut Entry),
    /// Refuses a change that would lose something, or adds a warning.
    pub check_change: fn(&mut Entry, &Context) -> Result<()>,
    /// Creates or updates the entry in the account. In a rehearsal, the entry has no `live` and no `canonical`.
    pub apply: fn(&Api, &mut Entry) -> Result<()>,
    /// Removes an entry. Without this, an entry is removed by applying an empty one.
    pub remove: Option<fn(&Api, &Entry) -> Result<()>>,
    /// Converts what `read` returned into the form of the project file, and adds the entry's files. The entry has a
    /// note only if it is unchanged since the last push.
    pub pull: fn(&Api, &mut Entry, &mut Files) -> Result<()>,
}

const BASE: Kind = Kind {
    id: "",
    path: &[],
    sections: &[],
    endpoints: &[],
    keys: Vec::new,
    normal: |name| name.into(),
    unreadable: &[],
    private: &[],
    defaults: || Value::Null,
    has_code: false,
    is_extra: false,
    list: |_| Ok(vec![vec![]]),
    read: |_, _| Ok(BTreeMap::new()),
    prepare: |_, _| Ok(()),
    complete: |_| {},
    check_change: |_, _| Ok(()),
    apply: |_, _| Ok(()),
    remove: None,
    pull: |_, _, _| Ok(()),
};

impl Kind {
    pub fn service(&self) -> &'static str {
        self.endpoints[0].split('.').next().unwrap_or_default()
    }

    pub fn is_after_migrations(&self) -> bool {
        ALL.iter().skip_while(|kind| !kind.has_code).any(|kind| kind.id == self.id)
    }

    /// Returns the path of an entry in the file.
    pub fn path_of(&self, name: &[String]) -> Vec<String> {
        let mut name = name.iter().cloned();
        let part = |part: &&str| if *part == "*" { name.next().unwrap_or_default() } else { part.to_string() };
        self.path.iter().map(part).collect()
    }

    pub fn read_one(&self, api: &Api, name: &Name) -> Result<Option<Live>> {
        Ok((self.read)(api, std::slice::from_ref(name))?.remove(name))
    }
}

/// The current state of an entry in the account.
#[derive(Clone, Debug, Default)]
pub struct Live {
    /// The keys that the service returns, including those that have their default.
    pub value: Object,
    /// The service's reply.
    pub reply: Value,
    /// The entry's version, which changes with every deployment.
    pub version: Value,
    /// The keys that are known to be set, although the service does not return their values.
    pub hidden: Vec<&'static str>,
    /// Why the entry must be applied again even if it matches the file.
    pub problem: Option<String>,
    /// Why the entry is not in force as it is declared. If that remains so after the migrations, the push fails.
    pub failures: Vec<String>,
    /// The warnings about the entry's records. A push shows those that remain after the migrations.
    pub warnings: Vec<String>,
    /// Why removing the entry would lose data.
    pub in_use: Option<String>,
}

impl Live {
    /// Takes the entry's `keys` from a reply.
    fn of(reply: &Value, keys: &[String]) -> Live {
        let value = keys.iter().filter_map(|key| Some((key.clone(), reply.get(key)?.clone()))).collect();
        Live { value, reply: reply.clone(), ..Live::default() }
    }

    /// Hashes the entry without its environment variables, whose values could be guessed from a hash. A change to them
    /// still changes the version, which is hashed.
    pub fn digest(&self) -> String {
        let value: BTreeMap<_, _> = self.value.iter().filter(|(key, _)| *key != "env").collect();
        digest(json!([value, self.version]).to_string())
    }
}

/// An entry of the project file, with the state that a push collects while it plans and applies the entry.
#[derive(Clone)]
pub struct Entry {
    pub kind: &'static Kind,
    pub name: Name,
    /// The path as the file spells it.
    pub path: Vec<String>,
    pub value: Object,
    /// Code or an archive that is uploaded in pieces.
    pub upload: Option<Vec<u8>>,
    /// The entry in the form in which the account would return it, as found by the rehearsal (a trial push in memory).
    pub canonical: Object,
    pub live: Option<Live>,
    /// What the last push recorded about this entry. It is empty if the entry has never been pushed.
    pub note: Note,
    /// The parts of the entry that are in the account but not in the file, and that `--prune` would remove.
    pub kept: Vec<String>,
    /// The domains that this push removes from apps, each with the name of its app.
    pub released: BTreeMap<String, String>,
    pub warnings: Vec<String>,
    /// The unique indexes that the service refused at once, which are therefore not among the failures of `live`.
    pub failures: Vec<String>,
    /// The address at which the entry is served.
    pub url: String,
    /// Whether this is a trial of the entry's code, or a value that it has only between two releases.
    pub is_temporary: bool,
    /// The stored version of an app or a function to switch to, instead of deploying code.
    pub version: Option<u64>,
}

impl Entry {
    pub fn new(kind: &'static Kind, name: Name, value: Object) -> Entry {
        Entry {
            kind,
            path: kind.path_of(&name),
            name,
            value,
            upload: None,
            canonical: Object::new(),
            live: None,
            note: Note::default(),
            kept: vec![],
            released: BTreeMap::new(),
            warnings: vec![],
            failures: vec![],
            url: String::new(),
            is_temporary: false,
            version: None,
        }
    }

    pub fn is_installation(&self) -> bool {
        self.kind.id == services::SERVICES.id
    }

    pub fn get(&self, key: &str) -> &Value {
        self.value.get(key).unwrap_or(&Value::Null)
    }

    /// Returns the value that `key` currently has in the account.
    pub fn old(&self, key: &str) -> &Value {
        self.live.as_ref().and_then(|live| live.value.get(key)).unwrap_or(&Value::Null)
    }

    /// Warns that a pull omits the keys that the service does not return, unless a push has recorded them.
    fn warn_of_unreadable(&mut self) {
        if !self.note.is_applied {
            self.warnings
                .push(format!("these keys cannot be read; add any that you use: {}", self.kind.unreadable.join(", ")));
        }
    }

    /// Returns the entry with its name in `field`.
    pub fn request(&self, field: &str) -> Value {
        let mut request = Value::from(self.value.clone());
        request[field] = self.name[0].as_str().into();
        request
    }

    /// Works like [`Entry::request`], but also sends the defaults of omitted fields. It is for endpoints that would
    /// otherwise keep the old values of those fields.
    fn complete_request(&self, field: &str) -> Value {
        let mut request = self.request(field);
        self.canonical.iter().for_each(|(key, value)| request[key] = value.clone());
        request
    }
}

/// The connection and the options of a push.
#[derive(Clone, Copy)]
pub struct Context<'a> {
    pub api: &'a Api,
    pub account: &'a str,
    pub folder: &'a Path,
    pub prune: bool,
    /// The addresses at which browsers reach the nodes.
    pub urls: &'a [String],
    /// The scopes of the token that pushes.
    pub scopes: &'a [String],
    /// If the project is a package, this has the file to deploy for each script, and no other code may be read.
    pub code: Option<&'a BTreeMap<PathBuf, PathBuf>>,
    /// The package's interface.
    pub interface: Option<&'a Value>,
}

impl Context<'_> {
    pub fn read_code(&self, path: &Path) -> Result<Prepared> {
        match self.code.map(|code| code.get(path)) {
            None => Deploy::of_file(path.into()).prepare(),
            Some(Some(checked)) => Deploy::of_file(checked.clone()).prepare_unbundled(),
            Some(None) => mistake(format!("{} is not among the package's files", path.display())),
        }
    }
}

/// Returns the fields of an endpoint's request without `except`, followed by `more`. A new field of the endpoint
/// thereby becomes a key of the file.
fn fields_of(endpoint: &str, except: &[&str], more: &[&str]) -> Vec<String> {
    let fields = request_fields(endpoint).into_iter().map(|field| field.name);
    fields.filter(|name| !except.contains(&name.as_str())).chain(words(more)).collect()
}

fn request_fields(endpoint: &str) -> Vec<sdk::describe::Field> {
    static DESCRIBED: std::sync::LazyLock<Vec<sdk::describe::Described>> = std::sync::LazyLock::new(|| {
        let is_used = |service: &&sdk::Service| ALL.iter().any(|kind| kind.service() == service.name());
        sdk::describe::describe(&crate::linked::services().iter().filter(is_used).cloned().collect::<Vec<_>>())
    });
    let (service, name) = endpoint.split_once('.').unwrap_or_default();
    let mut endpoints = DESCRIBED.iter().filter(|one| one.name == service).flat_map(|one| &one.endpoints);
    endpoints.find(|one| one.name == name).map(|one| one.fields.clone()).unwrap_or_default()
}

fn words(words: &[&str]) -> Vec<String> {
    words.iter().map(|word| word.to_string()).collect()
}

/// Converts plain strings into [`Name`]s that have a single part.
fn simple(names: Vec<String>) -> Vec<Name> {
    names.into_iter().map(|name| vec![name]).collect()
}

/// Reads entries one at a time.
fn each(names: &[Name], read: impl Fn(&Name) -> Result<Option<Live>>) -> Result<Lives> {
    names.iter().filter_map(|name| read(name).map(|live| Some((name.clone(), live?))).transpose()).collect()
}

/// Picks the named entries from a list whose items have their name in `field`.
fn among(names: &[Name], list: &[Value], field: &str, live: impl Fn(&Value) -> Live) -> Lives {
    let named = list.iter().map(|item| (vec![crate::function::text(item, field)], item));
    let wanted: std::collections::BTreeSet<&Name> = names.iter().collect();
    named.filter(|(name, _)| wanted.contains(name)).map(|(name, item)| (name, live(item))).collect()
}

/// Converts a string of digits to a number. Replies have 64-bit integers as strings, but the project file has numbers.
fn number(value: &Value) -> Value {
    value.as_str().and_then(|text| text.parse::<i64>().ok()).map_or_else(|| value.clone(), Value::from)
}

pub fn mistake<T>(why: impl Into<String>) -> Result<T> {
    Err(crate::failure::Failure::Usage(why.into()))
}
