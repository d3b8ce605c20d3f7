//! Deploys code.

use crate::api::calls::Writer;
use crate::api::code::{self, ByVersion, Deploy, Piece};
use crate::api::endpoint::Both;
use crate::document::Field;
use crate::error::{Error, Result};
use crate::fetch::deployed;
use crate::model::kind::Kind;
use crate::model::live::{Deployment, DeploymentStatus};
use crate::model::spec::Code;
use crate::model::step::Entry;
use sdk::blob::PIECE_BYTES;
use serde_json::Value;

pub fn random_id() -> String {
    sdk::hex(&rand::random::<[u8; 16]>())
}

/// Returns the settings that deploy an entry as the file describes it, whether or not it is already deployed.
pub fn request(entry: &Entry) -> Code {
    let (new, old) = (entry.spec.code(), entry.old().code());
    let mut code = Code { env: new.env.clone(), ..entry.complete().code().clone() };
    for name in old.env.keys() {
        code.env.edit().entry(name.clone()).or_insert(String::new().into());
    }
    add_trigger_settings(&mut code, old, new);
    add_change(&mut code.limit, &old.limit, &new.limit);
    // Ask for `none` explicitly, because code that is deployed without scopes gets those of the token that pushes it.
    let names_none = |given: &Value| given.as_array().is_some_and(|all| !all.iter().any(Value::is_string));
    if code.scopes.is_empty() && code.scopes.mistyped().is_none_or(names_none) {
        code.scopes.set(vec!["none".into()]);
    }
    if entry.upload.is_some() {
        code.source.unset();
    }
    code
}

fn add_trigger_settings(request: &mut Code, old: &Code, new: &Code) {
    add_change(&mut request.group, &old.group, &new.group);
    add_change(&mut request.max_attempts, &old.max_attempts, &new.max_attempts);
    add_change(&mut request.backoff_ms, &old.backoff_ms, &new.backoff_ms);
    add_change(&mut request.max_backoff_ms, &old.max_backoff_ms, &new.max_backoff_ms);
    add_change(&mut request.concurrency, &old.concurrency, &new.concurrency);
}

/// Sends a setting if it differs from the account's. One that the entry lacks gets its default.
fn add_change<T: Clone + Default + PartialEq>(sent: &mut Field<T>, old: &Field<T>, new: &Field<T>) {
    if new != old {
        *sent = new.clone();
        sent.or_set(T::default());
    }
}

/// Creates or updates an app or a function, and waits until the deployment has ended.
pub fn run(api: &Writer, kind: Kind, name: &str, code: &Code, upload: Option<&[u8]>) -> Result<Deployment> {
    let endpoints = || code::hosting(kind);
    let mut request = Deploy::from(code.clone());
    if let Some(bytes) = upload {
        let id = request.upload.insert(random_id());
        for (piece, at) in bytes.chunks(PIECE_BYTES).zip((0..).step_by(PIECE_BYTES)) {
            let content = wire::Bytes(piece.into());
            api.write(endpoints().upload, Piece { name: name.into(), upload: id.clone(), at, content })?;
        }
    }
    let mut creation = request.clone();
    creation.public = code.has_trigger() && !*code.private;
    match api.write(endpoints().create, Both(name.into(), creation)) {
        Err(error) if error.has_reason("already_exists") => {
            api.write(endpoints().update, Both(name.into(), request))?
        }
        created => created?,
    };
    loop {
        let deployment = api.read(endpoints().status, name.into())?.deployment();
        match deployment.status {
            DeploymentStatus::Deployed => return Ok(deployment),
            DeploymentStatus::DeploymentError => {
                let lines = deployment.error.lines().map(|line| line.replace(char::is_control, " "));
                return Err(Error::Run(Vec::from_iter(lines).join("\n")));
            }
            // tidy: sleep because no endpoint waits for a deployment.
            DeploymentStatus::Deploying | DeploymentStatus::Other => std::thread::sleep(deployed::STATUS_READ_EVERY),
        }
    }
}

pub fn function(api: &Writer, entry: &mut Entry) -> Result<()> {
    deployed::settle(api, entry.kind, &entry.name, &mut entry.live)?;
    if let Some(version) = entry.version {
        return switch(api, entry, version);
    }
    let mut request = request(entry);
    request.file.set(entry.file.clone());
    entry.url = run(api, entry.kind, &entry.name[0], &request, entry.upload.as_deref())?.url;
    Ok(())
}

pub fn workflow(api: &Writer, entry: &Entry) -> Result<()> {
    api.write(code::DEPLOY_WORKFLOW, Both(entry.id(), request(entry).into())).map(drop)
}

/// Switches a function to a stored version. Triggers are not part of a version, so they are set separately.
fn switch(api: &Writer, entry: &Entry, version: u64) -> Result<()> {
    let (new, old) = (entry.spec.code(), entry.old().code());
    // Private code must not be public for a moment.
    if *new.private && !*old.private {
        update(api, entry, Code { private: true.into(), ..Code::default() })?;
    }
    api.write(code::FUNCTION.rollback, Both(entry.id(), ByVersion { version }))?;
    let mut changes = Code::default();
    add_change(&mut changes.private, &old.private, &new.private);
    add_change(&mut changes.schedule, &old.schedule, &new.schedule);
    add_change(&mut changes.topic, &old.topic, &new.topic);
    add_trigger_settings(&mut changes, old, new);
    if changes == Code::default() {
        return Ok(());
    }
    // A trigger that comes back would otherwise make the function private.
    changes.private.or_set(*new.private);
    update(api, entry, changes)
}

pub fn update(api: &Writer, entry: &Entry, changes: Code) -> Result<()> {
    api.write(code::FUNCTION.update, Both(entry.id(), changes.into()))?;
    deployed::settle(api, entry.kind, &entry.name, &mut deployed::read(api, entry.kind, &entry.name[0])?)
}
