//! `${apps.NAME.url}`, the only variable of a project file. An app's address differs from one cluster to the next, and
//! mails and sign-in providers must name it.

use super::api::Api;
use super::kinds::Entry;
use super::{Object, Result};
use crate::failure::Failure;
use crate::function::text;
use serde_json::{Value, json};

const START: &str = "${apps.";

fn variable(app: &str) -> String {
    format!("{START}{app}.url}}")
}

fn url(app: &Value) -> String {
    text(app, "url").trim_end_matches('/').into()
}

fn each_text(value: &mut Value, edit: &mut dyn FnMut(&mut String)) {
    match value {
        Value::String(text) => edit(text),
        Value::Array(items) => items.iter_mut().for_each(|item| each_text(item, edit)),
        Value::Object(fields) => fields.values_mut().for_each(|field| each_text(field, edit)),
        _ => {}
    }
}

/// Replaces the variables of an entry. `apps` are the names of the project's apps. Returns `false` if an app does not
/// exist yet, in which case a placeholder address is used for it.
pub fn expand(api: &Api, entry: &mut Entry, apps: &[&String]) -> Result<bool> {
    let mut is_final = true;
    for (key, value) in &mut entry.value {
        let written = value.to_string();
        for app in apps.iter().filter(|app| written.contains(&variable(app))) {
            let found = api.find("app.Status", json!({ "name": app }))?.map(|reply| url(&reply["service"]));
            is_final &= found.is_some();
            let url = found.unwrap_or_else(|| format!("https://{app}.invalid"));
            each_text(value, &mut |text| *text = text.replace(&variable(app), &url));
        }
        if value.to_string().contains(START) {
            let why = "the only variable is ${apps.NAME.url}, for an app of this file and with its name in lower case";
            return Err(Failure::Usage(format!("{key}: {why}")));
        }
    }
    Ok(is_final)
}

/// Replaces the addresses of these apps by their variables.
pub fn restore(entry: &mut Object, apps: &[Value]) {
    for app in apps {
        let (url, variable) = (url(app), variable(&text(app, "name")));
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
