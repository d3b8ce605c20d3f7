//! Reads the interface that a version of `main` was written for. During a push or a rollback it is not the active one.

use super::contract::comparable;
use super::interface;
use crate::api::*;
use lru::LruCache;
use sdk::prelude::*;
use service_function::{EndpointCall, Loaded};
use std::collections::BTreeMap;
use std::num::NonZeroUsize;
use std::sync::{Arc, Mutex, PoisonError};

const CACHED_MAX: NonZeroUsize = NonZeroUsize::new(1024).unwrap();

/// The [`comparable`] declarations by endpoint. Code that was deployed by hand has none.
type Declarations = Option<Arc<BTreeMap<String, String>>>;

/// The declarations that a node has read, by the digest of their code.
struct Cache(Mutex<LruCache<String, Declarations>>);

impl Default for Cache {
    fn default() -> Cache {
        Cache(Mutex::new(LruCache::new(CACHED_MAX)))
    }
}

pub async fn declarations(cx: &Cx, main: &Loaded) -> Result<Declarations> {
    let cache = cx.node_context().resources().get_or_default::<Cache>();
    let lock = || cache.0.lock().unwrap_or_else(PoisonError::into_inner);
    let cached = lock().get(&main.code.digest).cloned();
    if let Some(found) = cached {
        return Ok(found);
    }
    let code = Box::pin(EndpointCall::read_code(cx, main)).await?;
    let found = cx.compute(move || parse(&String::from_utf8_lossy(&code))).await??;
    lock().put(main.code.digest.clone(), found.clone());
    Ok(found)
}

fn parse(code: &str) -> Result<Declarations> {
    let Some(json) = code.lines().rev().find_map(|line| line.strip_prefix(MAIN_INTERFACE_COMMENT)) else {
        return Ok(None);
    };
    let own: Interface = serde_json::from_str(json).map_err(|why| BAD_INTERFACE.refuse(format!("main: {why}")))?;
    interface::check(&own)?;
    Ok(Some(Arc::new(own.endpoints.iter().map(|(name, it)| (name.clone(), comparable(it))).collect())))
}
