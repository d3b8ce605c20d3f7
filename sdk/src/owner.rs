//! An account as a service may know it: to be kept and compared, and to say nothing.

use crate::runtime::seal::{derive, frame};
use serde::{Deserialize, Serialize};

/// An account, in rows of entities that all accounts share ([`Read::caller`](crate::Read::caller)). Made under the cluster's
/// own key: nobody can tell from it who that is, nor make one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Owner([u8; 16]);

impl Owner {
    /// Stands in an export, which is of no cluster.
    pub(crate) const NOBODY: Owner = Owner([0; 16]);

    pub(crate) fn of(key: &[u8; 32], account: &str) -> Owner {
        Owner(*derive(key, &frame(&[b"owner", account.as_bytes()])).first_chunk().expect("32 bytes"))
    }
}
