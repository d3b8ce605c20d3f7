//! `ReadWorkbook`, with which a page such as the console imports a workbook.

use crate::api::*;
use crate::service::query::merge::PAGE_BYTES;
use sdk::prelude::*;
use sdk::{Reason, Service};
use service_support_common::workbook::WorkbookReader;
use std::io::Cursor;
use wire::Json;

const NO_READER: Reason = Reason::not_implemented("no_workbook_reader");
const UNPACKED_BYTES_MAX: u64 = 32 << 20;
/// About what a reply needs for a cell besides its value.
const FRAMING_BYTES: usize = 4;

pub fn register(service: Service) -> Service {
    let request = ReadWorkbookRequest::default().content(Bytes(include_bytes!("../../data/example.xlsx").into()));
    let row = |number: u32, cells: [serde_json::Value; 2]| WorkbookRow { number, cells: cells.map(Json).into() };
    let rows = vec![row(1, ["name".into(), "age".into()]), row(2, ["Ada".into(), 36.into()])];
    let service = service.handler(read).refuses::<ReadWorkbookRequest>(&[BAD_WORKBOOK, NO_READER]);
    service.example("Read a sheet", request, ReadWorkbookResponse { rows })
}

async fn read(cx: Cx, request: ReadWorkbookRequest) -> Result<ReadWorkbookResponse> {
    let reader = cx.node_context().resource::<WorkbookReader>();
    let reader = *reader.ok_or_else(|| NO_READER.because("reading a workbook needs the whole binary of `commons`"))?;
    let rows = cx.compute(move || rows(reader, &request)).await?;
    Ok(ReadWorkbookResponse { rows: rows.map_err(|why| BAD_WORKBOOK.because(format!("content: {why}")))? })
}

fn rows(
    reader: WorkbookReader,
    ReadWorkbookRequest { content, sheet }: &ReadWorkbookRequest,
) -> Result<Vec<WorkbookRow>, String> {
    (reader.check_size)(&mut Cursor::new(&content.0), UNPACKED_BYTES_MAX)?;
    let (mut rows, mut bytes) = (vec![], 0);
    (reader.each_row)(&mut Cursor::new(&content.0), sheet, &mut |number, cells| {
        bytes += cells.iter().map(|cell| cell.to_string().len() + FRAMING_BYTES).sum::<usize>();
        if bytes > PAGE_BYTES {
            return Err("the sheet has over 4 MiB: use `commons db import`".into());
        }
        rows.push(WorkbookRow { number, cells: cells.into_iter().map(Json).collect() });
        Ok(())
    })?;
    Ok(rows)
}
