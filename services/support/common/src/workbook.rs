//! The interface to the reader of `.xlsx` workbooks. Only the whole binary links that reader, which keeps a first build short.

use serde_json::Value;
use std::io::{Read, Seek};

/// The first bytes of a workbook, which is a ZIP archive.
pub const MAGIC: &[u8] = b"PK\x03\x04";
/// The first bytes of a workbook that has a password, or the format of Excel 2003.
pub const OLD_MAGIC: &[u8] = b"\xd0\xcf\x11\xe0";

pub trait File: Read + Seek {}

impl<T: Read + Seek> File for T {}

/// Takes the number and the cells of a row.
///
/// A cell is null, a text, a number, a boolean, or an object with the `problem` that keeps it from being read. Dates and
/// times are texts such as `2024-01-31 09:15:00`.
pub type Visit<'a> = dyn FnMut(u32, Vec<Value>) -> Result<(), String> + 'a;

/// A node has it as a resource.
#[derive(Clone, Copy, Debug)]
pub struct WorkbookReader {
    /// Visits each row of the named sheet that is not empty. The name may be empty if only one visible sheet has values.
    pub each_row: fn(&mut dyn File, &str, &mut Visit) -> Result<(), String>,
    /// Fails if the workbook unpacks to more than this many bytes.
    pub check_size: fn(&mut dyn File, u64) -> Result<(), String>,
}
