//! A command as it waits in a shard's mailbox.

use super::ReplyTo;
use bytes::Bytes;
use sdk::{Endpoint, Error, Tx};
use std::sync::Arc;
use std::time::Instant;
use wire::rpc::RequestId;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

/// The type-erased function of a command endpoint.
pub type RunCommand = Arc<dyn Fn(&mut Tx, &[u8]) -> Result<Vec<u8>, Error> + Send + Sync>;

/// A command that waits to be run.
pub struct Command {
    pub account: Arc<str>,
    pub entity: Arc<str>,
    pub endpoint: Endpoint,
    pub run: RunCommand,
    pub request_id: RequestId,
    pub body: Bytes,
    pub deadline: Instant,
    /// Set while the disk is full. The command is rejected with this error, unless it has already run.
    pub disk_full: Option<Error>,
    pub reply: ReplyTo,
}

impl Command {
    /// The number of bytes that this command counts against a mailbox's limit.
    pub fn size_bytes(&self) -> usize {
        self.body.len() + self.entity.len() + 256
    }

    /// A hash of the account and the entity.
    pub fn entity_hash(&self) -> u64 {
        xxh3_64_with_seed(self.entity.as_bytes(), xxh3_64(self.account.as_bytes()))
    }
}
