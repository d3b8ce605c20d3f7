//! Public files, which anyone can fetch at `/files/ACCOUNT/PROJECT/PATH`.

use super::rows::{CONTENT, FILES};
use crate::api::*;
use sdk::prelude::*;
use sdk::public::{PublicRequest, Route, Served};

pub static ROUTE: Route = Route::owned("files");
/// The public version of a file, and its media type. A later version is private unless it is published too.
pub static PUBLIC: Table<String, (i64, String)> = Table::new("public");

/// The URL segment that stands for the project with the empty name. No real project can have this name.
const UNNAMED: &str = "~";
/// How long caches may keep a file under the URL that names its version.
const CACHED_SECS: u32 = 3600;

/// Makes this version of a file public, and returns its URL.
pub fn publish(tx: &mut Tx, path: &String, version: i64, content: &[u8]) -> Result<String> {
    if !Route::carries(path) {
        return Err(BAD_PATH
            .because("invalid path: a public file's path must not contain a \".\" segment or a control character"));
    }
    tx.put_at(&PUBLIC, path, &(version, service_support_common::media::sniff(content, path, "").into()))?;
    url(tx, path, version)
}

/// Returns the file's URL, or an empty string if the file is private.
pub fn url(rows: &impl Read, path: &String, version: i64) -> Result<String> {
    let project = if rows.key().is_empty() { UNNAMED } else { rows.key() };
    let public = media_type(rows, path, version)?;
    let address = || rows.links().to(&ROUTE, &format!("{project}{path}"));
    Ok(public.map(|_| format!("{}?v={version}", address())).unwrap_or_default())
}

fn media_type(rows: &impl Read, path: &String, version: i64) -> Result<Option<String>> {
    Ok(rows.get_at(&PUBLIC, path)?.filter(|(public, _)| *public == version).map(|(_, media_type)| media_type))
}

pub fn request(visit: &PublicRequest) -> Result<ServeRequest> {
    let (project, path) = visit.path.split_once('/').ok_or_else(not_found)?;
    let project = if project == UNNAMED { "" } else { project };
    let version = visit.param("v").parse::<i64>().unwrap_or(0).max(0);
    Ok(ServeRequest { project: project.into(), path: path.into(), at: visit.at, version })
}

/// Serves a public file. A private file gets the same error as a missing one.
pub fn serve(view: &View, req: ServeRequest) -> Result<Served> {
    let path = format!("/{}", req.path);
    let stored = view.get_at(&FILES, &path)?.ok_or_else(not_found)?;
    let media_type = media_type(view, &path, stored.version)?.ok_or_else(not_found)?;
    let max_age = if req.version == stored.version { CACHED_SECS } else { 0 };
    Ok(Served::blob(view, &CONTENT, &path, &stored.blob, req.at, &media_type)?.cached(max_age))
}

fn not_found() -> Error {
    NOT_FOUND.because("file not found")
}
