//! Reads the rows of one sheet of an `.xlsx` workbook.

mod cells;

use calamine::{DataRef, Reader, SheetType, SheetVisible, Xlsx, XlsxError};
use serde_json::Value;
use service_support_common::workbook::{File, OLD_MAGIC, Visit, WorkbookReader};
use std::collections::BTreeSet;
use std::io::{self, Read, Seek};

pub const READER: WorkbookReader = WorkbookReader { each_row, check_size };

const COLUMNS_MAX: usize = 1000;
/// A style takes far more memory than its XML does.
const STYLES_DIVISOR: u64 = 32;

fn each_row(file: &mut dyn File, sheet: &str, visit: &mut Visit) -> Result<(), String> {
    let has_placeholders = asks_for_calculation(file);
    let mut workbook = open(file)?;
    let sheet = choose(&mut workbook, sheet)?;
    let uncalculated = uncalculated(&mut workbook, &sheet, has_placeholders).map_err(unreadable)?;
    let mut reader = workbook.worksheet_cells_reader(&sheet).map_err(unreadable)?;
    let (mut number, mut row) = (0, vec![]);
    while let Some((cell, style)) = reader.next_cell_with_style_id().map_err(unreadable)? {
        let format = reader.styles().get(style).and_then(|style| style.number_format.as_ref());
        let value = match uncalculated.contains(&cell.get_position()) {
            true => cells::problem("has a formula without a result: open the file in a spreadsheet, and save it"),
            false => cells::value(cell.get_value(), format.map_or("", |format| &format.format_code)),
        };
        if value.is_null() {
            continue;
        }
        let (own_number, column) = (cell.get_position().0.saturating_add(1), cell.get_position().1 as usize);
        if column >= COLUMNS_MAX {
            return Err(format!("row {own_number}: a row has at most {COLUMNS_MAX} cells"));
        }
        if own_number != number && !row.is_empty() {
            visit(number, std::mem::take(&mut row))?;
        }
        number = own_number;
        row.resize(row.len().max(column + 1), Value::Null);
        row[column] = value;
    }
    if row.is_empty() { Ok(()) } else { visit(number, row) }
}

/// Unpacks every part, because the sizes that an archive states can be false.
fn check_size(file: &mut dyn File, bytes_max: u64) -> Result<(), String> {
    // `each_row` says what is wrong with a file that is no archive.
    let Ok(mut archive) = zip::ZipArchive::new(file) else { return Ok(()) };
    let mut left = bytes_max;
    for at in 0..archive.len() {
        let part = archive.by_index(at).map_err(unreadable)?;
        let is_styles = part.name_raw().to_ascii_lowercase().ends_with(b"styles.xml");
        let allowed = if is_styles { left.min(bytes_max / STYLES_DIVISOR) } else { left };
        let bytes = io::copy(&mut part.take(allowed + 1), &mut io::sink()).map_err(unreadable)?;
        if bytes > allowed {
            return Err("the workbook is too large once it is unpacked: use `commons db import`".into());
        }
        left -= bytes;
    }
    Ok(())
}

fn open<F: Read + Seek>(mut file: F) -> Result<Xlsx<F>, String> {
    let mut head = [0; 4];
    file.rewind().and_then(|()| file.read_exact(&mut head)).and_then(|()| file.rewind()).map_err(unreadable)?;
    if head == OLD_MAGIC {
        return Err("this workbook has a password or the old format .xls: save it as .xlsx without a password".into());
    }
    Xlsx::new(file).map_err(unreadable)
}

fn unreadable(why: impl std::fmt::Display) -> String {
    format!("this is not a readable .xlsx workbook ({why}): save the sheet as .xlsx or CSV, or unpack the archive")
}

fn choose<F: Read + Seek>(workbook: &mut Xlsx<F>, wanted: &str) -> Result<String, String> {
    let sheets: Vec<_> =
        workbook.sheets_metadata().iter().filter(|it| it.typ == SheetType::WorkSheet).cloned().collect();
    if !wanted.is_empty() {
        let names: Vec<String> = sheets.into_iter().map(|sheet| sheet.name).collect();
        let found = names.iter().find(|name| name.to_lowercase() == wanted.to_lowercase());
        return found.cloned().ok_or_else(|| format!("there is no sheet {wanted:?}, but only {names:?}"));
    }
    let mut filled = vec![];
    for sheet in sheets.into_iter().filter(|sheet| sheet.visible == SheetVisible::Visible) {
        if has_values(workbook, &sheet.name).map_err(unreadable)? {
            filled.push(sheet.name);
        }
    }
    match &filled[..] {
        [] => Err("the workbook has no visible sheet with values".into()),
        [only] => Ok(only.clone()),
        _ => Err(format!("the workbook has the sheets {filled:?}: choose one with `sheet` or --sheet")),
    }
}

fn has_values<F: Read + Seek>(workbook: &mut Xlsx<F>, sheet: &str) -> Result<bool, XlsxError> {
    let mut reader = workbook.worksheet_cells_reader(sheet)?;
    while let Some(cell) = reader.next_cell()? {
        if *cell.get_value() != DataRef::Empty {
            return Ok(true);
        }
    }
    Ok(false)
}

/// A library that cannot calculate asks the spreadsheet to do so. XlsxWriter then saves 0 as each result.
fn asks_for_calculation(file: &mut dyn File) -> bool {
    let read = |mut archive: zip::ZipArchive<_>| io::read_to_string(archive.by_name("xl/workbook.xml").ok()?).ok();
    zip::ZipArchive::new(file).ok().and_then(read).is_some_and(|xml| xml.contains(r#"fullCalcOnLoad="1""#))
}

/// Returns the positions of the formulas that have no result.
fn uncalculated<F: Read + Seek>(
    workbook: &mut Xlsx<F>,
    sheet: &str,
    has_placeholders: bool,
) -> Result<BTreeSet<(u32, u32)>, XlsxError> {
    let (mut reader, mut positions) = (workbook.worksheet_cells_reader(sheet)?, BTreeSet::new());
    while let Some(cell) = reader.next_cell_with_formula_metadata()? {
        let is_missing = cell.value == DataRef::Empty || (has_placeholders && cell.value == DataRef::Float(0.0));
        positions.extend((cell.formula.is_some() && is_missing).then_some(cell.pos));
    }
    Ok(positions)
}
