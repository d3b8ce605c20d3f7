//! The commands and queries of `file`. Each project is an entity, which holds its files' records by path, and their
//! content in a separate table.

use super::path::{File, Folder, file, folder};
use super::public::{self, PUBLIC};
use super::rows::{CONTENT, DECLARED, FILES, StoredFile};
use crate::api::*;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use sdk::blob::{self, Blob, Upload};
use sdk::hex;
use sdk::memory::{Kind, Reservation, WorkMemory};
use sdk::prelude::*;
use sdk::public::Served;
use std::collections::BTreeMap;
use std::time::Duration;
use wire::error::reasons;

/// An upload that stays unfinished for this long is dropped.
const UPLOAD_RETENTION: Duration = Duration::from_secs(86_400);
/// The timer that drops abandoned uploads.
const CLEANUP_TIMER: &str = "tidy";

fn to_record(project: &str, path: String, stored: StoredFile) -> Record {
    let StoredFile { created, updated, metadata, version, blob } = stored;
    let (project, size) = (project.to_string(), blob.bytes as i64);
    Record { project, path, created, updated, metadata, version, size, ..Record::default() }
}

pub fn read(view: &View, req: ReadRequest) -> Result<ReadResponse> {
    let File(path) = file(&req.project, &req.path)?;
    let stored = view.get_at(&FILES, &path)?.ok_or_else(|| NOT_FOUND.because("file not found"))?;
    if stored.blob.bytes > CONTENT_BYTES_MAX as u64 {
        return Err(TOO_LARGE.because(format!("file over {CONTENT_BYTES_MAX} bytes, use download")));
    }
    let content = blob::read_all(view, &CONTENT, &path, &stored.blob)?;
    let (content, encoding) = match String::from_utf8(content) {
        Ok(text) => (text, Encoding::Text),
        Err(bytes) => (STANDARD.encode(bytes.as_bytes()), Encoding::Base64),
    };
    let url = public::url(view, &path, stored.version)?;
    Ok(ReadResponse {
        file: Record { content, encoding, ..to_record(&req.project, path, stored) },
        public: !url.is_empty(),
        url,
    })
}

pub fn list(view: &View, req: ListRequest) -> Result<ListResponse> {
    let Folder { name, first, end } = folder(&req.project, &req.path)?;
    let sizes = sdk::Limit { default: 1000, max: 1000 };
    let (found, cursor) = view.scan(&FILES).from(&first).before(&end).page(sizes, req.limit, &req.cursor)?;
    let mut files: Vec<Record> =
        found.into_iter().map(|(path, stored)| to_record(&req.project, path, stored)).collect();
    // If the path names a file instead of a folder, only that file is listed.
    if let (true, Some(name)) = (req.cursor.is_empty(), name)
        && let Some(stored) = view.get_at(&FILES, &name)?
    {
        files.insert(0, to_record(&req.project, name, stored));
    }
    Ok(ListResponse { files, cursor })
}

pub fn save(tx: &mut Tx, req: SaveRequest) -> Result<SaveResponse> {
    let Record { project, path, content, created, metadata, encoding, .. } = req.file;
    let File(path) = file(&project, &path)?;
    let content = match encoding {
        Encoding::Text => content.into_bytes(),
        Encoding::Base64 => STANDARD.decode(content).map_err(|_| BAD_CONTENT.because("content: is not base64"))?,
    };
    if content.len() > CONTENT_BYTES_MAX {
        return Err(TOO_LARGE.because(format!("file over {CONTENT_BYTES_MAX} bytes, use upload")));
    }
    if metadata.iter().map(|(key, value)| key.len() + value.len()).sum::<usize>() > 8192 {
        return Err(BAD_CONTENT.because("metadata: over 8192 bytes"));
    }
    check_version(tx, &path, req.if_version)?;
    let blob = tx.put_blob(&CONTENT, &path, &content)?;
    let version = keep(tx, path.clone(), blob, Some((created, metadata)))?;
    let url = if req.public { public::publish(tx, &path, version, &content)? } else { String::new() };
    Ok(SaveResponse { url })
}

/// Checks a request's `if_version`.
fn check_version(tx: &Tx, path: &String, version: i64) -> Result<()> {
    let there = tx.get_at(&FILES, path)?.map(|stored| stored.version);
    match version {
        0 => Ok(()),
        -1 if there.is_none() => Ok(()),
        version if there == Some(version) => Ok(()),
        _ => Err(CHANGED.because("file changed meanwhile")),
    }
}

/// Replaces the file's content, and also its creation time and metadata if `given` is set.
fn keep(tx: &mut Tx, path: String, blob: Blob, given: Option<(Time, BTreeMap<String, String>)>) -> Result<i64> {
    let (old, now) = (tx.get_at(&FILES, &path)?, tx.now());
    if let Some(old) = &old {
        tx.delete_blob(&CONTENT, &path, &old.blob);
    }
    let (asked, metadata) = match (given, &old) {
        (Some((created, metadata)), _) => (created, metadata),
        (None, Some(old)) => (old.created, old.metadata.clone()),
        (None, None) => Default::default(),
    };
    let before = old.as_ref().map_or(now, |old| old.created);
    let created = if asked == Time::default() { before } else { asked };
    // Versions keep increasing after a deletion, so that a resumed download cannot continue with another file.
    let version = old.map_or(0, |old| old.version).max(now.0 / 1000 - 1) + 1;
    tx.put_at(&FILES, &path, &StoredFile { created, updated: now, metadata, version, blob })?;
    Ok(version)
}

pub fn delete(tx: &mut Tx, req: DeleteRequest) -> Result<DeleteResponse> {
    if req.path.is_empty() && req.project.is_empty() {
        return Err(MISSING_BOTH.because("missing path and project"));
    }
    if req.path.is_empty() {
        return Err(MISSING_PATH.because("path: is required. Use / to delete the whole project"));
    }
    let Folder { name, first, end } = folder(&req.project, &req.path)?;
    match name {
        Some(path) if !req.upload.is_empty() => tx.drop_uploads_of(&CONTENT, &path, Some(&req.upload))?,
        Some(path) => {
            check_version(tx, &path, req.if_version)?;
            tx.drop_uploads_of(&CONTENT, &path, None)?;
            if let Some(old) = tx.get_at(&FILES, &path)? {
                tx.delete_blob(&CONTENT, &path, &old.blob);
                tx.delete_at(&FILES, &path)?;
                tx.delete_at(&PUBLIC, &path)?;
            }
        }
        None if req.if_version != 0 => {
            return Err(BAD_PATH.because("if_version applies only to a single file, not to a folder"));
        }
        None => {
            tx.delete_range(&FILES, &first, &end);
            tx.delete_range(&PUBLIC, &first, &end);
            tx.delete_blobs(&CONTENT, &first, &end);
        }
    }
    Ok(DeleteResponse {})
}

pub fn upload(tx: &mut Tx, req: UploadRequest) -> Result<UploadResponse> {
    let File(path) = file(&req.project, &req.path)?;
    let at = req.at.unsigned_abs();
    if at + req.content.0.len() as u64 > FILE_BYTES_MAX {
        return Err(TOO_LARGE.because(format!("file over {FILE_BYTES_MAX} bytes")));
    }
    let upload = tx.upload(&CONTENT, &path, &req.upload, at, &req.content.0)?;
    let bytes = upload.blob.bytes;
    let version = match req.last {
        true if at + req.content.0.len() as u64 != bytes || upload.ended.is_some() => {
            return Err(
                blob::WRONG_PLACE.refuse(format!("last: the upload has received {bytes} bytes, or has already ended"))
            );
        }
        true => end_upload(tx, &path, &req, &upload)?,
        false => upload.ended.unwrap_or(0),
    };
    let is_kept = (!req.last && !req.content.0.is_empty()) || (req.last && is_remembered(&req.upload));
    if is_kept && tx.timer(CLEANUP_TIMER)?.is_none() {
        schedule_cleanup(tx, tx.now())?;
    }
    Ok(UploadResponse { received: bytes as i64, digest: hex(&upload.blob.digest), version })
}

pub fn check_upload(tx: &mut Tx, req: CheckUploadRequest) -> Result<Served> {
    let File(path) = file(&req.project, &req.path)?;
    tx.check_upload(&CONTENT, &DECLARED, &(path, req.upload), &req.check)
}

/// Returns whether an upload with this name is remembered after it finishes, for a caller who lost the last response.
fn is_remembered(name: &str) -> bool {
    !name.is_empty() && !name.starts_with(' ')
}

/// Makes the upload the file's content, and returns the new version.
fn end_upload(tx: &mut Tx, path: &String, req: &UploadRequest, upload: &Upload) -> Result<i64> {
    check_version(tx, path, req.if_version)?;
    let version = keep(tx, path.clone(), upload.blob.clone(), None)?;
    tx.end_upload(&CONTENT, path, &req.upload, upload, is_remembered(&req.upload).then_some(version))?;
    tx.delete_at(&DECLARED, &(path.clone(), req.upload.clone()))?;
    Ok(version)
}

fn schedule_cleanup(tx: &mut Tx, oldest: Time) -> Result<()> {
    let project = tx.key().to_string();
    tx.set_timer(CLEANUP_TIMER, oldest.plus(UPLOAD_RETENTION), TidyRequest { project })
}

pub fn clean_up(tx: &mut Tx, _: TidyRequest) -> Result<DeleteResponse> {
    let before = Time(tx.now().0 - UPLOAD_RETENTION.as_nanos() as i64 + 1);
    if let Some(oldest) = tx.drop_uploads(&CONTENT, before)? {
        schedule_cleanup(tx, oldest)?;
    }
    Ok(DeleteResponse {})
}

pub fn piece(view: &View, req: PieceRequest) -> Result<PieceResponse> {
    let File(path) = file(&req.project, &req.path)?;
    let stored = view.get_at(&FILES, &path)?.ok_or_else(|| NOT_FOUND.because("file not found"))?;
    if req.if_version > 0 && stored.version != req.if_version {
        return Err(CHANGED.because("file changed meanwhile"));
    }
    let content = Bytes(blob::read(view, &CONTENT, &path, &stored.blob, req.at.unsigned_abs())?);
    Ok(PieceResponse { piece: DownloadResponse { size: stored.blob.bytes as i64, version: stored.version, content } })
}

/// Waits for the memory of the pieces that a slow reader leaves in the stream.
async fn reserve_download(cx: &Cx, length: u64) -> Result<Reservation> {
    /// A stream buffers 16 items, and its two ends hold a few more.
    const PIECES_HELD_MAX: u64 = 19;
    /// A stream's code does not know its caller's deadline. This is shorter than the default one.
    const WAIT: std::time::Duration = std::time::Duration::from_secs(8);
    WorkMemory::of(cx).wait_for(cx, WAIT, Kind::Download, length.min(PIECES_HELD_MAX * blob::PIECE_BYTES as u64)).await
}

/// Streams pieces of one version. The first read confirms that version, and the nearest replica serves the others. If
/// the file changes meanwhile, the stream ends with an error.
pub async fn download(cx: Cx, req: DownloadRequest, mut out: Sink<DownloadResponse>) -> Result<()> {
    let DownloadRequest { project, path, from, length, mut if_version } = req;
    let (mut at, mut left) = (from, if length == 0 { i64::MAX } else { length });
    let (mut memory, mut is_confirmed) = (None, false);
    loop {
        let request = PieceRequest { project: project.clone(), path: path.clone(), at, if_version };
        let mut item = read_piece(&cx, request, is_confirmed).await?;
        let (size, version, content): (i64, i64, &[u8]) =
            wire::codec::decode_borrowed(&item).map_err(|why| reasons::BAD_BODY.refuse(why.to_string()))?;
        let rest = left.min(size.saturating_sub(at));
        // A single piece is like any other reply. A longer download waits without its piece, and reads it again.
        if memory.is_none() && rest > blob::PIECE_BYTES as i64 {
            is_confirmed = if_version == version;
            drop(item);
            memory = Some(reserve_download(&cx, rest.unsigned_abs()).await?);
            continue;
        }
        let read = left.min(content.len() as i64);
        if read < content.len() as i64 {
            let content = Bytes(content[..read as usize].to_vec());
            item = wire::endpoint::encode(&DownloadResponse { size, version, content })?.into();
        }
        (at, left, if_version) = (at + read, left - read, version);
        is_confirmed = true;
        let is_last = left == 0 || at >= size;
        // An empty piece is sent too, because it carries the file's size and version.
        if out.send_encoded(item).await.is_err() || is_last {
            return Ok(());
        }
    }
}

/// Returns a piece as an encoded [`DownloadResponse`], which is also the encoding of a [`PieceResponse`].
async fn read_piece(cx: &Cx, request: PieceRequest, is_confirmed: bool) -> Result<bytes::Bytes> {
    let reply = match is_confirmed {
        true => cx.read_immutable(request).await,
        false => cx.call(request).await.and_then(|reply| Ok(wire::endpoint::encode(&reply.piece)?.into())),
    };
    reply.map_err(|error| Error { id: String::new(), ..error })
}
