//! Files for everybody, at `/files/ACCOUNT/PROJECT/PATH`.

use super::api::*;
use super::commands::{CONTENT, FILES};
use sdk::prelude::*;
use sdk::public::{Route, Served, Visit};

pub static ROUTE: Route = Route::owned("files");
/// Which version of a file is public, and its media type: what is written there later is private unless it says otherwise.
pub static PUBLIC: Table<String, (i64, String)> = Table::new("public");

/// Stands for the project without a name; no other can be called so.
const UNNAMED: &str = "~";
const CACHED_SECS: u32 = 3600;

/// Opens this version of a file to everybody; its address.
pub fn publish(tx: &mut Tx, path: &String, version: i64, content: &[u8]) -> Result<String> {
    if !Route::carries(path) {
        return Err(BAD_PATH.because("invalid path: a public file's has no segment \".\" and no control character"));
    }
    tx.put_at(&PUBLIC, path, &(version, service_support_common::media::sniff(content, path, "").into()))?;
    url(tx, path, version)
}

/// Empty unless the file is public.
pub fn url(rows: &impl Read, path: &String, version: i64) -> Result<String> {
    let project = if rows.key().is_empty() { UNNAMED } else { rows.key() };
    let public = media_type(rows, path, version)?;
    Ok(public.map(|_| rows.links().to(&ROUTE, &format!("{project}{path}"))).unwrap_or_default())
}

fn media_type(rows: &impl Read, path: &String, version: i64) -> Result<Option<String>> {
    Ok(rows.get_at(&PUBLIC, path)?.filter(|(public, _)| *public == version).map(|(_, media_type)| media_type))
}

pub fn request(visit: &Visit) -> Result<ServeRequest> {
    let (project, path) = visit.path.split_once('/').ok_or_else(not_found)?;
    let project = if project == UNNAMED { "" } else { project };
    Ok(ServeRequest { project: project.into(), path: path.into(), at: visit.at })
}

/// A private file is as good as none.
pub fn serve(view: &View, req: ServeRequest) -> Result<Served> {
    let path = format!("/{}", req.path);
    let about = view.get_at(&FILES, &path)?.ok_or_else(not_found)?;
    let media_type = media_type(view, &path, about.version)?.ok_or_else(not_found)?;
    Ok(Served::blob(view, &CONTENT, &path, &about.blob, req.at, &media_type)?.cached(CACHED_SECS))
}

fn not_found() -> Error {
    NOT_FOUND.because("file not found")
}
