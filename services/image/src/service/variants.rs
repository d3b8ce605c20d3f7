//! The resized and converted variants that the URL of a picture can ask for.

use super::edit::{Edit, check_inline};
use crate::api::*;
use sdk::blob::PIECE_BYTES;
use sdk::memory::ContentCache;
use sdk::prelude::*;
use sdk::public::Served;
use service_db::record_files::ReadRecordFileRequest;
use service_support_common::inner::call;
use service_support_picture::{Format, Kind, WorkMemory};
use std::sync::Arc;

/// The name of a stored picture, in this service or in `space`.
#[derive(Clone, Copy)]
pub enum Source<'a> {
    Picture(&'a str),
    RecordFile(&'a str),
}

impl Source<'_> {
    pub async fn piece(self, cx: &Cx, at: i64) -> Result<Served> {
        match self {
            Source::Picture(name) => Ok(call(cx, PieceRequest { name: name.into(), at }).await?.served),
            Source::RecordFile(name) => call(cx, ReadRecordFileRequest { name: name.into(), at }).await,
        }
    }

    /// Reads the whole picture. It fails unless every piece belongs to the one that `first` describes.
    pub async fn read(self, cx: &Cx, first: &Served) -> Result<Vec<u8>> {
        let mut file = Vec::with_capacity(first.size as usize);
        while (file.len() as u64) < first.size {
            let next = self.piece(cx, file.len() as i64).await?;
            if next.etag != first.etag {
                return Err(REPLACED.because("the picture was replaced during the call"));
            }
            file.extend(next.content.0);
        }
        Ok(file)
    }
}

/// Returns a variant from the node's cache, or makes it. The ETag of `first` identifies the stored picture.
pub async fn serve(cx: &Cx, source: Source<'_>, req: &ServeRequest, first: Served) -> Result<Served> {
    let format = (!req.format.is_empty()).then(|| Format::parse("format", &req.format)).transpose()?;
    let edit = Edit::of(&ResizeRequest { width: req.w, height: req.h, fit: req.fit, ..Default::default() })?;
    let part = format!("variant {}x{} {:?} {format:?}", req.w, req.h, req.fit);
    let made =
        ContentCache::of(cx).get_or_load(cx, &first.etag, part, || make(cx, source, &first, edit, format)).await?;
    // Many visitors can ask for a cached variant at once, so each gets a piece at a time. Any other variant is returned
    // whole, because each piece would compute it again.
    Ok(Arc::try_unwrap(made).unwrap_or_else(|cached| piece_of(&cached, req.at)))
}

fn piece_of(whole: &Served, at: i64) -> Served {
    let at = at.unsigned_abs().min(whole.size);
    let rest = &whole.content.0[at as usize..];
    let content = Bytes(rest[..rest.len().min(PIECE_BYTES)].to_vec());
    let (content_type, etag) = (whole.content_type.clone(), whole.etag.clone());
    Served { content_type, etag, size: whole.size, at, content, ..Served::default() }
}

async fn make(cx: &Cx, source: Source<'_>, first: &Served, edit: Edit, format: Option<Format>) -> Result<Served> {
    let memory = WorkMemory::of(cx);
    let input = memory.wait(cx, Kind::Input, first.size).await?;
    // If the CPU pool is full, fail before reading megabytes for an anonymous visitor.
    memory.compute(cx, |_| ()).await?;
    let file = source.read(cx, first).await?;
    let apply = move |memory: &WorkMemory| {
        let _input = &input;
        edit.apply(&file, format, memory)
    };
    let encoded = memory.compute(cx, apply).await??;
    check_inline(&encoded)?;
    Ok(Served::content(&encoded.details.content_type, encoded.file))
}
