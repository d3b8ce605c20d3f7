//! The handlers and commands of `qr`. Each code is an entity. Its text and its rendered file are separate rows, so that
//! listing does not read the files.

use super::content;
use super::draw::RenderOptions;
use crate::api::*;
use sdk::prelude::*;
use sdk::public::{PublicRequest, Route, Served};
use service_support_picture::{WorkMemory, data_url};
use service_url::{self as url, ShortenRequest};

pub static RECORD: Row<Record> = Row::new("record").index(&BY_AGE);
pub static BY_AGE: Index<Record, i64> = Index::new("by_age", |record| Some(record.created.0));
pub static DRAWING: Row<Bytes> = Row::new("drawing").large();
pub static QR: Route = Route::owned("qr");

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Record {
    text: String,
    format: Format,
    created: Time,
}

pub async fn generate(cx: Cx, req: GenerateRequest) -> Result<GenerateResponse> {
    let (text, options, format) = (content::of(&req)?, RenderOptions::of(&req)?, req.format);
    let link = if req.dynamic { shorten(&cx, &text).await? } else { String::new() };
    let text = if req.dynamic { link.clone() } else { text };
    let encoded = text.clone();
    let drawn = WorkMemory::of(&cx).compute(&cx, move |memory| options.draw(&encoded, memory)).await?;
    if drawn.is_err() && req.dynamic {
        cx.call(url::DeleteRequest { short_url: link.clone(), ..Default::default() }).await.map_err(as_own)?;
    }
    if req.inline {
        let data = match format {
            Format::Terminal => String::from_utf8_lossy(&drawn?).into(),
            _ => data_url(format.content_type(), &drawn?),
        };
        return Ok(GenerateResponse { data, link, ..Default::default() });
    }
    let Kept { id } = cx.call(KeepRequest { text, format, content: Bytes(drawn?) }).await.map_err(as_own)?;
    let qr = cx.links().to(&QR, &format!("{id}.{}", format.extension()));
    Ok(GenerateResponse { qr, id, link, data: String::new() })
}

async fn shorten(cx: &Cx, address: &str) -> Result<String> {
    match cx.call(ShortenRequest { destination_url: address.into() }).await {
        Ok(made) => Ok(made.short_url),
        Err(error) if error.code == 400 => {
            Err(BAD_CONTENT.because(format!("text: a dynamic code needs a valid URL: {}", error.detail)))
        }
        Err(error) => Err(as_own(error)),
    }
}

pub fn keep(tx: &mut Tx, req: KeepRequest) -> Result<Kept> {
    tx.put(&RECORD, &Record { text: req.text, format: req.format, created: tx.now() })?;
    tx.put(&DRAWING, &req.content)?;
    Ok(Kept { id: tx.key().into() })
}

pub async fn codes(cx: Cx, CodesRequest { limit, cursor }: CodesRequest) -> Result<CodesResponse> {
    let mut page = cx.call(AllRequest { limit, cursor }).await.map_err(as_own)?;
    page.codes.iter_mut().for_each(|code| code.file = cx.links().to(&QR, &code.file));
    Ok(page)
}

pub fn list_entry(id: &str, Record { text, format, created }: Record, _: &AllRequest) -> Option<Code> {
    let created = Time(created.0 - created.0 % 1_000_000_000);
    Some(Code { id: id.into(), text, file: format!("{id}.{}", format.extension()), created })
}

pub fn delete(tx: &mut Tx, _: DeleteRequest) -> Result<DeleteResponse> {
    tx.delete(&RECORD)?;
    tx.delete(&DRAWING)?;
    Ok(DeleteResponse {})
}

pub fn request(visit: &PublicRequest) -> Result<ServeRequest> {
    let (id, extension) = visit.path.split_once('.').ok_or_else(|| NOT_FOUND.because("not found"))?;
    Ok(ServeRequest { id: id.into(), extension: extension.into() })
}

pub fn serve(view: &View, req: ServeRequest) -> Result<Served> {
    let record = view.get(&RECORD)?.filter(|record| record.format.extension() == req.extension);
    let (record, drawing) = record.zip(view.get(&DRAWING)?).ok_or_else(|| NOT_FOUND.because("not found"))?;
    Ok(Served::content(record.format.content_type(), drawing.0).immutable())
}

/// Removes the inner endpoint's name from an error, so that it is reported under the endpoint that was called.
fn as_own(error: Error) -> Error {
    Error { id: String::new(), ..error }
}
