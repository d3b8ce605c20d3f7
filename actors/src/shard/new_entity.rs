//! Chooses the id of an entity that a command creates under a request id (P12).
//!
//! Such a command is routed by an id that is [derived from its request id](crate::call_id::routing_entity). A request id
//! can be used again after its record has expired, so the entity gets a random id in the same group instead.

use super::command::RunContext;
use super::{Command, Shard};
use rand::{Rng, SeedableRng, rngs::StdRng};
use sdk::runtime::uuid;
use sdk::{Error, Key};
use sha2::{Digest, Sha256};
use std::sync::Arc;

impl Shard {
    /// Returns the entity on which the command must run, unless that is the one by which it was routed.
    pub(super) fn new_entity(&self, command: &Command, on: &RunContext<'_>) -> Result<Option<Arc<str>>, Error> {
        let endpoint = &command.endpoint;
        // The description of the key is checked first, so that other commands are not decoded twice.
        let creates = endpoint.key.ends_with("new") && (endpoint.key_of)(&command.body)? == Key::New;
        if !creates {
            return Ok(None);
        }
        let space = endpoint.space(&command.account);
        let owner = |entity: &str| self.shard_id.layout.owner(space, endpoint.service, entity);
        let seed = Sha256::new().chain_update("entity").chain_update(on.seed).finalize();
        let (mut random, group) = (StdRng::from_seed(seed.into()), owner(&command.entity));
        Ok(std::iter::repeat_with(|| uuid(random.random())).find(|entity| owner(entity) == group).map(Arc::from))
    }
}
