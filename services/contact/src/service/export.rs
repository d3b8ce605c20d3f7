//! The `Export` endpoint, which writes one page of the address book as a file.

use super::{csv, vcard};
use crate::api::*;
use sdk::prelude::*;
use service_support_common::inner;

pub async fn export(cx: Cx, req: ExportRequest) -> Result<ExportResponse> {
    let page = ListRequest { limit: BATCH_MAX as u32, cursor: req.cursor, ..ListRequest::default() };
    let ListResponse { contacts, cursor } = inner::call(&cx, page).await?;
    let write = move || match req.format {
        Format::Vcard => contacts.iter().map(vcard::write).collect(),
        Format::Csv => csv::write(&contacts),
    };
    Ok(ExportResponse { content: cx.compute(write).await?, cursor })
}
