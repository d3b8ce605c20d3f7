//! The handlers that change a class. They check the caller and the code, and then store each class with one command.

use super::classes::{self, ClassRecord, WORKER};
use super::rows::fresh;
use super::{script, workflow_engine};
use crate::api::*;
use guest::deployments::{Deployed, is_retry, or};
use guest::directory::normal;
use guest::settings::{Settings, scopes_for};
use sdk::prelude::*;
use service_support_common::inner;

/// Every actor can send messages to all others, so whoever deploys or runs an actor needs this scope.
pub const SEND_SCOPE: &str = "actor:Send";
const TIMEOUT_SECS: u32 = 10;
const STEP_TIMEOUT_SECS: u32 = 30;
const CLASSES_MAX: usize = 64;

/// The kind of export that is deployed from a script.
#[derive(Clone, Copy, PartialEq)]
pub enum Kind {
    Class,
    Workflow,
}

impl Kind {
    /// Returns the class under which an export is stored.
    fn class(self, export: &str) -> String {
        if self == Kind::Workflow { format!("{}{export}", runs::PREFIX) } else { export.into() }
    }

    /// Returns the singular and plural noun for this kind of export, and an example, for use in error messages.
    fn words(self) -> (&'static str, &'static str, &'static str) {
        match self {
            Kind::Class => ("class", "classes", "export class Counter { … }"),
            Kind::Workflow => ("workflow", "workflows", "export const checkout = workflow(async (flow, input) => …)"),
        }
    }
}

pub async fn deploy(cx: Cx, req: DeployRequest) -> Result<DeployResponse> {
    // A deploy needs no deduplication, because a retry finds the classes up to date and changes nothing.
    let (cx, mut classes) = (&fresh(&cx), vec![]);
    for change in prepare(cx, &req, Kind::Class).await? {
        classes.push(inner::call(cx, change.source(req.source.clone())).await?);
    }
    Ok(DeployResponse { classes })
}

/// Checks a deploy, and returns the requests that store its classes, without the source.
pub async fn prepare(cx: &Cx, req: &DeployRequest, kind: Kind) -> Result<Vec<StoreRequest>> {
    let runtime = match or(normal(&req.runtime), "js").as_str() {
        "js" | "javascript" => "js",
        "ts" | "typescript" => "ts",
        WORKER if kind == Kind::Class => WORKER,
        other => {
            let known = if kind == Kind::Class { "js, ts or worker" } else { "js or ts" };
            return Err(BAD_RUNTIME.because(format!("runtime: {other} is not available. Use {known}")));
        }
    };
    let shapes = if runtime == WORKER { declared(req)? } else { exported(cx, req, runtime, kind).await? };
    let mut changes = vec![];
    for (name, shape) in shapes {
        let class = kind.class(&name);
        let old = classes::find(cx, &class).await?;
        let settings = settings(cx, req, runtime, kind, old.as_ref())?;
        let revision = old.map(|old| old.revision).unwrap_or_default();
        changes.push(StoreRequest { entity: class_id(&class), revision, source: String::new(), settings, shape });
    }
    Ok(changes)
}

/// Returns the settings that a class will have after the deploy, and checks that the caller is allowed to set them.
fn settings(cx: &Cx, req: &DeployRequest, runtime: &str, kind: Kind, old: Option<&Loaded>) -> Result<Settings> {
    let (entrypoint, timeout, needed): (_, _, &[&str]) = match kind {
        Kind::Class => (script::ENTRYPOINT, TIMEOUT_SECS, &[SEND_SCOPE]),
        Kind::Workflow => (workflow_engine::ENTRYPOINT, STEP_TIMEOUT_SECS, &[]),
    };
    let is_worker = runtime == WORKER;
    let mut settings = match old.filter(|old| (old.class.runtime == WORKER) == is_worker) {
        Some(old) => old.settings.clone(),
        None if is_worker => Settings::default().timeout(timeout),
        None => Settings::default().timeout(timeout).scopes(scopes_for(&[], &req.context)),
    };
    settings.set_release(&req.release)?;
    settings.update(req.env_vars.clone(), &req.scopes, &req.context);
    for (setting, new) in [(&mut settings.timeout, req.timeout), (&mut settings.memory, req.memory)] {
        *setting = if new == 0 { *setting } else { new.unsigned_abs() };
    }
    settings.check_env()?;
    settings.authorize(cx, &req.context, needed)?;
    Ok(settings.runtime(runtime.into()).entrypoint(entrypoint.into()))
}

fn declared(req: &DeployRequest) -> Result<Vec<(String, Shape)>> {
    if req.class.is_empty() {
        return Err(BAD_SOURCE.because("class: name the class that the workers run"));
    }
    if !req.source.is_empty() || !req.env_vars.is_empty() || !req.scopes.is_empty() {
        return Err(BAD_SOURCE.because("source, env_vars and scopes are for scripts: workers use their own"));
    }
    Ok(vec![(req.class.clone(), Shape::default().open(req.open.clone()))])
}

async fn exported(cx: &Cx, req: &DeployRequest, runtime: &str, kind: Kind) -> Result<Vec<(String, Shape)>> {
    let (one, several, example) = kind.words();
    if req.source.trim().is_empty() {
        return Err(BAD_SOURCE.because(format!("source: give a script that exports a {one}")));
    }
    if !req.open.is_empty() {
        return Err(BAD_SOURCE.because("open is for workers: write `static open = [...]` in the class"));
    }
    let old = if req.class.is_empty() { None } else { classes::find(cx, &kind.class(&req.class)).await? };
    let mut shapes =
        script::describe(cx, &req.context, &settings(cx, req, runtime, kind, old.as_ref())?, &req.source).await?;
    shapes.retain(|(name, _)| req.class.is_empty() || *name == req.class);
    shapes.sort_by(|a, b| a.0.cmp(&b.0));
    if shapes.is_empty() || shapes.len() > CLASSES_MAX {
        let wanted = if req.class.is_empty() { format!("1 to {CLASSES_MAX} {several}") } else { req.class.clone() };
        return Err(BAD_CODE.because(format!("the script must export {wanted}, as in `{example}`")));
    }
    // Check every class now, so that a bad one leaves the others unchanged.
    for (name, shape) in &shapes {
        let bad = |error: Error| BAD_CODE.because(format!("the {one} {name:?}: {}", error.detail));
        check(DescribeRequest { class: name.clone() }).map_err(bad)?;
        check(StoreRequest::default().shape(shape.clone())).map_err(bad)?;
    }
    Ok(shapes)
}

fn check<R: sdk::Request>(request: R) -> Result<()> {
    sdk::Endpoint::of::<R>().check(&wire::endpoint::encode(&request)?)
}

pub async fn rollback(cx: Cx, req: RollbackRequest) -> Result<RollbackResponse> {
    let (cx, entity) = (&fresh(&cx), class_id(&req.class));
    let current = classes::load(cx, &req.class).await?;
    let version = match req.version {
        _ if is_retry(&current.request_id, &req.context) => {
            return Ok(RollbackResponse { version: current.class.version });
        }
        0 => {
            let all = inner::call(cx, DescribeRequest { class: req.class }).await?.versions;
            ClassRecord::previous(all.iter().map(|one| one.version), current.class.version)?
        }
        version => version,
    };
    let target = inner::call(cx, LoadRequest { entity: entity.clone(), version }).await?;
    target.settings.authorize(cx, &req.context, &[SEND_SCOPE])?;
    let request_id = req.context.request_id;
    inner::call(cx, SwitchRequest { entity, version, revision: current.revision, request_id }).await
}
