//! Content that arrives in pieces before it is deployed. A timer deletes the uploads that are not deployed in time.

use super::{CONTENT, Deployed};
use crate::directory::check_name;
use crate::reasons::BAD_SOURCE;
use sdk::blob::Blob;
use sdk::{Read, Request, Result, Time, Tx};
use std::time::Duration;
use wire::endpoint::kind::Command;

/// The key in [`CONTENT`] under which callers' uploads are stored.
pub const UPLOADS: u32 = 0;
const KEPT_FOR: Duration = Duration::from_secs(3600);
const TIMER: &str = "sweep";

/// What a service accepts as an upload.
pub struct Uploads<R> {
    /// The word that error messages use for the content, such as `archive`.
    pub noun: &'static str,
    pub bytes_max: u64,
    /// Returns the internal command that calls [`Uploads::sweep`] for the guest with this name.
    pub sweep_request: fn(String) -> R,
}

impl<R: Request<Kind = Command>> Uploads<R> {
    /// Stores a piece, and returns how many bytes of the upload have arrived.
    pub fn add(&self, tx: &mut Tx, upload: &str, at: i64, piece: &[u8]) -> Result<i64> {
        check_name(tx.key())?;
        if upload.is_empty() {
            return Err(BAD_SOURCE.because("upload: choose an id for the upload"));
        }
        let bytes = tx.upload(&CONTENT, &UPLOADS, upload, at.unsigned_abs(), piece)?.blob.bytes;
        if bytes > self.bytes_max {
            return Err(BAD_SOURCE.because(format!("the {} may have at most {} MiB", self.noun, self.bytes_max >> 20)));
        }
        if tx.timer(TIMER)?.is_none() {
            self.sweep_after(tx, tx.now())?;
        }
        Ok(bytes as i64)
    }

    /// Deletes the uploads that have expired.
    pub fn sweep(&self, tx: &mut Tx) -> Result<()> {
        let before = Time(tx.now().0 - KEPT_FOR.as_nanos() as i64 + 1);
        tx.drop_uploads(&CONTENT, before)?.map_or(Ok(()), |oldest| self.sweep_after(tx, oldest))
    }

    fn sweep_after(&self, tx: &mut Tx, begun: Time) -> Result<()> {
        tx.set_timer(TIMER, begun.plus(KEPT_FOR), (self.sweep_request)(tx.key().into()))
    }
}

/// Ends a caller's upload and returns its content, which must not be empty.
pub fn take<D: Deployed>(tx: &mut Tx, upload: &str) -> Result<Blob> {
    let missing = || BAD_SOURCE.because(format!("upload: there is no upload {upload:?} for this {}", D::NOUN));
    Some(end(tx, UPLOADS, upload)?).filter(|blob| blob.bytes > 0).ok_or_else(missing)
}

/// Ends the upload `name` that is stored under `key` in [`CONTENT`], and returns its content.
pub fn end(tx: &mut Tx, key: u32, name: &str) -> Result<Blob> {
    let upload = tx.upload(&CONTENT, &key, name, 0, &[])?;
    tx.end_upload(&CONTENT, &key, name, &upload, None).map(|()| upload.blob)
}
