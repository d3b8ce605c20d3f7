//! `[functions.NAME]`, and the helpers for every kind of entry that deploys code. Such an entry has a source file,
//! environment variables and scopes.

use super::{BASE, Context, Entry, Files, Kind, Live, TRIAL_PREFIX, each, fields_of, mistake, simple};
use crate::function::deploy::{Prepared, STATUS_READ_EVERY};
use crate::function::{text, trigger};
use crate::project::api::{Api, detail, strings};
use crate::project::diff::is_zero;
use crate::project::migrations;
use crate::project::{Object, Result};
use serde_json::{Value, json};
use service_package::{MAIN_FUNCTION, MAIN_INTERFACE_COMMENT};
use service_support_guest::engine::Language;
use service_support_guest::settings::language;

/// The fields of `function.Deploy` that the key `file` replaces, or that have no effect.
const NOT_KEYS: [&str; 9] =
    ["name", "source", "upload", "runtime", "repo", "branch", "subfolder", "region", "env_vars"];

pub static FUNCTIONS: Kind = Kind {
    id: "function",
    path: &["functions", "*"],
    endpoints: &["function.Deploy", "function.Update", "function.Upload", "function.Delete"],
    keys: || fields_of("function.Deploy", &NOT_KEYS, &["file", "env"]),
    normal: str::to_ascii_lowercase,
    private: &["env"],
    defaults: || json!({ "timeout": 30, "memory": 128 }),
    has_code: true,
    list: |api| {
        let names = api.names("function.List", json!({}), "functions")?;
        Ok(simple(
            names
                .into_iter()
                .filter(|name| !migrations::is_function(name) && !name.starts_with(TRIAL_PREFIX))
                .collect(),
        ))
    },
    read: |api, names| each(names, |name| read(api, &name[0])),
    prepare,
    apply,
    remove: Some(|api, entry| api.call("function.Delete", json!({ "name": entry.name[0] })).map(drop)),
    pull: |api, entry, files| {
        entry.value.retain(|key, value| key != "entrypoint" || *value != entry.name[0]);
        pull_code(api, entry, files)
    },
    ..BASE
};

fn read(api: &Api, name: &str) -> Result<Option<Live>> {
    let Some(reply) = api.find("function.Describe", json!({ "name": name }))? else { return Ok(None) };
    let function = &reply["function"];
    let mut live = live(function, &function["env_vars"], &(FUNCTIONS.keys)());
    add_code(&mut live, &function["runtime"], &function["source"]);
    Ok(Some(live))
}

/// Converts a service's description of deployed code into the current state of its project entry.
pub fn live(reply: &Value, env: &Value, keys: &[String]) -> Live {
    let mut live = Live { version: json!([reply["created"], reply["version"]]), ..Live::of(reply, keys) };
    // Older nodes do not return these keys, and the digests in the notes of earlier pushes do not cover them.
    live.value.retain(|key, value| !(trigger::SETTINGS.contains(&key.as_str()) && is_zero(value)));
    live.value.insert("env".into(), env.clone());
    live.problem = (reply["status"] == "DeploymentError").then(|| "its last deployment failed".into());
    if is_deploying(&live) {
        live.problem = Some("another deployment is in progress".into());
    }
    live
}

fn is_deploying(live: &Live) -> bool {
    live.reply["status"] == "Deploying" || live.reply["status"] == "Updating"
}

/// Waits for the end of a deployment that is in progress, such as that of a killed push.
pub fn until_deployed(api: &Api, entry: &mut Entry) -> Result<()> {
    while entry.live.as_ref().is_some_and(is_deploying) {
        // tidy: sleep because no endpoint waits for a deployment.
        std::thread::sleep(STATUS_READ_EVERY);
        entry.live = entry.kind.read_one(api, &entry.name)?;
    }
    Ok(())
}

pub fn add_code(live: &mut Live, runtime: &Value, source: &Value) {
    let runtime = match runtime.as_str().and_then(language) {
        Some(Language::JavaScript) => "js",
        Some(Language::TypeScript) => "ts",
        _ => "wasm",
    };
    live.value.extend([("runtime".into(), runtime.into()), ("source".into(), source.clone())]);
}

/// Reads a function's code. A package's `main` also gets its interface, so that each version runs under its own.
fn prepare(entry: &mut Entry, context: &Context) -> Result<()> {
    read_code(entry, context)?;
    let is_main_script = entry.name[0] == MAIN_FUNCTION && *entry.get("runtime") != "wasm";
    let Some(interface) = context.interface.filter(|_| is_main_script) else { return Ok(()) };
    if let Some(Value::String(source)) = entry.value.get_mut("source") {
        *source = with_interface(source, interface);
    } else if let Some(script) = entry.upload.as_deref().and_then(|code| std::str::from_utf8(code).ok()) {
        entry.upload = Some(with_interface(script, interface).into_bytes());
    }
    Ok(())
}

/// Ends a script with a comment that holds the interface. A pulled script already has one, which is replaced.
fn with_interface(script: &str, interface: &Value) -> String {
    let mut interface = interface.clone();
    interface.sort_all_objects();
    // These two characters would end the comment.
    let json = interface.to_string().replace('\u{2028}', "\\u2028").replace('\u{2029}', "\\u2029");
    let comment = format!("{MAIN_INTERFACE_COMMENT}{json}");
    let mut lines: Vec<&str> = script.trim_end().split('\n').collect();
    lines.retain(|line| !line.starts_with(MAIN_INTERFACE_COMMENT));
    // A source map must stay in the last line.
    let has_map = lines.last().is_some_and(|line| line.starts_with("//# sourceMappingURL="));
    lines.insert(lines.len() - usize::from(has_map), &comment);
    lines.join("\n") + "\n"
}

/// Replaces the key `file` by the code and its runtime.
pub fn read_code(entry: &mut Entry, context: &Context) -> Result<()> {
    let Some(Value::String(file)) = entry.value.shift_remove("file") else {
        return mistake("file: give the path of the code, relative to commons.toml");
    };
    let prepared = context.read_code(&context.folder.join(file));
    let Prepared { mut request, upload } = prepared.or_else(|why| mistake(format!("file: {}", detail(&why))))?;
    entry.value.extend(["runtime", "source"].iter().filter_map(|key| request.shift_remove_entry(*key)));
    entry.upload = upload;
    Ok(())
}

/// Works like [`read_code`], but refuses code that would have to be uploaded in pieces. `what` names the kind of entry
/// in the error, such as "an actor".
pub fn read_script(entry: &mut Entry, context: &Context, what: &str) -> Result<()> {
    read_code(entry, context)?;
    if entry.upload.is_some() { mistake(format!("file: {what} must be a script of at most 2 MiB")) } else { Ok(()) }
}

/// Returns the request that deploys the entry as the file describes it, whether or not it is already deployed.
pub fn deployment(entry: &Entry, name_field: &str) -> Value {
    let mut request = entry.complete_request(name_field);
    let mut env = entry.get("env").as_object().cloned().unwrap_or_default();
    for name in entry.old("env").as_object().into_iter().flat_map(Object::keys) {
        env.entry(name).or_insert("".into());
    }
    request["env_vars"] = env.into();
    changed_settings(entry).for_each(|(key, value)| request[key] = value);
    // Ask for `none` explicitly, because code that is deployed without scopes gets those of the token that pushes it.
    if request["scopes"].is_null() || (request["scopes"].is_array() && strings(&request["scopes"]).is_empty()) {
        request["scopes"] = json!(["none"]);
    }
    if let Some(request) = request.as_object_mut() {
        request.retain(|key, _| key != "env" && !(key == "source" && entry.upload.is_some()));
    }
    request
}

/// Returns the settings of the trigger that differ from the account's. One that the entry lacks gets its default.
fn changed_settings(entry: &Entry) -> impl Iterator<Item = (&'static str, Value)> {
    let changed = trigger::SETTINGS.into_iter().filter(|key| entry.get(key) != entry.old(key));
    changed.map(|key| match entry.get(key) {
        Value::Null if key == "group" => (key, "".into()),
        Value::Null => (key, 0.into()),
        value => (key, value.clone()),
    })
}

/// Switches to a stored version. Triggers are not part of a version, so they are set separately.
fn switch(api: &Api, entry: &Entry, version: u64) -> Result<()> {
    let name = &entry.name[0];
    // Private code must not be public for a moment.
    if *entry.get("private") == true && *entry.old("private") != true {
        update(api, entry, json!({ "name": name, "private": true }))?;
    }
    api.call("function.Rollback", json!({ "name": name, "version": version }))?;
    let triggers = ["private", "schedule", "topic"].into_iter().filter(|key| entry.get(key) != entry.old(key));
    let mut request: Value = triggers.map(|key| (key, entry.get(key).clone())).chain(changed_settings(entry)).collect();
    if request != json!({}) {
        request["name"] = name.as_str().into();
        update(api, entry, request)?;
    }
    Ok(())
}

fn update(api: &Api, entry: &Entry, request: Value) -> Result<()> {
    api.call("function.Update", request)?;
    until_deployed(api, &mut Entry { live: read(api, &entry.name[0])?, ..entry.clone() })
}

fn apply(api: &Api, entry: &mut Entry) -> Result<()> {
    until_deployed(api, entry)?;
    if let Some(version) = entry.version {
        return switch(api, entry, version);
    }
    let request = deployment(entry, "name").as_object().cloned().unwrap_or_default();
    let deploying = Prepared { request, upload: entry.upload.clone() }
        .deploy(async |endpoint, request| api.send("function", endpoint, request).await);
    entry.url = text(&api.runtime.block_on(deploying)?, "url");
    Ok(())
}

/// Moves the code from the entry to a file.
pub fn pull_code(_: &Api, entry: &mut Entry, files: &mut Files) -> Result<()> {
    let [runtime, source] = ["runtime", "source"].map(|key| entry.value.shift_remove(key).unwrap_or_default());
    let file = format!("{}.{}", entry.path.join("/"), runtime.as_str().unwrap_or_default());
    entry.value.shift_insert(0, "file".into(), file.as_str().into());
    match source.as_str().filter(|source| !source.is_empty()) {
        Some(source) => drop(files.insert(file.into(), source.into())),
        None => entry.warnings.push(format!("its code cannot be downloaded. Put it in {file}")),
    }
    Ok(())
}
