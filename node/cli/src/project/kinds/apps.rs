//! `[apps.NAME]`, with its domains and the publishable token of its pages.

use super::functions::{deployment, live, until_deployed};
use super::{BASE, Context, Entry, Files, Kind, Live, TRIAL_PREFIX, archive, each, mistake, simple, words};
use crate::app::deploy::Prepared;
use crate::app::pack;
use crate::failure::Failure;
use crate::function::text;
use crate::project::api::{Api, detail, items, strings};
use crate::project::{Result, file, rehearsal};
use serde_json::{Value, json};
use std::path::Path;

const REPO: [&str; 3] = ["repo", "branch", "path"];

pub static APPS: Kind = Kind {
    id: "app",
    path: &["apps", "*"],
    endpoints: &["app.Run", "app.Update", "app.Upload", "app.Delete"],
    keys: || [words(&["folder", "build", "scopes", "env", "publishable"]), words(&REPO)].concat(),
    normal: str::to_ascii_lowercase,
    unreadable: &["publishable"],
    private: &["env"],
    has_code: true,
    list: |api| {
        let names = api.names("app.List", json!({}), "services")?;
        Ok(simple(names.into_iter().filter(|name| !name.starts_with(TRIAL_PREFIX)).collect()))
    },
    read: |api, names| each(names, |name| read(api, &name[0])),
    prepare,
    complete,
    apply,
    remove: Some(remove),
    pull,
    ..BASE
};

fn get(api: &Api, name: &str) -> Result<Option<Value>> {
    Ok(api.find("app.Get", json!({ "name": name }))?.map(|mut reply| reply["service"].take()))
}

fn read(api: &Api, name: &str) -> Result<Option<Live>> {
    Ok(get(api, name)?.map(|app| live(&app, &app["env_vars"], &(APPS.keys)())))
}

fn prepare(entry: &mut Entry, context: &Context) -> Result<()> {
    let has_token = entry.value.contains_key("publishable");
    let build = entry.value.shift_remove("build");
    if build.as_ref().is_some_and(|build| !build.is_string() || !entry.value.contains_key("folder")) {
        return mistake("build: must be a command, such as \"npm run build\", that writes the app's `folder`");
    }
    let folder = match (entry.value.shift_remove("folder"), entry.value.contains_key("repo")) {
        (Some(Value::String(folder)), false) => context.folder.join(folder),
        (None, _) if has_token => return mistake("publishable: needs a `folder`, so that the push can add the client"),
        (None, true) => return Ok(()),
        // With neither `folder` nor `repo`, an existing app that was deployed by upload keeps its files.
        (None, false) if *entry.old("repo") == "" => return Ok(()),
        _ => return mistake("give either `folder`, relative to commons.toml, or `repo`"),
    };
    if publishes_project(&folder) {
        return mistake(
            "folder: this would publish the whole project. Move the site to a folder of its own, and name that here \
             or as `static` in app.toml",
        );
    }
    // `commons test` builds nothing, so a site that has not been built is an empty page there.
    if build.is_some() && context.api.is_simulation() && !folder.exists() {
        entry.upload = Some(archive::pack(&Files::from([("index.html".into(), b"<!doctype html>".to_vec())]))?);
        return Ok(());
    }
    if !folder.is_dir() {
        return mistake(format!("folder: {} is not a folder", folder.display()));
    }
    let packed = pack::archive(&folder).or_else(|why| mistake(format!("folder: {why}")))?;
    entry.upload = Some(archive::pack(&archive::unpack(&packed)?)?);
    if has_token {
        prepare_token(entry, context)?;
    }
    Ok(())
}

/// Returns whether the files that a node would serve from `folder` include a project file.
fn publishes_project(folder: &Path) -> bool {
    let manifest = archive::manifest(&std::fs::read(folder.join("app.toml")).unwrap_or_default());
    match manifest.get("static").and_then(toml::Value::as_str) {
        Some(site) => folder.join(site.trim_start_matches('/')).join(file::NAME).exists(),
        None if manifest.contains_key("module") => false,
        None => folder.join(file::NAME).exists() && folder.join("index.html").exists(),
    }
}

fn prepare_token(entry: &mut Entry, context: &Context) -> Result<()> {
    let scopes = strings(entry.get("publishable"));
    if scopes.is_empty() {
        return mistake("publishable: must list the services that the pages call, such as [\"user\", \"db\"]");
    }
    let memo = &mut entry.note.memo;
    // Listing tokens shows whether the page's token has been revoked. It fails unless the caller may manage tokens.
    let active = context.api.call("account.ListTokens", json!({}));
    let is_listed = |all: &Value| items(&all["tokens"]).any(|token| Some(&token["id"]) == memo.get("token_id"));
    // A token starts with `cmn_ACCOUNT_`. Check that name, because an account that was copied from another still has
    // the original account's token saved.
    let owner = memo.get("token").and_then(Value::as_str).and_then(|token| token.split('_').nth(1));
    let is_active = owner.is_none_or(|owner| owner == context.account) && active.as_ref().map_or(true, is_listed);
    if !is_active || memo.get("scopes") != Some(&json!(scopes)) {
        if let Some(old) = memo.get("token_id").and_then(Value::as_str).filter(|_| is_active) {
            entry.warnings.push(format!("open pages still use the old token. Later, run `commons token revoke {old}`"));
        }
        memo.clear();
        let allowed = active.map(drop).map_err(|why| detail(&why));
        let allowed = allowed.and(rehearsal::check_scopes(context.scopes, &scopes).map_err(|error| error.detail));
        allowed.or_else(|why| mistake(format!("publishable: {}", why.trim_start_matches("scopes: "))))?;
        entry.live.iter_mut().for_each(|live| live.problem = Some("its pages get a new token".into()));
    }
    if !context.urls.is_empty() {
        entry.value.insert("nodes".into(), context.urls.into());
    } else if let Some(live) = &mut entry.live
        && public_nodes(&live.reply).as_ref() != memo.get("nodes")
    {
        live.problem.get_or_insert_with(|| "its pages get the cluster's current public URL".into());
    }
    Ok(())
}

/// Returns the cluster's public URL, which is part of an app's address, as a list of nodes.
fn public_nodes(app: &Value) -> Option<Value> {
    text(app, "backend").rsplit_once("/apps/").map(|(url, _)| json!([url]))
}

/// Adds the keys that describe the git repository to `canonical`. They are missing there because the rehearsal (the
/// trial push in memory) does not use the repository.
fn complete(entry: &mut Entry) {
    if !entry.value.contains_key("repo") {
        return;
    }
    // The node chooses the default branch, and an update keeps a path unless it is given `.`.
    let branch = entry.old("branch").as_str().filter(|old| ["main", "master"].contains(old));
    let branch = branch.unwrap_or(if entry.live.is_some() { "master" } else { "" });
    let path = if entry.old("path").as_str().is_none_or(str::is_empty) { "" } else { "." };
    for (key, default) in REPO.into_iter().zip(["", branch, path].map(Value::from)) {
        entry.canonical.insert(key.into(), entry.value.get(key).cloned().unwrap_or(default));
    }
}

/// Returns whether an entry deploys anything but a static site, which has no health check.
pub fn may_have_module(entry: &Entry) -> bool {
    let Some(upload) = &entry.upload else { return entry.value.contains_key("repo") };
    let files = archive::unpack(upload).unwrap_or_default();
    let manifest = files.get(Path::new("app.toml")).map(|content| archive::manifest(content)).unwrap_or_default();
    manifest.contains_key("module") || !(manifest.contains_key("static") || files.contains_key(Path::new("index.html")))
}

fn apply(api: &Api, entry: &mut Entry) -> Result<()> {
    until_deployed(api, entry)?;
    if let Some(version) = entry.version {
        // The copy of the files belongs to another version, so a pull must not read it.
        entry.note.memo.entry("copy").and_modify(|copy| *copy = json!({}));
        return api.call("app.Rollback", json!({ "name": entry.name[0], "version": version })).map(drop);
    }
    let mut request = deployment(entry, "name");
    let mut take = |key: &str| request.as_object_mut().and_then(|request| request.shift_remove(key));
    let (scopes, mut nodes) = (take("publishable"), take("nodes"));
    if api.is_rehearsal() && entry.upload.is_none() {
        // A rehearsal cannot download a repository.
        REPO.iter().for_each(|key| request[key] = Value::Null);
        request["source"] = "export default () => new Response()".into();
    }
    let deploy = |archive: Option<Vec<u8>>| {
        let prepared = Prepared { request: request.clone(), archive };
        api.runtime.block_on(prepared.deploy(async |endpoint, request| api.send("app", endpoint, request).await))
    };
    let mut archive = entry.upload.clone();
    if let (Some(scopes), Some(plain)) = (scopes.filter(|_| !api.is_rehearsal()), &entry.upload) {
        if !entry.note.memo.contains_key("token") {
            let request = json!({ "scopes": scopes, "description": format!("the pages of the app {}", entry.name[0]) });
            let made = api.call("account.CreatePublishableToken", request)?;
            let memo =
                [("token", made["secret"].clone()), ("token_id", made["token"]["id"].clone()), ("scopes", scopes)];
            entry.note.memo = memo.into_iter().map(|(key, value)| (key.into(), value)).collect();
            // If the deployment fails, the next push uses this token rather than making another.
            entry.note.inputs.clear();
            entry.note.save(api)?;
        }
        if nodes.is_none() {
            // The cluster's public URL can be read only from an existing app, so a new app is deployed first.
            let app = entry.live.as_ref().map_or_else(|| deploy(archive.clone()), |live| Ok(live.reply.clone()))?;
            nodes = public_nodes(&app);
        }
        let config = json!({ "nodes": nodes, "token": entry.note.memo["token"] }).to_string();
        archive = Some(archive::with_client(plain, &config)?);
        entry.note.memo.extend(nodes.map(|nodes| ("nodes".to_string(), nodes)));
    }
    let app = deploy(archive)?;
    entry.url = text(&app, "url");
    if api.is_rehearsal() || entry.is_temporary {
        return Ok(());
    }
    entry.note.memo.shift_remove("copy");
    match entry.upload.as_ref().map(|plain| archive::keep_copy(api, &entry.name[0], plain)) {
        Some(Ok(copy)) => drop(entry.note.memo.insert("copy".into(), copy)),
        Some(Err(why)) => {
            entry.warnings.push(format!("cannot save a copy of its files for `commons pull`: {}", detail(&why)))
        }
        None => {}
    }
    if entry.value.contains_key("publishable") && app["url"] == app["backend"] {
        entry.warnings.push("its pages run no scripts until the cluster has the setting app.domain".into());
    }
    Ok(())
}

fn remove(api: &Api, entry: &Entry) -> Result<()> {
    if let Some(id) = entry.note.memo.get("token_id") {
        api.find("account.RevokeToken", json!({ "id": id }))?;
    }
    if entry.note.memo.contains_key("copy") {
        archive::delete_copy(api, &entry.name[0])?;
    }
    api.call("app.Delete", json!({ "name": entry.name[0] })).map(drop)
}

fn pull(api: &Api, entry: &mut Entry, files: &mut Files) -> Result<()> {
    let (name, folder) = (&entry.name[0], entry.path.join("/"));
    let script = entry.live.as_ref().map(|live| text(&live.reply, "source")).filter(|source| !source.is_empty());
    let found = match entry.note.memo.get("copy") {
        _ if entry.value.contains_key("repo") => return Ok(()),
        Some(copy) => archive::read_copy(api, name, copy)?,
        None => script.map(|source| Files::from([("app.js".into(), source.into())])),
    };
    let Some(found) = found else {
        entry.warnings.push("its files were not pushed, so they cannot be pulled. Add `folder` to deploy them".into());
        return Ok(());
    };
    files.extend(found.into_iter().map(|(path, content)| (Path::new(&folder).join(path), content)));
    entry.value.shift_insert(0, "folder".into(), folder.into());
    Ok(())
}

pub static DOMAINS: Kind = Kind {
    id: "domains",
    path: &["apps", "*"],
    endpoints: &["app.AddDomain", "app.RemoveDomain"],
    keys: || words(&["domains"]),
    normal: str::to_ascii_lowercase,
    is_extra: true,
    list: |api| (APPS.list)(api),
    read: |api, names| each(names, |name| read_domains(api, &name[0])),
    prepare: prepare_domains,
    apply: apply_domains,
    ..BASE
};

/// Reads an app's domains. A rehearsal (a trial push in memory) cannot verify a domain, so there this returns `None`,
/// and the entry is compared as it is written in the file.
fn read_domains(api: &Api, name: &str) -> Result<Option<Live>> {
    let app = if api.is_rehearsal() { None } else { get(api, name)? };
    Ok(app.map(|app| Live::of(&json!({ "domains": app["custom_domains"] }), &(DOMAINS.keys)())))
}

fn prepare_domains(entry: &mut Entry, context: &Context) -> Result<()> {
    let given = entry.value.entry("domains").or_insert(json!([]));
    let mut domains: Vec<_> = strings(given).iter().map(|name| name.trim_end_matches('.').to_lowercase()).collect();
    let is_label =
        |label: &str| !label.is_empty() && label.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-');
    if given.as_array().map(Vec::len) != Some(domains.len())
        || !domains.iter().all(|name| name.split('.').all(is_label))
    {
        return mistake("domains: must be a list of host names in ASCII, such as [\"www.example.com\"]");
    }
    let kept: Vec<_> =
        strings(entry.old("domains")).into_iter().filter(|old| !context.prune && !domains.contains(old)).collect();
    entry.kept = kept.iter().map(|domain| format!("the domain {domain}")).collect();
    domains.extend(kept);
    domains.sort();
    domains.dedup();
    entry.value.insert("domains".into(), domains.into());
    Ok(())
}

fn apply_domains(api: &Api, entry: &mut Entry) -> Result<()> {
    if api.is_rehearsal() || api.is_simulation() {
        return Ok(());
    }
    let (old, new) = (strings(entry.old("domains")), strings(entry.get("domains")));
    let request = |domain: &String| json!({ "name": entry.name[0], "domain": domain });
    for domain in old.iter().filter(|domain| !new.contains(domain)) {
        api.call("app.RemoveDomain", request(domain))?;
    }
    for domain in new.iter().filter(|domain| !old.contains(domain)) {
        // A domain belongs to one app at a time. Remove it from its old app now, because the push may update that app
        // only later.
        if let Some(app) = entry.released.get(domain) {
            api.call("app.RemoveDomain", json!({ "name": app, "domain": domain }))?;
        }
        match api.call("app.AddDomain", request(domain)) {
            // The error says which DNS record is missing. The next push tries again.
            Err(Failure::Call(client::Error::Answered(error))) if error.reason == "domain_not_verified" => {
                entry.warnings.push(error.detail);
            }
            other => drop(other?),
        }
    }
    Ok(())
}
