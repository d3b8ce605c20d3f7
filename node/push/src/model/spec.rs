//! A *spec* has the settings of one entry, as a project file gives them or as an account has them.
//!
//! The types name the keys that a push reads or sets. Any other key of an endpoint passes through.

use super::database::Database;
use super::kind::Kind;
use crate::document::{Document, Field, Map, Object, documents, to_object};
use serde::Serialize;
use serde_json::Value;
use std::collections::BTreeSet;
use std::sync::LazyLock;

/// Environment variables by name.
pub type Env = Map<Field<String>>;
/// The rules of `space` or `image`, by prefix.
pub type FileRules = Map<FileRule>;

documents! {
    /// A function, a class of actors, a workflow or an app.
    pub struct Code {
        /// A plan replaces this path by `runtime` and `source`.
        file: String,
        entrypoint: String,
        scopes: Vec<String>,
        env: Env,
        runtime: String,
        source: String,
        timeout: u64,
        memory: u64,
        private: bool,
        end_users: bool,
        limit: Vec<String>,
        schedule: String,
        topic: String,
        group: String,
        max_attempts: u64,
        backoff_ms: u64,
        max_backoff_ms: u64,
        concurrency: u64,
        /// Whether a class of actors stays with the workers that run it. A plan removes this key.
        workers: bool,
        /// A plan adds this.
        release: String,
        /// This key and the following ones are an app's.
        folder: String,
        build: String,
        repo: String,
        branch: String,
        path: String,
        /// The scopes of the token that its pages get.
        publishable: Vec<String>,
        /// The addresses at which its pages reach the cluster, from `--url`.
        nodes: Vec<String>,
    }

    pub struct SearchIndex {
        language: String,
        read: String,
        fields: Vec<Object>,
    }

    pub struct FileRule {
        read: String,
        write: String,
        max_bytes: i64,
    }

    pub struct Group {
        webhook_url: String,
        concurrency: u64,
        secret: String,
    }

    pub struct SignIn {
        session_seconds: i64,
        max_session_seconds: i64,
        before_sign_up: String,
    }

    pub struct Provider {
        issuer: String,
        client_secret: String,
    }

    /// `[services.NAME]`. An account has only its `grants` and its `interface`.
    pub struct Installation {
        source: String,
        commit: String,
        grants: Vec<String>,
        env: Map<String>,
        /// Sets `workers` for each of the package's classes of actors.
        workers: bool,
        interface: Interface,
    }

    pub struct Interface {
        summary: String,
        endpoints: Map<Endpoint>,
        workers: bool,
        timeout: u64,
    }

    /// `[endpoints.NAME]`, with the user's JSON Schemas.
    pub struct Endpoint {
        request: Value,
        response: Value,
        end_users: bool,
        visitors: bool,
        limit: Vec<String>,
    }

    pub struct Domains {
        domains: Vec<String>,
    }

    pub struct Schedule {
        name: String,
        method: String,
        headers: Map<String>,
        body: String,
    }
}

#[derive(Clone, Debug, Default, PartialEq, Serialize)]
#[serde(untagged)]
pub enum Spec {
    /// The entry does not exist, or its settings are not known yet.
    #[default]
    None,
    Database(Box<Database>),
    Search(Box<SearchIndex>),
    FileRules(Box<FileRules>),
    Group(Box<Group>),
    SignIn(Box<SignIn>),
    Provider(Box<Provider>),
    Installation(Box<Installation>),
    Api(Box<Interface>),
    Code(Box<Code>),
    Domains(Box<Domains>),
    Schedule(Box<Schedule>),
    /// A mail's template or the lists of `spam`, which a push only compares and passes on.
    Settings(Object),
}

macro_rules! variants {
    ($($name:ident: $variant:ident($type:ty),)*) => {$(
        impl Spec {
            /// Returns the settings of this type. They are empty if the spec has another type.
            pub fn $name(&self) -> &$type {
                static EMPTY: LazyLock<$type> = LazyLock::new(<$type>::default);
                if let Spec::$variant(settings) = self { settings } else { &EMPTY }
            }
        }

        impl From<$type> for Spec {
            fn from(settings: $type) -> Spec {
                Spec::$variant(settings.into())
            }
        }
    )*};
}

variants! {
    database: Database(Database),
    search: Search(SearchIndex),
    file_rules: FileRules(FileRules),
    group: Group(Group),
    sign_in: SignIn(SignIn),
    provider: Provider(Provider),
    installation: Installation(Installation),
    api: Api(Interface),
    code: Code(Code),
    domains: Domains(Domains),
    schedule: Schedule(Schedule),
}

impl Spec {
    pub(crate) fn new(kind: Kind, keys: Object) -> Spec {
        match kind {
            Kind::Database => Database::parse(keys.into()).into(),
            Kind::Search => SearchIndex::parse(keys.into()).into(),
            Kind::Files | Kind::Images => {
                FileRules::from_iter(keys.into_iter().map(|(prefix, rule)| (prefix, FileRule::parse(rule)))).into()
            }
            Kind::Group => Group::parse(keys.into()).into(),
            Kind::SignIn => SignIn::parse(keys.into()).into(),
            Kind::Provider => Provider::parse(keys.into()).into(),
            Kind::Installation => Installation::parse(keys.into()).into(),
            Kind::Api => Interface::parse(keys.into()).into(),
            Kind::Function | Kind::Actor | Kind::Workflow | Kind::App => {
                Code::parse(keys.into()).with_listed_limit().into()
            }
            Kind::Domains => Domains::parse(keys.into()).into(),
            Kind::Schedule => Schedule::parse(keys.into()).into(),
            Kind::Mail | Kind::Spam => Spec::Settings(keys),
        }
    }

    /// Returns all keys, for the work that is the same for every kind: diffs, digests, variables and secrets.
    pub(crate) fn to_object(&self) -> Object {
        to_object(self)
    }

    /// Returns the spec without the keys that the service does not return.
    pub(crate) fn readable(&self, kind: Kind) -> Spec {
        let mut keys = self.to_object();
        keys.retain(|key, _| !kind.unreadable().contains(&key.as_str()));
        Spec::new(kind, keys)
    }
}

impl Code {
    /// A project file may give a single limit without a list.
    fn with_listed_limit(mut self) -> Code {
        if let Some(only) = self.limit.mistyped().and_then(Value::as_str).map(String::from) {
            self.limit.set(vec![only]);
        }
        self
    }

    /// Returns whether the code may call a service or read a secret.
    pub(crate) fn has_privileges(&self) -> bool {
        self.scopes.iter().any(|scope| scope != "none")
            || self.env.values().any(|value| value.starts_with(guest::settings::SECRET_PREFIX))
    }

    /// Returns whether work starts by itself. Such a function has a public URL only if it asks for one.
    pub(crate) fn has_trigger(&self) -> bool {
        !self.topic.is_empty() || !self.schedule.trim().is_empty()
    }
}

impl SignIn {
    /// The options for which `false` overrides the default.
    pub(crate) const OVERRIDES: [&str; 2] = ["refuse_common_passwords", "growing_waits"];
}

impl FileRule {
    /// Returns the rule in the form in which it is compared.
    pub(crate) fn normalised(&self) -> FileRule {
        let max_bytes = as_number(&self.max_bytes);
        let mut rule =
            FileRule { read: self.read.clone(), write: self.write.clone(), max_bytes, ..FileRule::default() };
        rule.read.omit_zero();
        rule.write.omit_zero();
        rule.max_bytes.omit_zero();
        rule
    }
}

impl Installation {
    pub(crate) fn may_call(&self, other: &str) -> bool {
        self.grants.iter().any(|grant| grant.starts_with(&format!("{other}:")))
    }
}

impl Schedule {
    pub(crate) fn has_content(&self) -> bool {
        self.method.is_given() || self.headers.is_given() || self.body.is_given()
    }
}

/// Converts a string of digits to a number. Replies have 64-bit integers as strings, but the project file has numbers.
pub(crate) fn as_number(field: &Field<i64>) -> Field<i64> {
    field.mistyped().and_then(|text| text.as_str()?.parse::<i64>().ok()).map_or_else(|| field.clone(), Field::from)
}

/// Returns grants or names in the form in which they are compared.
pub(crate) fn as_set<'a>(texts: impl IntoIterator<Item = &'a String>) -> Vec<String> {
    BTreeSet::from_iter(texts).into_iter().cloned().collect()
}
