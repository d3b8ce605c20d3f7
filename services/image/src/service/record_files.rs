//! The pictures among the files of `db`'s records, which `space` stores.

use super::public;
use super::variants::{self, Source};
use crate::api::*;
use sdk::blob::PIECE_BYTES;
use sdk::prelude::*;
use sdk::public::Served;
use service_db::record_files::*;
use service_space::{BeginRequest, CHANGED, PartRequest, Terms};
use service_support_common::inner::call;
use service_support_picture::{Kind, WorkMemory, strip_metadata};

/// The formats whose metadata can be removed without changing anything else.
const STRIPPED_TYPES: [&str; 4] = ["image/jpeg", "image/png", "image/webp", "image/gif"];
/// A picture is held in memory while it is worked on.
const PICTURE_BYTES_MAX: u64 = 64 << 20;

async fn describe(cx: &Cx, name: &str) -> Result<Served> {
    Source::RecordFile(name).piece(cx, i64::MAX).await
}

fn check_size(picture: &Served) -> Result<()> {
    if picture.size > PICTURE_BYTES_MAX {
        return Err(TOO_LARGE.because(format!("a picture has at most {PICTURE_BYTES_MAX} bytes")));
    }
    Ok(())
}

pub async fn strip(cx: Cx, StripRecordFileRequest { name }: StripRecordFileRequest) -> Result<RecordFileChanged> {
    let stored = describe(&cx, &name).await?;
    if !STRIPPED_TYPES.contains(&stored.content_type.as_str()) {
        return Ok(RecordFileChanged {});
    }
    check_size(&stored)?;
    let memory = WorkMemory::of(&cx);
    let _both_copies = memory.wait(&cx, Kind::Input, 2 * stored.size).await?;
    let file = Source::RecordFile(&name).read(&cx, &stored).await?;
    let work = move |_: &WorkMemory| strip_metadata(&file).map(|stripped| (stripped != file).then_some(stripped));
    let Some(stripped) = memory.compute(&cx, work).await?? else { return Ok(RecordFileChanged {}) };
    // Only such a call replaces the object, so a changed one has lost its metadata already.
    match replace(&cx.under(&stored.etag), name, stored.etag.clone(), &stripped).await {
        Err(error) if !error.is(&CHANGED) => Err(error),
        _ => Ok(RecordFileChanged {}),
    }
}

async fn replace(cx: &Cx, name: String, if_match: String, content: &[u8]) -> Result<()> {
    let terms = Terms { if_match, replaces: true, ..Terms::default() };
    let etag = call(cx, BeginRequest { name: name.clone(), terms, ..Default::default() }).await?.etag;
    for (at, piece) in (0..).step_by(PIECE_BYTES).zip(content.chunks(PIECE_BYTES)) {
        let (name, etag, last) = (name.clone(), etag.clone(), at + piece.len() == content.len());
        call(cx, PartRequest { name, etag, at: at as i64, content: Bytes(piece.into()), last }).await?;
    }
    Ok(())
}

pub async fn serve_variant(
    cx: Cx,
    RecordVariantRequest { piece, w, h, fit, format }: RecordVariantRequest,
) -> Result<Served> {
    let stored = describe(&cx, &piece.name).await?;
    if !stored.content_type.starts_with("image/") {
        return Err(BAD_EDIT.because("w, h, format: allowed only for a picture"));
    }
    check_size(&stored)?;
    let request = ServeRequest { at: piece.at, w, h, fit: public::fit(&fit)?, format, ..Default::default() };
    variants::serve(&cx, Source::RecordFile(&piece.name), &request, stored).await
}
