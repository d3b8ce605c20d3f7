//! The handlers that change an app. They check the caller and the request, and then store the change with one command.

use super::ids;
use super::rows::Record;
use crate::api::*;
use guest::deployments::{Deployed, checked_region, is_retry, or};
use guest::directory::{check_name, normal};
use guest::gateway::Context;
use guest::settings::{Settings, scopes_for};
use sdk::prelude::*;
use service_support_common::{inner, versions};
use service_support_source::repo::{self, DEFAULT_BRANCH, Repo};

const DEFAULT_PORT: i32 = 8080;

pub async fn run(cx: Cx, req: RunRequest) -> Result<RunResponse> {
    let name = normal(&req.name);
    check_name(&name)?;
    let app = match inner::call(&cx, LoadRequest::default().name(name.clone())).await {
        Ok(loaded) if is_retry(&loaded.request_id, &req.context) => loaded.app,
        Ok(_) => return Err(ALREADY_EXISTS.because(format!("{name} already running"))),
        Err(error) if error.is(&NOT_FOUND) => create(&cx, name, req.clone()).await?,
        Err(error) => return Err(error),
    };
    Ok(RunResponse { service: ids::addressed(&cx, app)?.env_vars(req.env_vars) })
}

async fn create(cx: &Cx, name: String, req: RunRequest) -> Result<App> {
    if count_sources(&req.repo, &req.upload, &req.source)? == 0 {
        return Err(BAD_SOURCE.because("missing repo: give repo, upload or source"));
    }
    let region = checked_region(req.region)?;
    // Any visitor can trigger an app's code, so the app gets only the scopes that were explicitly requested.
    let scopes = if req.scopes.is_empty() { vec![] } else { scopes_for(&req.scopes, &req.context) };
    let mut change = StoreRequest {
        name,
        region,
        port: if req.port > 0 { req.port } else { DEFAULT_PORT },
        upload: req.upload,
        source: req.source,
        settings: Settings::default().env(req.env_vars).scopes(scopes).limit(req.limit),
        origin: Origin { repo: req.repo, branch: req.branch, path: req.path, ..Origin::default() },
        ..StoreRequest::default()
    };
    change.settings.set_release(&req.release)?;
    check(cx, &req.context, &mut change)?;
    change.id = ids::claim_for(cx, &change.name).await?;
    inner::call(cx, change).await
}

pub async fn update(cx: Cx, req: UpdateRequest) -> Result<UpdateResponse> {
    let old = inner::call(&cx, LoadRequest::default().name(normal(&req.name))).await?;
    if is_retry(&old.request_id, &req.context) {
        return Ok(UpdateResponse {});
    }
    versions::check(Some(old.app.version.into()), false, req.if_version.into())?;
    let Loaded { app, mut settings, origin, revision, .. } = old;
    settings.limit = req.limit.unwrap_or(settings.limit);
    settings.set_release(&req.release)?;
    settings.update(req.env_vars, &req.scopes, &req.context);
    let keeps_origin =
        count_sources(&req.repo, &req.upload, &req.source)? == 0 || req.repo == origin.repo && !req.repo.is_empty();
    let origin = if keeps_origin { origin } else { Origin::default().repo(req.repo) };
    let origin = Origin { branch: or(req.branch, &origin.branch), path: or(req.path, &origin.path), ..origin };
    let (name, id, upload, source) = (app.name, app.id, req.upload, req.source);
    let mut change = StoreRequest { name, id, revision, upload, source, settings, origin, ..StoreRequest::default() };
    check(&cx, &req.context, &mut change)?;
    inner::call(&cx, change).await.map(|_| UpdateResponse {})
}

pub async fn rollback(cx: Cx, req: RollbackRequest) -> Result<RollbackResponse> {
    let load = LoadRequest::default().name(normal(&req.name));
    let current = inner::call(&cx, load.clone()).await?;
    let version = match req.version {
        _ if is_retry(&current.request_id, &req.context) => {
            return Ok(RollbackResponse { version: current.app.version });
        }
        0 => {
            let all = inner::call(&cx, VersionsRequest { name: load.name.clone() }).await?.versions;
            Record::previous(all.iter().map(|one| one.version), current.app.version)?
        }
        version => version,
    };
    inner::call(&cx, load.clone().version(version)).await?.settings.authorize(&cx, &req.context, &[])?;
    let request_id = req.context.request_id;
    inner::call(&cx, SwitchRequest { name: load.name, version, revision: current.revision, request_id }).await
}

/// Validates a change, and fills in the fields that depend on the caller.
fn check(cx: &Cx, caller: &Context, change: &mut StoreRequest) -> Result<()> {
    let origin = &mut change.origin;
    if !origin.repo.is_empty() {
        Repo::parse(cx, &origin.repo, &origin.branch, &origin.path)?;
        origin.branch = or(origin.branch.clone(), DEFAULT_BRANCH);
        origin.uses_links = repo::may_use_links(cx, caller);
    } else if !origin.branch.is_empty() || !origin.path.is_empty() {
        return Err(BAD_SOURCE.because("branch and path apply only to an app from a repo"));
    }
    origin.is_script |= !change.source.is_empty();
    (change.account, change.request_id) = (cx.account().to_string(), caller.request_id.clone());
    change.settings.check_env()?;
    change.settings.check_rate_limits()?;
    change.settings.authorize(cx, caller, &[])
}

fn count_sources(repo: &str, upload: &str, source: &str) -> Result<usize> {
    match [repo, upload, source].iter().filter(|given| !given.is_empty()).count() {
        2.. => Err(BAD_SOURCE.because("give only one of repo, upload and source")),
        count => Ok(count),
    }
}
