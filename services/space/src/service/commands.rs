//! The commands that write objects. A write stores its pieces where no read sees them, and then one command makes the
//! content and its description visible together.

use super::links;
use super::rows::*;
use crate::api::*;
use sdk::blob::{self, Blob, WRONG_PLACE};
use sdk::prelude::*;
use sdk::public::Served;
use service_db::record_files::is_record_file;
use service_support_common::{lifetime, media};
use std::time::Duration;

/// How long an incomplete write is kept. This equals the lifetime of its request id, under which it can be resumed.
const PENDING_FOR: Duration = Duration::from_secs(86_400);
const RETIRED_FOR: Duration = Duration::from_secs(15 * 60);
/// The name of the upload. It is empty because each etag has only one upload.
const ONLY: &str = "";

pub fn begin(tx: &mut Tx, req: BeginRequest) -> Result<CreateResponse> {
    let BeginRequest { name, terms, content, last } = req;
    if !is_record_file(&name) {
        check_name(&name)?;
    }
    let url = links::permanent(&tx.links(), &name, &terms.visibility);
    let etag = open(tx, terms, OBJECT_BYTES_MAX, tx.now())?;
    part(tx, PartRequest { name, etag: etag.clone(), at: 0, content, last })?;
    Ok(CreateResponse { url, etag })
}

pub fn upload(tx: &mut Tx, req: UploadRequest) -> Result<UploadResponse> {
    check_name(&req.name)?;
    let UploadRequest { visibility, content_type, metadata, ttl, expires_in, max_bytes, .. } = req;
    let terms = Terms { visibility, content_type, metadata, ttl, ..Terms::default() };
    let until = links::until(tx, expires_in);
    let etag = open(tx, terms, if max_bytes == 0 { OBJECT_BYTES_MAX } else { max_bytes }, until)?;
    Ok(UploadResponse { url: links::signed(tx, &links::UPLOAD, &etag, until) })
}

/// Creates a pending write that must begin by `latest`, and returns its etag.
pub fn open(tx: &mut Tx, terms: Terms, bytes_max: i64, latest: Time) -> Result<String> {
    is_public(&terms.visibility)?;
    replaced(tx, &terms)?;
    let etag = format!("{:016x}{:016x}", tx.random(), tx.random());
    tx.put_at(&PENDING, &etag, &Pending { terms, bytes_max: bytes_max.unsigned_abs() })?;
    discard_at(tx, &etag, latest.plus(PENDING_FOR))?;
    Ok(etag)
}

/// Returns the object that this write would replace, or an error if the write is not allowed to replace it.
fn replaced(tx: &Tx, terms: &Terms) -> Result<Option<Object>> {
    match matching(tx, &terms.if_match)? {
        Some(_) if !terms.replaces => Err(ALREADY_EXISTS.because("Object already exists")),
        old => Ok(old),
    }
}

fn matching(tx: &Tx, if_match: &str) -> Result<Option<Object>> {
    let object = tx.get(object_row(tx))?;
    if !if_match.is_empty() && object.as_ref().is_none_or(|object| object.etag != if_match.trim_matches('"')) {
        return Err(CHANGED.because("if_match: the object has changed"));
    }
    Ok(object)
}

/// Handles a request to an upload link.
pub fn receive(tx: &mut Tx, req: ReceiveRequest) -> Result<Served> {
    let place = (req.part.etag.clone(), ONLY.to_string());
    let Some(check) = req.check else {
        let served = part(tx, req.part)?;
        if !served.etag.is_empty() {
            tx.delete_at(&DECLARED, &place)?;
        }
        return Ok(served);
    };
    let Some(Pending { terms, .. }) = tx.get_at(&PENDING, &req.part.etag)? else {
        return ended(tx, &PartRequest { last: true, ..req.part });
    };
    replaced(tx, &terms)?;
    tx.check_upload(&CONTENT, &DECLARED, &place, &check)
}

/// Stores a piece. Returns the number of bytes received and, once the write is complete, the etag.
pub fn part(tx: &mut Tx, req: PartRequest) -> Result<Served> {
    let Some(Pending { terms, bytes_max }) = tx.get_at(&PENDING, &req.etag)? else { return ended(tx, &req) };
    // Check on every piece that the object may be replaced, so that nobody uploads gigabytes only to be refused. Only
    // the check on the last piece is needed for correctness.
    let old = replaced(tx, &terms)?;
    let (at, content) = (req.at.unsigned_abs(), &req.content.0);
    let end = at + content.len() as u64;
    if end > bytes_max {
        return Err(TOO_LARGE.because(format!("the object is over {bytes_max} bytes")));
    }
    let upload = tx.upload(&CONTENT, &req.etag, ONLY, at, content)?;
    let size = upload.blob.bytes;
    if !req.last {
        return Ok(Served { size, ..Served::default() });
    }
    if end != size {
        return Err(
            WRONG_PLACE.refuse(format!("the upload already has {size} bytes, and cannot end at a smaller size"))
        );
    }
    tx.end_upload(&CONTENT, &req.etag, ONLY, &upload, None)?;
    tx.delete_at(&PENDING, &req.etag)?;
    complete(tx, req.etag.clone(), upload.blob, terms, old)?;
    Ok(Served { size, etag: req.etag, ..Served::default() })
}

/// Handles a piece for an upload that has ended. A caller who lost the final response gets the object's size and etag.
/// Further writes are refused.
fn ended(tx: &Tx, req: &PartRequest) -> Result<Served> {
    match tx.get(object_row(tx))?.filter(|object| object.etag == req.etag) {
        Some(_) if req.last || !req.content.0.is_empty() => Err(ALREADY_EXISTS.because("Object already exists")),
        Some(object) => Ok(Served { size: object.blob.bytes, etag: object.etag, ..Served::default() }),
        None => Err(UPLOAD_ENDED.because("the upload has ended, or its object was deleted")),
    }
}

fn complete(tx: &mut Tx, etag: String, blob: Blob, terms: Terms, old: Option<Object>) -> Result<()> {
    let modified = tx.now();
    let created = old.as_ref().map_or(modified, |old| old.created);
    if let Some(old) = old {
        let until = modified.plus(RETIRED_FOR);
        let until = tx.due(object_row(tx))?.map_or(until, |due| due.min(until));
        tx.put_at_until(&RETIRED, &old.etag, &old, until)?;
        discard_at(tx, &old.etag, until)?;
    }
    let due = lifetime::due(tx, terms.ttl);
    match due {
        Some(due) => discard_at(tx, &etag, due)?,
        None => tx.cancel_timer(&etag)?,
    }
    let first = blob::read(tx, &CONTENT, &etag, &blob, 0)?;
    let content_type = media::sniff(&first, tx.key(), &terms.content_type).into();
    let (is_public, metadata) = (is_public(&terms.visibility)?, terms.metadata);
    let row = object_row(tx);
    tx.put_until(row, &Object { etag, blob, content_type, is_public, metadata, created, modified }, due)
}

fn discard_at(tx: &mut Tx, etag: &str, due: Time) -> Result<()> {
    tx.set_timer(etag, due, DiscardRequest { name: tx.key().into(), etag: etag.into() })
}

pub fn discard(tx: &mut Tx, req: DiscardRequest) -> Result<DeleteResponse> {
    // The object's current content is never discarded.
    if tx.get(object_row(tx))?.is_none_or(|object| object.etag != req.etag) {
        tx.delete_at(&PENDING, &req.etag)?;
        tx.delete_at(&RETIRED, &req.etag)?;
        tx.delete_at(&DECLARED, &(req.etag.clone(), ONLY.to_string()))?;
        // All etags have the same length, so no other etag lies in this range.
        tx.delete_blobs(&CONTENT, &req.etag, &format!("{}~", req.etag));
        tx.cancel_timer(&req.etag)?;
    }
    Ok(DeleteResponse {})
}

pub fn delete(tx: &mut Tx, req: DeleteRequest) -> Result<DeleteResponse> {
    check_name(&req.name)?;
    matching(tx, &req.if_match)?;
    tx.delete_all()?;
    Ok(DeleteResponse {})
}
