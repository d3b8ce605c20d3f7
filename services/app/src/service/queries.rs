//! The endpoints that only read.

use super::rows::*;
use super::{domains, ids};
use crate::api::*;
use guest::code::{Code, Piece};
use guest::deployments::uploads::UPLOADS;
use guest::deployments::{CONTENT, Deployed};
use guest::directory::{REGIONS, normal};
use sdk::blob;
use sdk::prelude::*;
use service_support_common::inner;

pub async fn get(cx: Cx, req: GetRequest) -> Result<GetResponse> {
    let loaded = inner::call(&cx, LoadRequest::default().name(normal(&req.name))).await?;
    let source = if loaded.origin.is_script { read(&cx, &loaded, 0, loaded.layout.code_bytes).await? } else { vec![] };
    let app = loaded.app.env_vars(loaded.settings.env).source(String::from_utf8_lossy(&source).into());
    Ok(GetResponse { service: shown(&cx, app, &domains::of_account(&cx).await?)? })
}

pub async fn status(cx: Cx, req: StatusRequest) -> Result<StatusResponse> {
    let loaded = inner::call(&cx, LoadRequest::default().name(normal(&req.name))).await?;
    let app = loaded.app.env_vars(loaded.settings.env);
    Ok(StatusResponse { service: shown(&cx, app, &domains::of_account(&cx).await?)? })
}

pub async fn list(cx: Cx, req: ListRequest) -> Result<ListResponse> {
    let page = inner::call(&cx, PageRequest { limit: req.limit, cursor: req.cursor }).await?;
    let domains = domains::of_account(&cx).await?;
    let services = page.apps.into_iter().map(|app| shown(&cx, app, &domains)).collect::<Result<_>>()?;
    Ok(ListResponse { services, cursor: page.cursor })
}

/// Fills in an app's URLs and domains.
fn shown(cx: &Cx, app: App, domains: &[Attachment]) -> Result<App> {
    let own = domains.iter().filter(|one| one.name == app.name).map(|one| one.domain.clone()).collect();
    ids::addressed(cx, app.custom_domains(own))
}

pub fn page() -> Listing<PageRequest, Record> {
    Listing::of(&APP, |_, record, _| Some(record.shown))
}

pub fn regions(_: &NodeContext, _: RegionsRequest) -> Result<RegionsResponse> {
    Ok(RegionsResponse { regions: REGIONS.map(String::from).into() })
}

pub fn versions(view: &View, _: VersionsRequest) -> Result<VersionsResponse> {
    let current = Record::read(view)?.shown.version;
    let usable = Record::versions(view)?.into_iter().filter(|(_, stored)| stored.is_usable);
    let shown = |(version, stored): (i32, StoredVersion)| Version {
        version,
        created: stored.created,
        bytes: stored.content.bytes as i64,
        current: version == current,
    };
    Ok(VersionsResponse { versions: usable.map(shown).collect() })
}

pub fn logs(view: &View, req: LogsRequest) -> Result<LogsResponse> {
    Ok(LogsResponse { logs: Record::read_log(view, &req.logs_type)? })
}

pub fn load(view: &View, req: LoadRequest) -> Result<Loaded> {
    let (record, version) = Record::load(view, req.version)?;
    Ok(Loaded {
        app: record.shown,
        settings: version.open_settings(view)?,
        content: Code::of(&version.content),
        is_built: version.key != UPLOADS,
        origin: version.origin,
        layout: version.layout,
        revision: record.revision,
        request_id: record.request_id,
    })
}

pub fn find(view: &View, req: FindRequest) -> Result<Found> {
    let key = Record::read_version(view, req.version)?.key;
    let mut found = req.paths.into_iter().filter_map(|path| view.get_at(&FILES, &(key, path)).transpose());
    Ok(Found { file: found.next().transpose()? })
}

/// Reads a piece of a version's content. The request identifies the content by its digest, so that a download in
/// progress continues unchanged when the app is updated.
pub fn read_content(view: &View, req: ReadContentRequest) -> Result<Piece> {
    let mut versions = Record::versions(view)?.into_iter().map(|(_, version)| version);
    let version =
        versions.find(|version| Code::of(&version.content).digest == req.digest && req.at < version.content.bytes);
    let version = version.ok_or_else(|| NOT_FOUND.because("the version has been deleted"))?;
    let mut content = blob::read(view, &CONTENT, &version.key, &version.content, req.at)?;
    content.truncate(req.bytes as usize);
    Ok(Piece::default().content(Bytes(content)))
}

/// Reads `bytes` of a version's content from the offset `at`.
pub async fn read(cx: &Cx, loaded: &Loaded, at: u64, bytes: u64) -> Result<Vec<u8>> {
    let mut content = Vec::with_capacity(bytes as usize);
    while (content.len() as u64) < bytes {
        let (name, digest, done) = (loaded.app.name.clone(), loaded.content.digest.clone(), content.len() as u64);
        let next = ReadContentRequest { name, digest, at: at + done, bytes: bytes - done };
        content.extend(inner::call(cx, next).await?.content.0);
    }
    Ok(content)
}
