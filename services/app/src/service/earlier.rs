//! Finds the hashed code of an app's other versions, which a tab that was opened before a deployment may still load.

use super::{caching, rules};
use crate::api::*;
use guest::site::PATH_BYTES_MAX;
use sdk::prelude::*;
use service_support_common::inner;

/// Returns the file at `path` with the newest kept version that has it. `current` does not have it.
pub async fn find(cx: &Cx, current: &Loaded, path: &str) -> Result<Option<(File, Loaded)>> {
    if path.len() > PATH_BYTES_MAX || !outlives_its_version(&current.layout, path) {
        return Ok(None);
    }
    match search(cx, &current.app.name, path).await {
        // A deployment has just deleted the oldest version.
        Err(error) if error.is(&NOT_FOUND) => Ok(None),
        found => found,
    }
}

async fn search(cx: &Cx, name: &str, path: &str) -> Result<Option<(File, Loaded)>> {
    for Version { version, .. } in inner::call(cx, VersionsRequest::default().name(name.into())).await?.versions {
        let find = FindRequest { name: name.into(), version, paths: vec![path.into()] };
        if let Some(file) = inner::call(cx, find).await?.file {
            return Ok(Some((file, inner::call(cx, LoadRequest { name: name.into(), version }).await?)));
        }
    }
    Ok(None)
}

/// The current version's `app.toml` decides, so that a deployment can withdraw a file with `no-store`.
fn outlives_its_version(layout: &Layout, path: &str) -> bool {
    let absolute = format!("/{path}");
    let headers = rules::headers(layout, &absolute, path, false);
    let declares =
        |word: &str| headers.iter().any(|header| header.name == "cache-control" && header.value.contains(word));
    !rules::is_route(layout, &absolute)
        && !declares("no-store")
        && caching::is_hashed_code_or_font(path, declares("immutable"))
}
