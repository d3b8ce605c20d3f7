//! A *package* is a project with `[service]`, which other projects install. An *installation* is a package under a name
//! in an account, its *host*. It is planned and pushed through `NAME.SERVICE`, as a part of the host's release.

use super::archive::Files;
use super::file::File;
use super::migration;
use super::spec::{Code, Endpoint, Env, Installation, Interface, as_set};
use crate::document::{Document, Field, Map, to_value};
use crate::error::{Problem, Result, invalid, refused};
use guest::settings::SECRET_PREFIX;
use service_package::{HOST_SECRET_PREFIX, MAIN_ENTRYPOINT, MAIN_EXPORTS_VARIABLE, MAIN_FUNCTION};

/// The project's name in an installation's notes. It is fixed, so that a renamed package runs no migration again.
pub const PROJECT: &str = "package";
/// Stands for every installation in a list of names.
pub const ANY_INSTALLATION: &str = "*";
/// The top-level keys that a package's file may have.
pub(crate) const PACKAGE_KEYS: [&str; 12] = [
    "name",
    "edition",
    "test",
    "service",
    "endpoints",
    "databases",
    "search",
    "files",
    "topics",
    "functions",
    "actors",
    "workflows",
];

/// A file that declares endpoints: a package, or a project with `[api]`.
#[derive(Clone)]
pub struct Package {
    pub file: File,
    /// The endpoints by name, with complete schemas. Triggers are not among them.
    pub endpoints: Map<Endpoint>,
}

impl Package {
    pub fn needs(&self) -> &[String] {
        &self.file.root.service.needs
    }

    /// Returns the needs that `grants` do not meet.
    pub fn ungranted(&self, grants: &[String]) -> Vec<&str> {
        self.needs().iter().filter(|need| !grants.contains(need)).map(String::as_str).collect()
    }

    /// Returns the paths of all code that an installation deploys.
    pub fn scripts(&self, files: &Files) -> Vec<String> {
        let root = &self.file.root;
        let named = root.scripts().map(|code| &code.file).chain([&root.service.main]).filter_map(Field::typed);
        let migrations = files.keys().filter(|path| migration::is_file(path)).filter_map(|path| path.to_str());
        named.cloned().chain(migrations.map(String::from)).collect()
    }

    /// Returns the interface in the form in which an account has it.
    pub(crate) fn interface(&self) -> Result<Interface> {
        let (_, service) = self.file.service();
        let summary = service.summary.cloned().into();
        let written = Interface {
            summary,
            workers: service.workers.clone(),
            timeout: if *service.workers { service.timeout.clone() } else { Field::default() },
            endpoints: self.endpoints.clone().into(),
            ..Interface::default()
        };
        match serde_json::from_value::<service_package::Interface>(to_value(&written)) {
            Ok(complete) => Ok(Interface::parse(to_value(&complete))),
            Err(why) => invalid(format!("endpoints: {why}")),
        }
    }

    /// Refuses an installer's entry with which the package cannot be installed.
    pub(crate) fn check_settings(&self, settings: &Installation) -> Result<()> {
        if settings.env.mistyped().is_some() {
            return invalid("env: must be a table of texts, such as { MODE = \"test\" }");
        } else if settings.grants.mistyped().is_some() {
            return invalid("grants: must be a list, such as [\"event:Publish\"]");
        }
        let needs = Vec::from_iter(self.ungranted(&settings.grants).into_iter().map(String::from));
        if needs.is_empty() { Ok(()) } else { refused(Problem::Ungranted(needs)) }
    }

    pub(crate) fn declares_variable(&self, name: &str) -> bool {
        self.file.root.service.env.contains_key(name)
            || self.file.root.scripts().any(|code| code.env.contains_key(name))
    }

    /// Returns the environment of code whose entry has the variables `own`. Only those of the installer, which take
    /// precedence, can name the host's secrets. An empty value leaves a variable unset.
    pub(crate) fn env(&self, own: &Env, settings: &Installation) -> Env {
        let mut env = self.file.root.service.env.cloned();
        env.extend(own.clone());
        for (name, value) in settings.env.iter() {
            let copy = value.strip_prefix(SECRET_PREFIX).map(|key| format!("{SECRET_PREFIX}{HOST_SECRET_PREFIX}{key}"));
            env.insert(name.clone(), copy.unwrap_or_else(|| value.clone()).into());
        }
        env.retain(|_, value| !value.typed().is_some_and(String::is_empty));
        env
    }

    /// Returns the package as an ordinary project, in which `main` is a function unless workers serve the endpoints.
    pub(crate) fn as_project(&self) -> File {
        let mut file = self.file.clone();
        file.root.add_triggers_to_tables();
        for (_, function, code) in self.file.root.trigger_functions(&self.main()) {
            file.root.functions.edit().insert(function, code);
        }
        file.root.service.unset();
        file.root.endpoints.unset();
        file.root.name.set(PROJECT.into());
        if !*self.file.root.service.workers {
            file.root.functions.edit().insert(MAIN_FUNCTION.into(), self.main());
        }
        file
    }

    /// Returns the entry of the function that serves the endpoints.
    pub(crate) fn main(&self) -> Code {
        let (_, service) = self.file.service();
        let exports = as_set(self.endpoints.keys()).join(",");
        let mut main = Code {
            file: service.main.clone(),
            entrypoint: MAIN_ENTRYPOINT.to_string().into(),
            scopes: vec!["*".to_string()].into(),
            env: Env::from([(MAIN_EXPORTS_VARIABLE.into(), exports.into())]).into(),
            timeout: service.timeout.clone(),
            memory: service.memory.clone(),
            ..Code::default()
        };
        // A file may have only triggers, and a variable cannot be empty.
        if self.endpoints.is_empty() {
            main.env.edit().clear();
        }
        // A package gets these from its installer.
        if !self.file.is_package() {
            main.scopes = service.scopes.clone();
            main.env.edit().extend(service.env.cloned());
            main.private.set(true);
        }
        main
    }
}

/// Returns the installer's variables that name a secret of the host, each with that secret's key.
pub(crate) fn host_secrets(settings: &Installation) -> impl Iterator<Item = (&String, &str)> {
    settings.env.iter().filter_map(|(name, value)| Some((name, value.strip_prefix(SECRET_PREFIX)?)))
}

/// Returns the warning for a scope of an unknown installation. Nodes accept such a scope, because the token that
/// installs two packages must already have the scopes with which one calls the other.
pub fn not_installed(name: &str) -> String {
    format!("no package is installed as {name}, so its scope allows nothing yet. Check the spelling")
}
