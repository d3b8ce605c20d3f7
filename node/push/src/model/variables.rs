//! `${apps.NAME.url}`, the only variable of a project file. An app's address differs from one cluster to the next, and
//! mails and sign-in providers must name it.

use super::live::Deployment;
use super::project::Definition;
use super::snapshot::Snapshot;
use super::spec::Spec;
use crate::document::{Object, to_json};
use crate::error::{Result, invalid};
use serde_json::Value;

const START: &str = "${apps.";

fn variable(app: &str) -> String {
    format!("{START}{app}.url}}")
}

fn each_text(value: &mut Value, edit: &mut dyn FnMut(&mut String)) {
    match value {
        Value::String(text) => edit(text),
        Value::Array(items) => items.iter_mut().for_each(|item| each_text(item, edit)),
        Value::Object(fields) => fields.values_mut().for_each(|field| each_text(field, edit)),
        _ => {}
    }
}

/// Returns those of the project's `apps` whose address an entry uses.
pub fn used_by<'a>(spec: &Spec, apps: &[&'a String]) -> Vec<&'a String> {
    let written = to_json(spec);
    apps.iter().copied().filter(|app| written.contains(&variable(app))).collect()
}

/// An entry with values in place of its variables.
pub struct Expanded {
    pub spec: Spec,
    /// Whether it has a made-up address for an app that does not exist yet.
    pub is_provisional: bool,
}

/// Replaces the variables of an entry. `apps` are the names of the project's apps.
pub fn expand(definition: &Definition, apps: &[&String], account: &Snapshot) -> Result<Expanded> {
    let mut keys = definition.spec.to_object();
    let mut is_provisional = false;
    for app in used_by(&definition.spec, apps) {
        let found = account.addresses.get(app)?;
        is_provisional |= found.is_none();
        let url = found.clone().unwrap_or_else(|| format!("https://{app}.invalid"));
        for value in keys.values_mut() {
            each_text(value, &mut |text| *text = text.replace(&variable(app), &url));
        }
    }
    if let Some((key, _)) = keys.iter().find(|(_, value)| value.to_string().contains(START)) {
        let why = "the only variable is ${apps.NAME.url}, for an app of this file and with its name in lower case";
        return invalid(format!("{key}: {why}"));
    }
    Ok(Expanded { spec: Spec::new(definition.kind, keys), is_provisional })
}

/// Replaces the addresses of these apps by their variables.
pub fn restore(entry: &mut Object, apps: &[Deployment]) {
    for app in apps {
        let (url, variable) = (app.address().to_string(), variable(&app.name));
        let mut edit = |text: &mut String| {
            // Do not replace the address where it is only a prefix of a longer address.
            let is_whole = |rest: &str| !rest.starts_with(|next: char| next.is_alphanumeric() || "-.:_".contains(next));
            let mut parts = text.split(&url);
            let first = parts.next().unwrap_or_default().to_string();
            *text = parts.fold(first, |all, rest| all + if is_whole(rest) { &variable } else { &url } + rest);
        };
        entry.values_mut().for_each(|value| each_text(value, &mut edit));
    }
}
