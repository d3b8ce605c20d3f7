//! The examples that services declare, as requests to a real node.

use anyhow::Result;
use serde_json::Value;
use wire::Endpoint;

/// Returns an example's request as a caller sends it. The example spells out every field, and empty targets are refused.
pub fn sent(endpoint: &Endpoint, request: &Value) -> Result<Value> {
    Ok(endpoint.request_without_defaults(&(endpoint.request_from_json)(request.clone())?)?)
}
