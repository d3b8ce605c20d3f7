//! Turns what a pull has read inside an installation back into a package and its installer's entry, and a
//! project's endpoints back into `[api]`.

use super::pull_triggers::Pulled;
use crate::document::{Document, Field, Map, to_value};
use crate::model::file::ServiceOptions;
use crate::model::kind::Kind;
use crate::model::notes::Declared;
use crate::model::spec::{Installation, Interface, Spec};
use crate::model::step::Entry;
use crate::model::trigger::function_name;
use crate::model::{diff, render};
use guest::settings::SECRET_PREFIX;
use service_package::{HOST_SECRET_PREFIX, MAIN_ENTRYPOINT, MAIN_EXPORTS_VARIABLE, project_of};

/// Gives `entry` the keys of `[services.NAME]`, and takes `main` and the shared variables out of the `inner` entries.
/// Returns the start of the package's file. `declared` is from the entry's note.
pub(super) fn split(entry: &mut Entry, declared: &Declared, inner: &mut Vec<Entry>) -> String {
    let main = inner.iter().position(Entry::is_main).map(|at| inner.remove(at).spec.code().clone()).unwrap_or_default();
    let mut env = main.env.cloned();
    env.shift_remove(MAIN_EXPORTS_VARIABLE);
    // A package with workers has no `main`, but all its other code has the installer's variables too.
    for (name, value) in inner.iter().flat_map(|other| other.spec.code().env.iter()) {
        if declared.variables.contains(name) {
            env.entry(name.clone()).or_insert_with(|| value.clone());
        }
    }
    let has_code = inner.iter().any(|other| matches!(other.spec, Spec::Code(_)));
    for other in inner {
        if let Spec::Code(code) = &mut other.spec
            && let Some(own) = code.env.typed_mut()
        {
            own.retain(|name, value| env.get(name) != Some(&*value));
        }
    }
    let mut installers = Map::new();
    for name in declared.variables.iter() {
        let value = env.insert(name.clone(), String::new().into()).unwrap_or_default();
        installers
            .insert(name.clone(), value.replacen(&format!("{SECRET_PREFIX}{HOST_SECRET_PREFIX}"), SECRET_PREFIX, 1));
    }
    let Installation { interface, grants, .. } = entry.old().installation().clone();
    let origin = Declared { variables: Field::default(), secrets: Field::default(), ..declared.clone() };
    entry.spec =
        Installation { grants: grants.clone(), env: installers.into(), ..Installation::parse(to_value(&origin)) }
            .into();
    entry.warnings.push("its copy has no migrations or tests. `commons add --force` brings back the original".into());
    if *interface.workers && !has_code {
        let why = "the account has no value, because the package deploys no code. Fill it in before you push";
        entry.warnings.extend(declared.variables.iter().map(|name| format!("env.{name}: {why}")));
    }

    let service = ServiceOptions {
        summary: interface.summary.clone(),
        main: main.file,
        needs: grants,
        workers: interface.workers.clone(),
        env: env.into(),
        timeout: if *interface.workers { interface.timeout.clone() } else { main.timeout },
        memory: main.memory,
        ..ServiceOptions::default()
    };
    sections("service", &service, &interface)
}

/// Takes the endpoints of projects and their functions out of `entries`. Returns the sections of those that were
/// deployed last, because a file has only one `[api]`.
pub(super) fn take_api(entries: &mut Vec<Entry>, triggers: &Pulled, warnings: &mut Vec<String>) -> String {
    let interfaces = Vec::from_iter(entries.extract_if(.., |entry| entry.kind == Kind::Api));
    let is_main =
        |entry: &mut Entry| *entry.spec.code().entrypoint == MAIN_ENTRYPOINT && project_of(&entry.name[0]).is_some();
    let mut functions = Vec::from_iter(entries.extract_if(.., is_main));
    functions.sort_by_key(|entry| entry.live.as_ref().map(|live| live.deployment.created.clone()));
    let mut text = String::new();
    for function in functions.iter().rev() {
        let name = project_of(&function.name[0]).unwrap_or_default();
        match interfaces.iter().find(|entry| entry.name[0] == name) {
            Some(entry) if text.is_empty() => {
                text = api_sections(name, function, entry.old().api()) + &trigger_sections(name, triggers)
            }
            Some(_) => warnings.push(format!("api.{name} is left out, because a file has only one [api]")),
            None => warnings.push(format!("api.{name} is left out, because its endpoints cannot be read")),
        }
    }
    text
}

fn api_sections(name: &str, function: &Entry, interface: &Interface) -> String {
    let mut main = function.spec.code().clone();
    main.env.edit().shift_remove(MAIN_EXPORTS_VARIABLE);
    let api = ServiceOptions {
        name: name.to_string().into(),
        summary: interface.summary.clone(),
        main: main.file,
        scopes: main.scopes,
        env: main.env,
        timeout: main.timeout,
        memory: main.memory,
        ..ServiceOptions::default()
    };
    sections("api", &api, interface)
}

/// Returns the sections of the triggers that belong to `api`, which is empty in a package.
pub(super) fn trigger_sections(api: &str, triggers: &Pulled) -> String {
    let mut text = String::new();
    for (_, (name, trigger)) in triggers.iter().filter(|(function, (name, _))| **function == function_name(api, name)) {
        add_section(&mut text, &["endpoints".into(), name.clone()], trigger);
    }
    text
}

fn sections(table: &str, service: &ServiceOptions, interface: &Interface) -> String {
    let mut text = String::new();
    add_section(&mut text, &[table.into()], service);
    for (name, endpoint) in interface.endpoints.iter() {
        add_section(&mut text, &["endpoints".into(), name.clone()], endpoint);
    }
    text
}

fn add_section(text: &mut String, path: &[String], table: &impl Document) {
    let mut table = diff::without_zeros(table);
    for value in table.values_mut().filter(|value| !render::fits(value)) {
        *value = wire::exact::print(value.to_string()).into();
    }
    render::section(text, path, &table, &|_| false);
}
