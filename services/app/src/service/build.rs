//! The job that deploys a version. It stores nothing until the new module has answered a request.

use super::bundle::Bundle;
use super::{ids, queries, serve};
use crate::api::*;
use futures::FutureExt;
use guest::gateway::Context;
use guest::http::HttpRequest;
use guest::logs;
use guest::run::Guest;
use sdk::blob::PIECE_BYTES;
use sdk::prelude::*;
use service_support_source::archive::{self, Files};
use service_support_source::repo::Repo;

pub async fn build(job: Job, req: BuildRequest) -> Result<()> {
    // A branch can change between attempts, so each attempt uses its own request ids and starts from scratch.
    let cx = job.under(&format!(" build {} {}", job.id(), job.attempt()));
    let loaded = cx.call(LoadRequest { name: req.name.clone(), version: req.version }).await?;
    let mut finish = FinishRequest::default().name(req.name).deployment(req.deployment).attempt(job.attempt());
    let mut logged = vec![];
    match deploy(&cx, &loaded, &mut finish, &mut logged).await {
        Ok(()) => {}
        Err(error) if error.is_refusal() => {
            let why = &error.detail[..error.detail.floor_char_boundary(WHY_BYTES_MAX)];
            finish = finish.why(why.into());
        }
        Err(error) => return Err(error),
    }
    cx.call(finish.lines(logs::lines(logged))).await.map(drop)
}

async fn deploy(
    cx: &Cx,
    loaded: &Loaded,
    finish: &mut FinishRequest,
    logged: &mut Vec<(String, String)>,
) -> Result<()> {
    if loaded.is_built {
        let code = serve::read_code(cx, loaded).await?;
        return try_module(cx, loaded, &loaded.layout, &code, logged).await;
    }
    let (bundle, branch) = bundle(cx, loaded).await?;
    logged.extend(bundle.notes.iter().map(|note| ("info".into(), note.clone())));
    let code = &bundle.content[..bundle.layout.code_bytes as usize];
    try_module(cx, loaded, &bundle.layout, code, logged).await?;
    let write = WriteRequest::default().name(finish.name.clone()).deployment(finish.deployment.clone());
    let write = write.attempt(finish.attempt);
    cx.call(write.clone()).await?;
    for (piece, at) in bundle.content.chunks(PIECE_BYTES).zip((0..).step_by(PIECE_BYTES)) {
        cx.call(write.clone().at(at).content(Bytes(piece.into()))).await?;
    }
    for files in bundle.files.chunks(FILES_PER_WRITE) {
        cx.call(write.clone().files(files.into())).await?;
    }
    (finish.layout, finish.branch) = (Some(bundle.layout), branch);
    Ok(())
}

/// Returns the bundle, and the branch that it came from.
async fn bundle(cx: &Cx, loaded: &Loaded) -> Result<(Bundle, String)> {
    let Origin { repo, branch, path, uses_links, is_script } = &loaded.origin;
    if !repo.is_empty() {
        return Repo::parse(cx, repo, branch, path)?.files_with(cx, *uses_links, Bundle::of).await;
    }
    let uploaded = queries::read(cx, loaded, 0, loaded.content.bytes).await?;
    let bundle = if *is_script {
        Bundle::of(Files::from([("app.js".into(), uploaded)]))?
    } else {
        archive::unpack_with(cx, uploaded, |files| Bundle::of(archive::without_top_folder(files))).await?
    };
    Ok((bundle, String::new()))
}

/// Compiles the module, if there is one, and requires a status below 500 for its health request.
async fn try_module(
    cx: &Cx,
    loaded: &Loaded,
    layout: &Layout,
    code: &[u8],
    logged: &mut Vec<(String, String)>,
) -> Result<()> {
    if layout.runtime.is_empty() {
        return Ok(());
    }
    let settings = loaded.settings.clone().runtime(layout.runtime.clone()).timeout(layout.timeout);
    let (label, read) = (serve::label(&loaded.app.name), || async { Ok(code.to_vec()) }.boxed());
    let guest = Guest { label, settings: &settings, digest: &layout.code_digest, code: &read };
    let (base, path) = (ids::addressed(cx, loaded.app.clone())?.url, &layout.health);
    let origin = base.splitn(4, '/').take(3).collect::<Vec<_>>().join("/");
    let request = HttpRequest::default().method("GET".into()).url(origin + path);
    let ran = guest.run(cx, &Context::default(), request).await;
    logged.extend(ran.logs.into_iter().map(|line| (line.level, line.text)));
    match ran.result?.status {
        status @ 500.. => Err(FAILED.because(format!("Failed to start: GET {path} answered with status {status}"))),
        status => {
            logged.push(("info".into(), format!("GET {path} answered with status {status}")));
            Ok(())
        }
    }
}
