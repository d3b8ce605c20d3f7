//! The handlers that change a function. They check the caller and the code, and then store the change with one command.

use super::rows::Record;
use super::{ids, invoke, repo};
use crate::api::*;
use base64::Engine as _;
use futures::FutureExt;
use guest::code::digest;
use guest::deployments::{Deployed, checked_region, is_retry, or};
use guest::directory::{check_name, normal};
use guest::engine::Language;
use guest::gateway::Context;
use guest::run::Guest;
use guest::settings::{Settings, language, scopes_for};
use sdk::blob::PIECE_BYTES;
use sdk::prelude::*;
use sdk::schedule::Schedule;
use service_event::trigger::TriggerSettings;
use service_support_common::{inner, versions};

/// The scope that a function with a topic trigger needs, because it reads the topic's events.
const TOPIC_SCOPE: &str = "event:Consume";
/// A declared trigger also needs the scope that could give its table a topic, because it gets the records.
const TABLE_SCOPE: &str = "db:SetSchema";

pub async fn deploy(cx: Cx, req: DeployRequest) -> Result<DeployResponse> {
    let name = normal(&req.name);
    check_name(&name)?;
    match inner::call(&cx, LoadRequest::default().name(name.clone())).await {
        Ok(loaded) if is_retry(&loaded.request_id, &req.context) => {}
        Ok(_) => return Err(ALREADY_EXISTS.because(format!("{name} already exists"))),
        Err(error) if error.is(&NOT_FOUND) => create(&cx, &name, req).await?,
        Err(error) => return Err(error),
    }
    Ok(DeployResponse { function: inner::call(&cx, DescribeRequest { name }).await?.function })
}

async fn create(cx: &Cx, name: &str, req: DeployRequest) -> Result<()> {
    if req.source.is_empty() && req.upload.is_empty() && req.repo.is_empty() {
        return Err(BAD_SOURCE.because("Missing source or repo"));
    }
    let region = checked_region(req.region)?;
    let mut settings = Settings::default()
        .runtime(normal(&req.runtime))
        .entrypoint(or(req.entrypoint, name))
        .env(req.env_vars)
        .scopes(scopes_for(&req.scopes, &req.context))
        .timeout(req.timeout.unsigned_abs())
        .memory(req.memory.unsigned_abs())
        .end_users(req.end_users)
        .limit(req.limit)
        .respond_early(req.respond_early)
        .file(req.file);
    settings.set_release(&req.release)?;
    let private = req.private || !req.public && is_private_by_default(&req.schedule, &req.topic);
    let change = StoreRequest {
        name: name.into(),
        upload: req.upload,
        settings,
        origin: Origin { repo: req.repo, branch: req.branch, subfolder: req.subfolder, region },
        triggers: Triggers {
            schedule: req.schedule,
            topic: req.topic,
            after: 0,
            private,
            settings: TriggerSettings::default()
                .group(req.group)
                .max_attempts(req.max_attempts)
                .backoff_ms(req.backoff_ms)
                .max_backoff_ms(req.max_backoff_ms)
                .concurrency(req.concurrency),
        },
        ..StoreRequest::default()
    };
    apply(cx, &req.context, change, &req.source, None).await
}

pub async fn update(cx: Cx, req: UpdateRequest) -> Result<UpdateResponse> {
    let old = inner::call(&cx, LoadRequest::default().name(normal(&req.name))).await?;
    if is_retry(&old.request_id, &req.context) {
        return Ok(UpdateResponse {});
    }
    versions::check(Some(old.function.version.into()), false, req.if_version.into())?;
    let (function, mut settings) = (old.function.clone(), old.settings.clone());
    settings.runtime = or(normal(&req.runtime), &settings.runtime);
    settings.entrypoint = or(req.entrypoint, &settings.entrypoint);
    settings.end_users = req.end_users.unwrap_or(settings.end_users);
    settings.respond_early = req.respond_early.unwrap_or(settings.respond_early);
    settings.limit = req.limit.unwrap_or(settings.limit);
    // New code does not inherit the name of the old.
    if !req.file.is_empty() || !req.source.is_empty() || !req.upload.is_empty() {
        settings.file = req.file;
    }
    settings.set_release(&req.release)?;
    settings.update(req.env_vars, &req.scopes, &req.context);
    for (setting, new) in [(&mut settings.timeout, req.timeout), (&mut settings.memory, req.memory)] {
        *setting = if new == 0 { *setting } else { new.unsigned_abs() };
    }
    let Func { name, id, repo, branch, subfolder, region, schedule, topic, private, .. } = function;
    let had_default = is_private_by_default(&schedule, &topic);
    let (schedule, topic) = (req.schedule.unwrap_or(schedule), req.topic.unwrap_or(topic));
    let becomes_private = !had_default && is_private_by_default(&schedule, &topic);
    let triggers = Triggers {
        schedule,
        topic,
        after: 0,
        private: req.private.unwrap_or(private || becomes_private),
        settings: TriggerSettings::default()
            .group(req.group.unwrap_or(function.group))
            .max_attempts(req.max_attempts.unwrap_or(function.max_attempts))
            .backoff_ms(req.backoff_ms.unwrap_or(function.backoff_ms))
            .max_backoff_ms(req.max_backoff_ms.unwrap_or(function.max_backoff_ms))
            .concurrency(req.concurrency.unwrap_or(function.concurrency)),
    };
    let (origin, revision) = (Origin { repo, branch, subfolder, region }, old.revision.clone());
    let change =
        StoreRequest { name, id, revision, upload: req.upload, settings, origin, triggers, ..Default::default() };
    apply(&cx, &req.context, change, &req.source, Some(&old)).await.map(|()| UpdateResponse {})
}

/// Returns whether a function must ask for a public URL, at which anybody could imitate its trigger.
fn is_private_by_default(schedule: &str, topic: &str) -> bool {
    !schedule.trim().is_empty() || !topic.is_empty()
}

/// Checks and stores a version. The code comes from `source`, or from the upload or repository that `change` names. If
/// there is none, the version keeps the code of `old`.
async fn apply(cx: &Cx, caller: &Context, mut change: StoreRequest, source: &str, old: Option<&Loaded>) -> Result<()> {
    let language = language(&change.settings.runtime).ok_or_else(|| unsupported(&change.settings.runtime))?;
    if !source.is_empty() && !change.upload.is_empty() {
        return Err(BAD_SOURCE.because("source and upload: give only one of them"));
    }
    change.settings.check_env()?;
    change.settings.check_rate_limits()?;
    let triggers = &mut change.triggers;
    triggers.schedule = triggers.schedule.trim().into();
    if !triggers.schedule.is_empty() {
        Schedule::parse(&triggers.schedule).map_err(|why| BAD_SCHEDULE.because(format!("schedule: {why}")))?;
    }
    triggers.settings.group = normal(&triggers.settings.group);
    triggers.settings.check()?;
    authorize(cx, caller, &change.settings, &triggers.topic)?;
    let wanted_id = ids::wanted(cx, &change.name, triggers.private).await?;
    if !source.is_empty() || !change.upload.is_empty() {
        // Forget the repository, because the next update would otherwise replace this code with the repository's code.
        change.origin = Origin::default().region(change.origin.region);
    }
    let code = match change.origin.repo.as_str() {
        "" => decode(source, language)?,
        _ => repo::code(cx, caller, &mut change, language).await?,
    };
    // Scripts compile in milliseconds, so they are checked now and their errors are returned in the reply.
    change.is_checked = language != Language::Wasm && change.upload.is_empty();
    match old {
        _ if !change.is_checked => {}
        Some(old) if code.is_empty() => {
            invoke::check(cx, caller, &old.clone().settings(change.settings.clone())).await?
        }
        _ => {
            let (label, read) = (invoke::label(&change.name), || async { Ok(code.clone()) }.boxed());
            Guest { label, settings: &change.settings, digest: &digest(&code), code: &read }.check(cx, caller).await?;
        }
    }
    let triggers = &mut change.triggers;
    if !triggers.topic.is_empty() {
        let end = service_event::PlaceRequest { topic: triggers.topic.clone(), ..Default::default() };
        triggers.after = inner::call(cx, end).await?.after;
    }
    if !code.is_empty() {
        change.upload = upload(cx, &change.name, &code).await?;
    }
    match wanted_id {
        Some(id) if change.id.is_empty() => change.id = ids::claim_for(cx, &change.name, &id).await?,
        Some(_) => {}
        None => change.id.clear(),
    }
    inner::call(cx, change.account(cx.account().to_string()).request_id(caller.request_id.clone())).await.map(drop)
}

pub async fn rollback(cx: Cx, req: RollbackRequest) -> Result<RollbackResponse> {
    let load = LoadRequest::default().name(normal(&req.name));
    let current = inner::call(&cx, load.clone()).await?;
    let version = match req.version {
        _ if is_retry(&current.request_id, &req.context) => {
            return Ok(RollbackResponse { version: current.function.version });
        }
        0 => {
            let all = inner::call(&cx, VersionsRequest { name: load.name.clone() }).await?.versions;
            Record::previous(all.iter().map(|one| one.version), current.function.version)?
        }
        version => version,
    };
    let target = inner::call(&cx, load.clone().version(version)).await?;
    authorize(&cx, &req.context, &target.settings, &target.function.topic)?;
    let request_id = req.context.request_id;
    inner::call(&cx, SwitchRequest { name: load.name, version, revision: current.revision, request_id }).await
}

/// The job that compiles a version which was stored unchecked.
pub async fn build(job: Job, req: BuildRequest) -> Result<()> {
    let loaded = job.call(LoadRequest { name: req.name.clone(), version: req.version }).await?;
    let why = match invoke::check(&job, &Context::default(), &loaded).await {
        Ok(()) => String::new(),
        Err(error) if error.is_refusal() => error.detail,
        Err(error) => return Err(error),
    };
    job.call(FinishRequest { name: req.name, version: req.version, why }).await.map(drop)
}

fn authorize(cx: &Cx, caller: &Context, settings: &Settings, topic: &str) -> Result<()> {
    if invoke::is_declared_trigger(&settings.entrypoint, topic) {
        return settings.authorize(cx, caller, &[TOPIC_SCOPE, TABLE_SCOPE]);
    }
    settings.authorize(cx, caller, if topic.is_empty() { &[] } else { &[TOPIC_SCOPE] })
}

async fn upload(cx: &Cx, name: &str, code: &[u8]) -> Result<String> {
    let upload = digest(code);
    for (piece, at) in code.chunks(PIECE_BYTES).zip((0..).step_by(PIECE_BYTES)) {
        let content = Bytes(piece.into());
        inner::call(cx, UploadRequest { name: name.into(), upload: upload.clone(), at, content }).await?;
    }
    Ok(upload)
}

fn decode(source: &str, language: Language) -> Result<Vec<u8>> {
    if language != Language::Wasm {
        return Ok(source.into());
    }
    let source = source.trim_start_matches('\u{feff}');
    if source.trim_start().starts_with(['(', ';']) {
        return Ok(source.into());
    }
    let compact: String = source.split_whitespace().collect();
    let decoded = base64::engine::general_purpose::STANDARD.decode(compact);
    decoded.map_err(|why| BAD_SOURCE.because(format!("source: WebAssembly must be text or base64 ({why})")))
}

fn unsupported(runtime: &str) -> Error {
    let build = match runtime {
        "" => return BAD_RUNTIME.because("invalid runtime: use js, ts or wasm"),
        _ if runtime.starts_with("python") => "`componentize-py`",
        _ if runtime.starts_with("go") => "`GOOS=wasip1 GOARCH=wasm go build`",
        _ if runtime.starts_with("dotnet") => "`componentize-dotnet`",
        _ if runtime.starts_with("rust") => "`cargo build --target wasm32-wasip2`",
        _ => "your language's WebAssembly tools",
    };
    BAD_RUNTIME.because(format!(
        "invalid runtime: {runtime} is not available. Use js or ts, or build a wasi:http component or a WASI command \
         with {build} and deploy it with the runtime wasm"
    ))
}
