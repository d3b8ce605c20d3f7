//! Reads functions, classes of actors, workflows and apps.

use crate::api::calls::Reader;
use crate::api::code::{self, DescribedCode, ListRuns, RunStatus};
use crate::api::endpoint::{Both, Nothing};
use crate::error::Result;
use crate::model::kind::{Kind, Name, TRIAL_PREFIX};
use crate::model::live::{DeploymentStatus, Live, Version, WORKER};
use crate::model::migration;
use crate::model::spec::Domains;
use guest::engine::Language;
use std::time::Duration;

pub const STATUS_READ_EVERY: Duration = Duration::from_millis(200);

/// Returns the names of the code that can be part of a project.
pub fn names(api: &Reader, kind: Kind) -> Result<Vec<String>> {
    let is_temporary =
        |name: &str| name.starts_with(TRIAL_PREFIX) || (kind == Kind::Function && migration::is_function(name));
    Ok(match kind {
        Kind::Workflow => api.list(code::WORKFLOWS, Nothing {})?.into_iter().map(|it| it.name).collect(),
        Kind::Actor => {
            let classes = api.list(code::CLASSES, Nothing {})?;
            classes.into_iter().filter(|it| it.runtime != WORKER).map(|it| it.name).collect()
        }
        _ => {
            let all = api.list(code::hosting(kind).list, Nothing {})?;
            all.into_iter().map(|it| it.name).filter(|name| !is_temporary(name)).collect()
        }
    })
}

pub fn read(api: &Reader, kind: Kind, name: &str) -> Result<Option<Live>> {
    let found = match kind {
        Kind::Actor => api.find(code::DESCRIBE_CLASS, name.into()),
        Kind::Workflow => api.find(code::DESCRIBE_WORKFLOW, name.into()),
        Kind::App => api.find(code::GET_APP, name.into()),
        _ => api.find(code::FUNCTION.status, name.into()),
    };
    let Some(DescribedCode { code: Both(deployment, reply), source, env_vars }) = found? else { return Ok(None) };
    let mut code = api.tools.spec_in(kind, reply).code().clone();
    // The digests in stored notes cover these keys only if they are set.
    code.group.omit_zero();
    code.max_attempts.omit_zero();
    code.backoff_ms.omit_zero();
    code.max_backoff_ms.omit_zero();
    code.concurrency.omit_zero();
    code.release.omit_zero();
    code.limit.omit_zero();
    code.env.set(env_vars.unwrap_or_else(|| deployment.env_vars.clone()));
    if kind.has_script() {
        code.runtime.set(extension(&deployment.runtime).into());
        code.source.set(source.unwrap_or_else(|| deployment.source.clone()));
    }
    let problem = match deployment.status {
        DeploymentStatus::DeploymentError => Some("its last deployment failed".into()),
        DeploymentStatus::Deploying => Some("another deployment is in progress".into()),
        DeploymentStatus::Deployed | DeploymentStatus::Other => None,
    };
    let in_use = match kind {
        Kind::Actor if deployment.runtime == WORKER => Some("it now runs on Rust workers".into()),
        // A run without code fails at its next step.
        Kind::Workflow if is_running(api, name)? => {
            Some("it has unfinished runs. workflow.DeleteWorkflow removes it".into())
        }
        _ => None,
    };
    let version = Version::Code(deployment.created.clone(), deployment.version);
    Ok(Some(Live { version, problem, in_use, deployment, ..Live::of(code) }))
}

fn extension(runtime: &str) -> &'static str {
    match guest::settings::language(runtime) {
        Some(Language::JavaScript) => "js",
        Some(Language::TypeScript) => "ts",
        _ if runtime == WORKER => WORKER,
        _ => "wasm",
    }
}

fn is_running(api: &Reader, workflow: &str) -> Result<bool> {
    let request = ListRuns { name: workflow.into(), status: RunStatus::Running, limit: 1 };
    Ok(!api.list_at_least(code::RUNS, request, 1)?.is_empty())
}

/// Waits for the end of a deployment that is in progress, such as that of a killed push, and updates `live`.
pub fn settle(api: &Reader, kind: Kind, name: &Name, live: &mut Option<Live>) -> Result<()> {
    while live.as_ref().is_some_and(|live| live.deployment.is_in_progress()) {
        // tidy: sleep because no endpoint waits for a deployment.
        std::thread::sleep(STATUS_READ_EVERY);
        *live = read(api, kind, &name[0])?;
    }
    Ok(())
}

/// Reads an app's domains. A rehearsal cannot verify a domain, so there this returns `None`, and the entry is compared
/// as it is written in the file.
pub fn domains(api: &Reader, name: &str) -> Result<Option<Live>> {
    let app = if api.is_rehearsal() { None } else { api.find(code::GET_APP, name.into())? };
    Ok(app.map(|app| Live::of(Domains { domains: app.deployment().custom_domains.into(), ..Domains::default() })))
}

/// Returns the value of an app's variable, if the app exists.
pub fn address(api: &Reader, app: &str) -> Result<Option<String>> {
    Ok(api.find(code::APP.status, app.into())?.map(|app| app.deployment().address().into()))
}

pub fn versions(api: &Reader, kind: Kind, name: &str) -> Result<Vec<u64>> {
    Ok(api.read(code::hosting(kind).versions, name.into())?.versions.iter().map(|kept| kept.version).collect())
}
