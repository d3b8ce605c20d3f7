//! Determines the id of the entity that a call addresses, and generates one if the call creates the entity.

use crate::call::Call;
use crate::call_id::CallId;
use crate::env::Env;
use crate::mutants::Mutant;
use hmac::{Hmac, Mac};
use rand::Rng;
use sdk::{Error, Key};
use sha2::Sha256;
use std::sync::Arc;
use wire::error::reasons;
use wire::rpc::RequestId;

/// The longest entity id, in bytes.
const ENTITY_BYTES_MAX: usize = 1024;

/// Returns the entity's id. A generated id is the same on every retry under one request id (P12). If `key` is `None`,
/// the key is decoded from the body.
pub(super) fn of(call: &Call, key: Option<Key>, cluster_key: &[u8; 32], env: &dyn Env) -> Result<Arc<str>, Error> {
    match key.map_or_else(|| (call.endpoint.key_of)(&call.body), Ok)? {
        Key::Entity(key) if key.len() > ENTITY_BYTES_MAX => {
            Err(reasons::BAD_BODY.refuse(format!("{}: over {ENTITY_BYTES_MAX} bytes", call.endpoint.key)))
        }
        Key::Entity(key) => Ok(key.into()),
        Key::New if env.has(Mutant::RandomEntity) => Ok(sdk::runtime::uuid(env.random().random()).into()),
        Key::New => Ok(generate(call, cluster_key, env).into()),
        Key::None => Ok("".into()),
    }
}

fn generate(call: &Call, cluster_key: &[u8; 32], env: &dyn Env) -> String {
    let id = match &call.request_id {
        RequestId::None => return sdk::runtime::uuid(env.random().random()),
        RequestId::Caller(id) => format!("c{}", CallId::parse(id).key()),
        RequestId::Session { client, n, .. } => format!("s{client:032x}{n}"),
    };
    let mut mac = Hmac::<Sha256>::new_from_slice(cluster_key).expect("HMAC takes keys of any length");
    for part in [call.account.as_ref(), call.endpoint.service, call.endpoint.name, &id] {
        mac.update(&(part.len() as u32).to_le_bytes());
        mac.update(part.as_bytes());
    }
    let bytes = mac.finalize().into_bytes();
    sdk::runtime::uuid(bytes[..16].try_into().expect("SHA-256 has 32 bytes"))
}
