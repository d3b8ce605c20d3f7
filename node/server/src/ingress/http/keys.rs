//! Serves M3O's routes for API keys, `/v1/api/…`, by translating them to endpoints of `account`.

use super::{call, origin, reply};
use crate::accounts::SERVICE;
use crate::accounts::api::{CreateTokenResponse, ListTokensResponse, Token};
use crate::ingress::{IngressState, NO_SUCH_PATH, TEXT_BYTES_MAX};
use axum::extract::{Request, State};
use axum::http::StatusCode;
use axum::response::Response;
use serde_json::{Value, json};
use std::sync::Arc;
use wire::error::reasons;
use wire::{Error, Outcome};

type Rename = fn(&[u8]) -> serde_json::Result<Value>;

pub async fn answer(State(ingress): State<Arc<IngressState>>, request: Request) -> Response {
    translate(&ingress, request).await.unwrap_or_else(|error| reply::error(&error))
}

async fn translate(ingress: &Arc<IngressState>, request: Request) -> Result<Response, Error> {
    let (endpoint, rename): (_, Rename) = match request.uri().path() {
        "/v1/api/keys/generate" => ("CreateToken", generated),
        "/v1/api/keys/list" => ("ListTokens", listed),
        "/v1/api/keys/revoke" => ("RevokeToken", |_| Ok(json!({}))),
        "/v1/api/apis/list" => {
            origin::enter(ingress, &request.into_parts().0, None).await?;
            let names: Vec<_> = ingress.catalogue.definitions().iter().map(sdk::Service::name).collect();
            return Ok(reply::json(StatusCode::OK, &json!({ "names": names })));
        }
        path => return Err(NO_SUCH_PATH.refuse(format!("No such API: there is no path {path:?}")).at("v1")),
    };
    let response = call::answer(ingress, ingress.catalogue.find(SERVICE, endpoint).cloned(), request).await?;
    if response.status() != StatusCode::OK {
        return Ok(response);
    }
    let native_json = axum::body::to_bytes(response.into_body(), TEXT_BYTES_MAX).await.ok();
    let m3o_json = native_json.and_then(|native_json| rename(&native_json).ok());
    let unreadable = || reasons::PANICKED.refuse("the reply cannot be read").with_outcome(Outcome::Ran).at("v1");
    Ok(reply::sensitive(reply::json(StatusCode::OK, &m3o_json.ok_or_else(unreadable)?)))
}

fn generated(native_json: &[u8]) -> serde_json::Result<Value> {
    let CreateTokenResponse { secret, token } = serde_json::from_slice(native_json)?;
    Ok(json!({"api_key": secret, "api_key_id": token.id}))
}

fn listed(native_json: &[u8]) -> serde_json::Result<Value> {
    let ListTokensResponse { tokens } = serde_json::from_slice(native_json)?;
    let seconds = |time: wire::Rfc3339| (time.0 / 1_000_000_000).to_string();
    let key = |token: Token| {
        json!({
            "id": token.id,
            "description": token.description,
            "created_time": seconds(token.created),
            "scopes": token.scopes,
            "last_seen": seconds(token.last_used.unwrap_or_default()),
        })
    };
    Ok(json!({ "api_keys": tokens.into_iter().map(key).collect::<Vec<_>>() }))
}
