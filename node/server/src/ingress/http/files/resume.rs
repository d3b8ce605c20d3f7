//! Makes sure that an upload stores the file that its sender meant, or nothing.
//!
//! `HEAD` reports an offset one piece before the end of the stored content, so a resumed body overlaps that content and
//! is compared with it. The whole file must also have the length and the `Repr-Digest` (RFC 9530) that any request of
//! the upload has declared.

use super::pieces::Pieces;
use super::window::LastPiece;
use super::{UPLOAD_LENGTH, bad, number};
use axum::http::{HeaderName, header, request::Parts};
use base64::{Engine as _, engine::general_purpose::STANDARD};
use sdk::blob::{PIECE_BYTES, WRONG_PLACE};
use sdk::public::Served;
use sdk::resume::{Check, Declared, Step};
use sha2::{Digest, Sha256};
use wire::Error;

const REPR_DIGEST: HeaderName = HeaderName::from_static("repr-digest");

/// An upload whose service answers checks.
pub trait Checked: Sync {
    fn check(&self, check: Check) -> impl Future<Output = Result<Served, Error>> + Send;
}

/// Returns the offset from which the sender must resume an unfinished upload.
pub fn offset(received: u64) -> u64 {
    received.saturating_sub(1) / PIECE_BYTES as u64 * PIECE_BYTES as u64
}

/// Returns what a request says about the whole file. `end` is where its body ends, if the file ends there too.
pub fn declared(parts: &Parts, end: Option<i64>) -> Result<Declared, Error> {
    let is_compressed = parts.headers.get(header::CONTENT_ENCODING).is_some_and(|coding| coding != "identity");
    let implied = Declared::default().length(end.filter(|_| !is_compressed).unwrap_or(0));
    let stated = Declared { length: number(parts, UPLOAD_LENGTH)?.unwrap_or(0), sha256: sha256(parts)? };
    stated.join(&implied).ok_or_else(|| bad("Upload-Length: must be Upload-Offset plus Content-Length"))
}

fn sha256(parts: &Parts) -> Result<String, Error> {
    if !parts.headers.contains_key(REPR_DIGEST) {
        return Ok(String::new());
    }
    let lines = parts.headers.get_all(REPR_DIGEST).iter().filter_map(|line| line.to_str().ok());
    let text =
        lines.flat_map(|line| line.split(',')).find_map(|one| one.trim().strip_prefix("sha-256=:")?.split(':').next());
    let digest = text.and_then(|text| STANDARD.decode(text).ok()).filter(|digest| digest.len() == 32);
    let rule = "Repr-Digest: must contain sha-256=:BASE64: with the SHA-256 digest of the whole file";
    digest.map(|digest| STANDARD.encode(digest)).ok_or_else(|| bad(rule))
}

/// Refuses a request that describes another file than the upload's first request did. Returns what the two declare.
pub async fn declare(upload: &impl Checked, at: i64, declared: Declared) -> Result<Declared, Error> {
    wire::endpoint::decode(&upload.check(Check { step: Step::Declare, at, declared }).await?.content.0)
}

/// Makes `pieces` compute the digest of the whole file, if one is declared. The content before `at` is read again.
pub async fn start_digest(
    upload: &impl Checked,
    declared: &Declared,
    at: i64,
    pieces: &mut Pieces<'_>,
) -> Result<(), Error> {
    if declared.sha256.is_empty() {
        return Ok(());
    }
    let (mut digest, mut read) = (Sha256::new(), 0);
    while read < at {
        let mut piece = upload.check(Check::default().step(Step::Read).at(read)).await?.content.0;
        if piece.is_empty() {
            return Err(WRONG_PLACE.refuse(format!("Upload-Offset: the upload has only {read} bytes")));
        }
        piece.truncate((at - read) as usize);
        digest.update(&piece);
        read += piece.len() as i64;
    }
    pieces.continue_digest(digest);
    Ok(())
}

/// Checks the file that `last` would complete. If it is not the declared one, the stored content is discarded, because
/// it may now be a mix of two files.
pub async fn verify<R: Sync>(
    upload: &impl Checked,
    declared: &Declared,
    last: &LastPiece<R>,
    digests: Vec<String>,
) -> Result<(), Error> {
    let length = last.at + last.content.len() as i64;
    let problem = if declared.length != 0 && declared.length != length {
        format!("the file has {length} bytes, but the upload was declared to have {}", declared.length)
    } else if !declared.sha256.is_empty() && !digests.contains(&declared.sha256) {
        "the file does not match the Repr-Digest of the upload".to_string()
    } else {
        return Ok(());
    };
    upload.check(Check::default().step(Step::Discard)).await?;
    Err(WRONG_PLACE.refuse(format!("{problem}. Nothing is stored: send the whole file again")))
}
