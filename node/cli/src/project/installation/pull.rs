//! Turns what a pull has read inside an installation back into a package and its installer's entry.

use super::is_main;
use crate::project::api::strings;
use crate::project::diff::without_defaults;
use crate::project::kinds::Entry;
use crate::project::kinds::services::COPY_PREFIX;
use crate::project::{Object, render};
use serde_json::{Value, json};
use service_package::MAIN_EXPORTS_VARIABLE;
use service_support_guest::settings::SECRET_PREFIX;

/// Gives `entry` the keys of `[services.NAME]`, and takes `main` and the shared variables out of the `inner` entries.
/// Returns the start of the package's file. `declared` is from the entry's note.
pub fn split(entry: &mut Entry, declared: &Object, inner: &mut Vec<Entry>) -> String {
    let mut main = inner.iter().position(is_main).map(|at| inner.remove(at).value).unwrap_or_default();
    let mut env = main.get("env").and_then(Value::as_object).cloned().unwrap_or_default();
    env.shift_remove(MAIN_EXPORTS_VARIABLE);
    for own in inner.iter_mut().filter_map(|code| code.value.get_mut("env")?.as_object_mut()) {
        own.retain(|name, value| env.get(name) != Some(&*value));
    }
    let mut installers = Object::new();
    for name in declared.get("variables").map(strings).unwrap_or_default() {
        let value = env.insert(name.clone(), "".into()).unwrap_or_default();
        let value =
            value.as_str().unwrap_or_default().replacen(&format!("{SECRET_PREFIX}{COPY_PREFIX}"), SECRET_PREFIX, 1);
        installers.insert(name, value.into());
    }
    let (interface, grants) = (entry.old("interface").clone(), entry.old("grants").clone());
    entry.value = declared.clone();
    entry.value.retain(|key, _| key == "source" || key == "commit");
    entry.value.extend([("grants".into(), grants.clone()), ("env".into(), installers.into())]);
    entry.warnings.push("its copy has no migrations or tests. `commons add --force` brings back the original".into());

    let mut service = json!({ "summary": interface["summary"], "main": main.get("file"), "needs": grants, "env": env });
    for limit in ["timeout", "memory"] {
        service[limit] = main.shift_remove(limit).unwrap_or_default();
    }
    let mut text = String::new();
    let mut write = |path: &[String], table: &Value| {
        let mut table = without_defaults(table.as_object().cloned().unwrap_or_default(), &Value::Null);
        table
            .values_mut()
            .filter(|it| !render::fits(it))
            .for_each(|it| *it = wire::exact::print(it.to_string()).into());
        render::section(&mut text, path, &table, &|_| false);
    };
    write(&["service".into()], &service);
    for (name, endpoint) in interface["endpoints"].as_object().into_iter().flatten() {
        write(&["endpoints".into(), name.clone()], endpoint);
    }
    text
}
