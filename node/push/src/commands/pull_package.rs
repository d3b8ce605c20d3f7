//! Turns what a pull has read inside an installation back into a package and its installer's entry.

use crate::document::{Document, Field, Map, to_value};
use crate::model::file::ServiceOptions;
use crate::model::notes::Declared;
use crate::model::package::COPY_PREFIX;
use crate::model::spec::{Installation, Spec};
use crate::model::step::Entry;
use crate::model::{diff, render};
use service_package::MAIN_EXPORTS_VARIABLE;
use service_support_guest::settings::SECRET_PREFIX;

/// Gives `entry` the keys of `[services.NAME]`, and takes `main` and the shared variables out of the `inner` entries.
/// Returns the start of the package's file. `declared` is from the entry's note.
pub(super) fn split(entry: &mut Entry, declared: &Declared, inner: &mut Vec<Entry>) -> String {
    let main = inner.iter().position(Entry::is_main).map(|at| inner.remove(at).spec.code().clone()).unwrap_or_default();
    let mut env = main.env.cloned();
    env.shift_remove(MAIN_EXPORTS_VARIABLE);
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
        installers.insert(name.clone(), value.replacen(&format!("{SECRET_PREFIX}{COPY_PREFIX}"), SECRET_PREFIX, 1));
    }
    let Installation { interface, grants, .. } = entry.old().installation().clone();
    let origin = Declared { variables: Field::default(), secrets: Field::default(), ..declared.clone() };
    entry.spec =
        Installation { grants: grants.clone(), env: installers.into(), ..Installation::parse(to_value(&origin)) }
            .into();
    entry.warnings.push("its copy has no migrations or tests. `commons add --force` brings back the original".into());

    let service = ServiceOptions {
        summary: interface.summary.clone(),
        main: main.file,
        needs: grants,
        env: env.into(),
        timeout: main.timeout,
        memory: main.memory,
        ..ServiceOptions::default()
    };
    let mut text = String::new();
    add_section(&mut text, &["service".into()], &service);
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
