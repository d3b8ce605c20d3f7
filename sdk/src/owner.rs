//! [`Owner`], an opaque identifier of an account that a service can store and compare.

use crate::runtime::seal::{derive, frame};
use serde::{Deserialize, Serialize};

/// Identifies an account in the rows of shared entities. See [`Read::caller`](crate::Read::caller). It is derived with
/// the cluster's data key, so it cannot be forged and does not reveal the account's name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Owner([u8; 16]);

impl Owner {
    /// The placeholder that replaces the owner in an export, because an export must not depend on a cluster's key.
    pub(crate) const NOBODY: Owner = Owner([0; 16]);

    pub(crate) fn of(key: &[u8; 32], account: &str) -> Owner {
        Owner(*derive(key, &frame(&[b"owner", account.as_bytes()])).first_chunk().expect("32 bytes"))
    }
}
