//! The checks that keep a resumed upload from mixing two files.
//!
//! [`Tx::upload`] compares the parts that a sender repeats with the stored ones. It cannot notice a file that differs
//! only before those parts. So the length and the digest that the sender has declared are stored with the upload, and
//! the ingress can read the stored content to verify that digest.

use crate::blob::{self, Blobs, PIECE_BYTES, WRONG_PLACE};
use crate::public::Served;
use crate::{Bytes, Read, Result, Table, Tx};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// How long a declaration is kept. No unfinished upload lasts longer.
const DECLARED_FOR: Duration = Duration::from_hours(8 * 24);

/// The declarations of unfinished uploads, by the key of the row and the name of the upload. The table must be
/// `expiring`.
pub type Declarations = Table<(String, String), Declared>;

wire::api_types! {
    /// What the sender of an upload has said about the whole file.
    pub struct Declared {
        /// The length in bytes, or 0 if it is unknown.
        #[schemars(range(min = 0, max = i64::MAX))]
        pub length: i64,
        /// The SHA-256 digest in base64, or empty if it is unknown.
        #[schemars(length(max = 64))]
        pub sha256: String,
    }

    /// A request about an unfinished upload that adds no content to it.
    pub struct Check {
        /// What to do.
        pub step: Step,
        /// The offset at which the sender continues, or from which to read.
        #[schemars(range(min = 0, max = i64::MAX))]
        pub at: i64,
        /// What the sender declares.
        pub declared: Declared,
    }
}

/// The kinds of [`Check`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Step {
    /// Compare a declaration with that of the upload's first request. The reply's content is the two together, encoded.
    #[default]
    Declare,
    /// Read a stored piece.
    Read,
    /// Delete the stored content, so that the upload starts again.
    Discard,
}

impl Declared {
    /// Returns what the two declarations say together, or `None` if they contradict each other.
    pub fn join(&self, other: &Declared) -> Option<Declared> {
        Some(Declared { length: agreed(&self.length, &other.length)?, sha256: agreed(&self.sha256, &other.sha256)? })
    }
}

/// Returns the value that is not the default, or `None` if there are two different ones.
fn agreed<T: Clone + Default + PartialEq>(a: &T, b: &T) -> Option<T> {
    if *a == T::default() { Some(b.clone()) } else { (*b == T::default() || a == b).then(|| a.clone()) }
}

impl Tx<'_> {
    /// Answers a check of the upload at `place`, which is the key of its row and its name. The caller must delete the
    /// upload's row of `declarations` when the upload ends.
    pub fn check_upload(
        &mut self,
        of: &Blobs<String>,
        declarations: &Declarations,
        place: &(String, String),
        check: &Check,
    ) -> Result<Served> {
        let (key, name) = place;
        let at = check.at.unsigned_abs();
        let stored = self.upload(of, key, name, at, &[])?.blob;
        let content = match check.step {
            Step::Declare if stored.bytes == 0 => {
                // A file of one piece is stored at once, so its upload is never resumed.
                if (1..=PIECE_BYTES as i64).contains(&check.declared.length) {
                    self.delete_at(declarations, place)?;
                } else {
                    let until = self.now().plus(DECLARED_FOR);
                    self.put_at_until(declarations, place, &check.declared, until)?;
                }
                wire::endpoint::encode(&check.declared)?
            }
            Step::Declare => {
                let first = self.get_at(declarations, place)?.unwrap_or_default();
                let rule = "the upload began with a file of another length or digest: start a new upload for this one";
                wire::endpoint::encode(&first.join(&check.declared).ok_or_else(|| WRONG_PLACE.refuse(rule))?)?
            }
            Step::Read => blob::read(self, of, key, &stored, at)?,
            Step::Discard => {
                self.drop_uploads_of(of, key, Some(name))?;
                self.delete_at(declarations, place)?;
                return Ok(Served::default());
            }
        };
        Ok(Served { size: stored.bytes, at, content: Bytes(content), ..Served::default() })
    }
}
