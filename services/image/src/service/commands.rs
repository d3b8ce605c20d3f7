//! The commands that store and delete pictures. Each name is an entity. A picture arrives in pieces, and replaces the
//! previous one when its last piece arrives.

use super::public;
use crate::api::*;
use sdk::blob::{Blob, Blobs};
use sdk::prelude::*;
use sdk::public::Served;
use service_support_common::lifetime;
use std::time::Duration;

pub static KEPT: Row<Kept> = Row::new("kept").expiring();
/// The reference to the picture's content. Unlike [`KEPT`], this row does not expire, because it is needed to find and
/// delete the content of an expired picture.
pub static BLOB: Row<Blob> = Row::new("blob");
pub static CONTENT: Blobs<u8> = Blobs::new("pieces", "uploads");

/// The key in [`CONTENT`]. It is constant, because an entity holds only one picture.
const ONLY: &u8 = &0;
/// An unfinished upload is kept for as long as request ids are remembered, so that a retried call can continue it.
const UPLOAD_RETENTION: Duration = Duration::from_hours(25);
/// The names of the timers.
const EXPIRY: &str = "expiry";
const UPLOADS: &str = "uploads";

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Kept {
    details: Details,
    size: u64,
    created: Time,
}

pub fn draw(tx: &mut Tx, _: DrawRequest) -> Result<Drawn> {
    Ok(Drawn { id: tx.new_id() })
}

pub fn put(tx: &mut Tx, req: PutRequest) -> Result<Drawn> {
    let id = if req.upload.is_empty() { tx.new_id() } else { req.upload };
    let upload = tx.upload(&CONTENT, ONLY, &id, req.at.unsigned_abs(), &req.part.0)?;
    if let Some(details) = req.last {
        tx.end_upload(&CONTENT, ONLY, &id, &upload, None)?;
        // The time is also the picture's version, so it must differ from that of the replaced picture.
        let created = Time(tx.get(&KEPT)?.map_or(i64::MIN, |old| old.created.0 + 1).max(tx.now().0));
        remove(tx)?;
        let due = lifetime::due(tx, req.ttl);
        tx.put_until(&KEPT, &Kept { details, size: upload.blob.bytes, created }, due)?;
        tx.put(&BLOB, &upload.blob)?;
        sweep_at(tx, EXPIRY, due)?;
        return Ok(Drawn { id: public::version(created) });
    }
    if tx.timer(UPLOADS)?.is_none() {
        sweep_at(tx, UPLOADS, Some(tx.now().plus(UPLOAD_RETENTION)))?;
    }
    Ok(Drawn { id })
}

pub fn piece(view: &View, req: PieceRequest) -> Result<Piece> {
    let (Kept { details, created, .. }, blob) = view.get(&KEPT)?.zip(view.get(&BLOB)?).ok_or_else(public::not_found)?;
    let served = Served::blob(view, &CONTENT, ONLY, &blob, req.at, &details.content_type)?;
    // Caches must not serve the picture after it expires.
    let left_secs = view.due(&KEPT)?.map_or(u64::MAX, |due| view.now().until(due).as_secs());
    Ok(Piece { served: served.cached(left_secs.min(3600) as u32), details, created })
}

pub fn list_entry(name: &str, Kept { details, size, created }: Kept, _: &BelowRequest) -> Option<Image> {
    Some(Image { name: name.into(), url: String::new(), size, created, details })
}

pub fn delete(tx: &mut Tx, req: DeleteRequest) -> Result<DeleteResponse> {
    if !public::is_own(&tx.links(), &req.url) {
        return Err(FOREIGN_URL.because("URL not recognised for user"));
    }
    remove(tx)?;
    Ok(DeleteResponse {})
}

pub fn sweep(tx: &mut Tx, _: SweepRequest) -> Result<DeleteResponse> {
    if tx.get(&KEPT)?.is_none() {
        remove(tx)?;
    }
    let oldest = tx.drop_uploads(&CONTENT, Time(tx.now().0 - UPLOAD_RETENTION.as_nanos() as i64 + 1))?;
    sweep_at(tx, UPLOADS, oldest.map(|begun| begun.plus(UPLOAD_RETENTION)))?;
    Ok(DeleteResponse {})
}

fn sweep_at(tx: &mut Tx, timer: &str, due: Option<Time>) -> Result<()> {
    due.map_or(Ok(()), |due| tx.set_timer(timer, due, SweepRequest { name: tx.key().into() }))
}

/// Deletes the picture, but not the uploads in progress.
fn remove(tx: &mut Tx) -> Result<()> {
    let Some(blob) = tx.get(&BLOB)? else { return Ok(()) };
    tx.delete_blob(&CONTENT, ONLY, &blob);
    tx.delete(&BLOB)?;
    tx.delete(&KEPT)?;
    tx.cancel_timer(EXPIRY)
}
