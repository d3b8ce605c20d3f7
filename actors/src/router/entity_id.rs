//! Determines the id of the entity that a call addresses, and generates one if the call creates the entity.

use crate::call::Call;
use crate::call_id::routing_entity;
use crate::env::Env;
use crate::mutants::Mutant;
use rand::Rng;
use sdk::{Error, Key};
use std::sync::Arc;
use wire::error::reasons;

/// The longest entity id, in bytes.
const ENTITY_BYTES_MAX: usize = 1024;

/// Returns the entity's id. A generated id is the same on every retry under one request id (P12). If `key` is `None`,
/// the key is decoded from the body.
pub(super) fn of(call: &Call, key: Option<Key>, cluster_key: &[u8; 32], env: &dyn Env) -> Result<Arc<str>, Error> {
    match key.map_or_else(|| (call.endpoint.key_of)(&call.body), Ok)? {
        Key::Entity(key) => check_length(call, &key).map(|()| key.into()),
        Key::New if env.has(Mutant::RandomEntity) => Ok(sdk::runtime::uuid(env.random().random()).into()),
        Key::New => Ok(generate(call, cluster_key, env).into()),
        Key::None => Ok("".into()),
    }
}

/// Refuses the id of an entity if it is too long.
pub fn check_length(call: &Call, entity: &str) -> Result<(), Error> {
    if entity.len() > ENTITY_BYTES_MAX {
        return Err(reasons::BAD_BODY.refuse(format!("{}: over {ENTITY_BYTES_MAX} bytes", call.endpoint.key)));
    }
    Ok(())
}

fn generate(call: &Call, cluster_key: &[u8; 32], env: &dyn Env) -> String {
    routing_entity(&call.account, &call.endpoint, &call.request_id, cluster_key)
        .unwrap_or_else(|| sdk::runtime::uuid(env.random().random()))
}
