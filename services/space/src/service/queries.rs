//! The queries that read one object.

use super::links;
use super::rows::*;
use crate::api::*;
use sdk::prelude::*;
use sdk::public::Served;
use service_support_common::lifetime;

pub fn head(view: &View, _: HeadRequest) -> Result<HeadResponse> {
    described(view)
}

pub fn pin(tx: &mut Tx, _: PinRequest) -> Result<HeadResponse> {
    described(tx)
}

fn described(rows: &impl Read) -> Result<HeadResponse> {
    let object = found(rows)?;
    let (name, visibility, size) = (rows.key().to_string(), object.visibility(), object.blob.bytes as i64);
    let Object { etag, content_type, metadata, created, modified, .. } = object;
    let (url, ttl) =
        (links::permanent(&rows.links(), &name, &visibility), lifetime::left_secs(rows, rows.due(&OBJECT)?));
    let object = HeadObject { name, modified, created, visibility, url, size, content_type, etag, metadata, ttl };
    Ok(HeadResponse { object })
}

pub fn download(view: &View, req: DownloadRequest) -> Result<DownloadResponse> {
    let until = links::until(view, req.expires_in);
    Ok(DownloadResponse { url: links::signed(view, &links::DOWNLOAD, &found(view)?.etag, until) })
}

/// Reads a piece. On the public route, a private object gets the same error as a missing one.
pub fn piece(view: &View, req: PieceRequest) -> Result<Served> {
    let is_open = |object: &Object| object.is_public || !req.if_public;
    let mut object = view.get(object_row(view))?.filter(is_open).ok_or_else(not_found)?;
    if !req.etag.is_empty() && req.etag != object.etag {
        object = view.get_at(&RETIRED, &req.etag)?.filter(is_open).ok_or_else(not_found)?;
    }
    let served = Served::blob(view, &CONTENT, &object.etag, &object.blob, req.at, &object.content_type)?;
    Ok(Served { etag: object.etag, ..served })
}

pub fn list_entry(name: &str, object: Object, req: &NamesRequest) -> Option<ListObject> {
    if !req.without.is_empty() && name.starts_with(&req.without) {
        return None;
    }
    let (visibility, size) = (object.visibility(), object.blob.bytes as i64);
    let Object { etag, content_type, created, modified, .. } = object;
    Some(ListObject { name: name.into(), modified, created, visibility, url: String::new(), size, content_type, etag })
}
