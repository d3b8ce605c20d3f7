//! `[services.NAME]`, an installed package. This kind sets the grants, the copies of secrets and the interface. The
//! package's own entries are the inner steps of its step.

use super::{BASE, Entry, Kind, Live, each, mistake, words};
use crate::project::api::{Api, strings};
use crate::project::notes::Note;
use crate::project::{Object, Result};
use serde_json::{Value, json};
use service_package::{ACTIVE, Grant, REMOVED};

/// The start of the keys under which an installation has copies of its host's secrets.
pub const COPY_PREFIX: &str = "commons-host/";

pub static SERVICES: Kind = Kind {
    id: "service",
    path: &["services", "*"],
    endpoints: &["package.Prepare", "package.Activate", "package.Remove"],
    keys: || words(&["source", "commit", "grants", "env"]),
    // This needs no scope `package` in an account without installations.
    list: |api| Ok(Note::all(api)?.into_iter().filter(|note| note.kind == "service").map(|note| note.name).collect()),
    read: |api, names| each(names, |name| Ok(find(api, &name[0])?.filter(|live| live.reply["status"] != REMOVED))),
    apply,
    remove: Some(|api, entry| api.call("package.Remove", json!({ "name": entry.name[0] })).map(drop)),
    ..BASE
};

pub fn check_name(name: &str) -> Result<()> {
    service_package::check_name(name).or_else(|error| mistake(error.detail))
}

pub fn check_grant(grant: &str) -> Result<()> {
    Grant::parse(grant).map(drop).or_else(|error| mistake(error.detail))
}

/// Returns grants in the form in which they are compared.
pub fn sorted(grants: Vec<String>) -> Value {
    std::collections::BTreeSet::from_iter(grants).into_iter().collect()
}

/// Returns whether the file gives an installation a grant to call another one.
pub fn calls(entry: &Entry, other: &Entry) -> bool {
    is_granted(entry.get("grants"), other)
}

/// Works like [`calls`] for the grants that the installation has now.
pub fn calls_now(entry: &Entry, other: &Entry) -> bool {
    is_granted(entry.old("grants"), other)
}

fn is_granted(grants: &Value, called: &Entry) -> bool {
    strings(grants).iter().any(|grant| grant.starts_with(&format!("{}:", called.name[0])))
}

/// Reads an installation, even a removed one. Its version is its id.
pub fn find(api: &Api, name: &str) -> Result<Option<Live>> {
    let Some(mut found) = api.find("package.Read", json!({ "name": name }))? else { return Ok(None) };
    let reply = found["installation"].take();
    let value = [("grants", sorted(strings(&reply["grants"]))), ("interface", found["interface"].take())];
    Ok(Some(Live {
        value: value.into_iter().map(|(key, value)| (key.into(), value)).collect(),
        version: reply["id"].clone(),
        problem: (reply["status"] != ACTIVE).then(|| "its last push did not finish".into()),
        reply,
        ..Live::default()
    }))
}

/// The plan has compared the interfaces under the account's lock, so no later call needs to.
fn request(entry: &Entry) -> Value {
    json!({ "name": entry.name[0], "interface": entry.get("interface"), "breaking": true })
}

fn grant(api: &Api, entry: &mut Entry, grants: Value) -> Result<()> {
    if *entry.old("grants") != grants {
        let mut request = request(entry);
        request["grants"] = grants;
        api.call("package.Prepare", request)?;
        entry.live = find(api, &entry.name[0])?;
    }
    Ok(())
}

/// Creates the installation if necessary, and gives it the grants and secrets of both its old and its new code.
pub fn open(api: &Api, entry: &mut Entry, declared: &Object) -> Result<()> {
    // With its note, `--prune` finds the installation even if this push is killed.
    if entry.live.is_none() {
        entry.note.save(api)?;
    }
    let both = sorted([strings(entry.old("grants")), strings(entry.get("grants"))].concat());
    grant(api, entry, both)?;
    let inside = api.inside(&entry.name[0]);
    for (key, original) in copies(declared) {
        if let Some(found) = api.find("secret.Get", json!({ "key": original }))? {
            inside.call("secret.Set", json!({ "key": key, "value": found["value"] }))?;
        }
    }
    Ok(())
}

fn apply(api: &Api, entry: &mut Entry) -> Result<()> {
    if entry.old("interface") != entry.get("interface") || entry.live.iter().any(|live| live.problem.is_some()) {
        api.call("package.Activate", request(entry))?;
    }
    let grants = entry.get("grants").clone();
    grant(api, entry, grants)
}

/// Returns the secrets that an entry's note declares to be copied: the key inside, and the key in the host.
pub fn copies(declared: &Object) -> impl Iterator<Item = (&String, &str)> {
    let all = declared.get("secrets").and_then(Value::as_object).into_iter().flatten();
    all.filter_map(|(key, original)| Some((key, original.as_str()?)))
}

/// Returns the keys of the copies that an installation should no longer have.
pub fn unused_copies(inside: &Api, declared: &Object) -> Result<Vec<String>> {
    let mut keys = inside.names("secret.List", json!({ "prefix": COPY_PREFIX }), "keys")?;
    keys.retain(|key| copies(declared).all(|(used, _)| used != key));
    Ok(keys)
}
