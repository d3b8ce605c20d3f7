//! The handlers that change a class. They check the caller and the code, and then store each class with one command.

use super::classes::{self, ClassRecord, WORKER};
use super::rows::fresh;
use super::script;
use crate::api::*;
use sdk::prelude::*;
use service_support_common::inner;
use service_support_guest::deployments::{Deployed, is_retry, or};
use service_support_guest::directory::normal;
use service_support_guest::settings::{Settings, scopes_for};

/// Every actor can send messages to all others, so whoever deploys or runs one must be allowed to.
pub const SEND_SCOPE: &str = "actor:Send";
const TIMEOUT_SECS: u32 = 10;
const CLASSES_MAX: usize = 64;

pub async fn deploy(cx: Cx, req: DeployRequest) -> Result<DeployResponse> {
    // A retry needs no stored reply, because it finds that nothing changes.
    let cx = &fresh(&cx);
    let runtime = match or(normal(&req.runtime), "js").as_str() {
        "js" | "javascript" => "js",
        "ts" | "typescript" => "ts",
        WORKER => WORKER,
        other => return Err(BAD_RUNTIME.because(format!("runtime: {other} is not available. Use js, ts or worker"))),
    };
    let shapes = if runtime == WORKER { declared(&req)? } else { exported(cx, &req, runtime).await? };
    let mut changes = vec![];
    for (name, shape) in shapes {
        let old = classes::find(cx, &name).await?;
        let settings = settings(cx, &req, runtime, old.as_ref())?;
        let revision = old.map(|old| old.revision).unwrap_or_default();
        changes.push(StoreRequest { entity: class_id(&name), revision, source: String::new(), settings, shape });
    }
    let mut classes = vec![];
    for change in changes {
        classes.push(inner::call(cx, change.source(req.source.clone())).await?);
    }
    Ok(DeployResponse { classes })
}

/// Returns the settings of a class after the deploy, and checks that the caller may give them.
fn settings(cx: &Cx, req: &DeployRequest, runtime: &str, old: Option<&Loaded>) -> Result<Settings> {
    let is_worker = runtime == WORKER;
    let mut settings = match old.filter(|old| (old.class.runtime == WORKER) == is_worker) {
        Some(old) => old.settings.clone(),
        None if is_worker => Settings::default().timeout(TIMEOUT_SECS),
        None => Settings::default().timeout(TIMEOUT_SECS).scopes(scopes_for(&[], &req.context)),
    };
    settings.update(req.env_vars.clone(), &req.scopes, &req.context);
    for (setting, new) in [(&mut settings.timeout, req.timeout), (&mut settings.memory, req.memory)] {
        *setting = if new == 0 { *setting } else { new.unsigned_abs() };
    }
    settings.check_env()?;
    settings.authorize(cx, &req.context, &[SEND_SCOPE])?;
    Ok(settings.runtime(runtime.into()).entrypoint(script::ENTRYPOINT.into()))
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

async fn exported(cx: &Cx, req: &DeployRequest, runtime: &str) -> Result<Vec<(String, Shape)>> {
    if req.source.trim().is_empty() {
        return Err(BAD_SOURCE.because("source: give a script that exports a class"));
    }
    if !req.open.is_empty() {
        return Err(BAD_SOURCE.because("open is for workers: write `static open = [...]` in the class"));
    }
    let old = if req.class.is_empty() { None } else { classes::find(cx, &req.class).await? };
    let mut shapes =
        script::describe(cx, &req.context, &settings(cx, req, runtime, old.as_ref())?, &req.source).await?;
    shapes.retain(|(name, _)| req.class.is_empty() || *name == req.class);
    shapes.sort_by(|a, b| a.0.cmp(&b.0));
    if shapes.is_empty() || shapes.len() > CLASSES_MAX {
        let wanted = if req.class.is_empty() { format!("1 to {CLASSES_MAX} classes") } else { req.class.clone() };
        return Err(BAD_CODE.because(format!("the script must export {wanted}, as in `export class Counter {{ … }}`")));
    }
    // Check every class now, so that a bad one leaves the others unchanged.
    for (name, shape) in &shapes {
        let bad = |error: Error| BAD_CODE.because(format!("the class {name:?}: {}", error.detail));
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
