//! The files of `db`'s records. They are written like other objects, but no public endpoint can name or list them, and
//! only `db` deletes them.

use super::rows::{Object, RECORD_FILE, not_found};
use super::{commands, handlers, links, queries};
use crate::api::*;
use sdk::Retry;
use sdk::prelude::*;
use sdk::public::{PublicRequest, Served};
use service_db::record_files::*;
use service_support_common::inner::{as_own, call};
use std::time::Duration;
use wire::error::reasons::BAD_FIELD;

const RETRY_WAITS: [Duration; 4] =
    [Duration::from_secs(1), Duration::from_mins(1), Duration::from_mins(30), Duration::from_hours(6)];
/// An upload that begins just before its link expires can go on for a while.
const LAST_UPLOAD: Duration = Duration::from_hours(25);

pub fn register(service: Service) -> Service {
    service
        .row(&RECORD_FILE)
        .handler(serve)
        .gather(Listing::of(&RECORD_FILE, list_entry).prefix(|req| &req.prefix))
        .job(empty_folder)
        .command(open)
        .handler(write)
        .query(|view, req: ReadRecordFileRequest| queries::piece(view, first_piece(req)))
        .command(|tx, _: RemoveRecordFileRequest| tx.delete_all().map(|()| RecordFileChanged {}))
        .command(remove_folder)
        .route(&DOWNLOAD, download)
        .route(&UPLOAD, upload)
}

fn first_piece(ReadRecordFileRequest { name, at }: ReadRecordFileRequest) -> PieceRequest {
    PieceRequest { name, at, ..Default::default() }
}

fn list_entry(name: &str, _: Object, _: &RecordFileNamesRequest) -> Option<String> {
    Some(name.into())
}

fn open(tx: &mut Tx, req: OpenRecordFileRequest) -> Result<OpenedRecordFile> {
    let until = tx.now().plus(UPLOAD_LIFETIME);
    let etag = commands::open(tx, Terms::default(), req.max_bytes, until)?;
    Ok(OpenedRecordFile { url: tx.links().signed(&UPLOAD, &format!("{etag}{}", req.name), until) })
}

async fn write(cx: Cx, req: WriteRecordFileRequest) -> Result<RecordFileChanged> {
    handlers::write_pieces(&cx, req.name, Terms::default(), &req.content.0).await.map(|_| RecordFileChanged {})
}

fn upload(visit: &PublicRequest) -> Result<ReceiveRequest> {
    let mut request = links::upload(visit)?;
    request.part.name.insert(0, '/');
    Ok(request)
}

fn download(visit: &PublicRequest) -> Result<ServeRecordFileRequest> {
    let side = |name: &str| match visit.param(name) {
        "" => Ok(0),
        given => given.parse().map_err(|_| BAD_FIELD.because(format!("{name}: must be a number of pixels"))),
    };
    let piece = ReadRecordFileRequest { name: format!("/{}", visit.path), at: visit.at };
    let (fit, format) = (visit.param("fit").into(), visit.param("format").into());
    let variant = RecordVariantRequest { piece, w: side("w")?, h: side("h")?, fit, format };
    Ok(ServeRecordFileRequest { variant, etag: visit.etag.clone() })
}

async fn serve(cx: Cx, ServeRecordFileRequest { variant, etag }: ServeRecordFileRequest) -> Result<Served> {
    if variant.w > 0 || variant.h > 0 || !variant.format.is_empty() {
        return call(&cx, variant).await;
    }
    let request = PieceRequest { etag, ..first_piece(variant.piece) };
    if request.etag.is_empty() {
        return call(&cx, request).await;
    }
    // The download has been admitted, and the content of an etag never changes.
    wire::endpoint::decode(&cx.read_immutable(request).await.map_err(as_own)?)
}

fn remove_folder(tx: &mut Tx, req: RemoveRecordFolderRequest) -> Result<RecordFileChanged> {
    if !is_record_file(&req.folder) {
        return Err(not_found());
    }
    tx.start("empty", EmptyRecordFolderRequest { folder: req.folder.clone() }, Retry::after(&RETRY_WAITS))?;
    if !req.is_repeated {
        tx.set_timer("repeat", tx.now().plus(LAST_UPLOAD), req.is_repeated(true))?;
    }
    Ok(RecordFileChanged {})
}

async fn empty_folder(job: Job, req: EmptyRecordFolderRequest) -> Result<()> {
    let mut request = RecordFileNamesRequest::default().prefix(req.folder);
    loop {
        let RecordFileNamesResponse { names, cursor } = job.under(" names").call(request.clone()).await?;
        for name in names {
            // Another attempt finds other names, so each call has a request id of its own.
            let id = name.split('/').nth(3).unwrap_or_default();
            job.under(id).call(RemoveRecordFileRequest { name: name.clone() }).await?;
        }
        if cursor.is_empty() {
            return Ok(());
        }
        request.cursor = cursor;
    }
}
