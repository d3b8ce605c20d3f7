//! Serves `POST /mcp`, which offers endpoints as tools for agents (Model Context Protocol, streamable HTTP).
//!
//! It is off unless the node is started with `--mcp SCOPES`. There are no sessions, so any node answers any request,
//! with one JSON response. Clients of the older revisions, which begin with `initialize`, are served too. OAuth,
//! resources, prompts and streaming tools are not supported. A client sends an ordinary token.

mod compact;
mod tools;

use super::{body, origin, reply};
use crate::VERSION;
use crate::accounts::{Caller, scope};
use crate::ingress::{Catalogue, IngressState, METHOD, NO_SUCH_PATH, TEXT_BYTES_MAX, json, scopes};
use axum::extract::{Request, State};
use axum::http::{HeaderMap, Method, StatusCode, header, request::Parts};
use axum::response::{IntoResponse, Response};
use base64::{Engine as _, engine::general_purpose::STANDARD};
use serde_json::{Value, json};
use std::sync::Arc;
use wire::Error;

/// Where three tools take the place of one for each endpoint.
pub(super) const COMPACT_PATH: &str = "/mcp/compact";
/// Several clients refuse a server that has more tools.
const USUAL_TOOLS_MAX: usize = 128;
/// The supported protocol revisions, newest first. All except the newest begin with `initialize`.
const REVISIONS: [&str; 4] = ["2026-07-28", "2025-11-25", "2025-06-18", "2025-03-26"];
const REVISION_HEADER: &str = "mcp-protocol-version";
const REVISION_META: &str = "io.modelcontextprotocol/protocolVersion";
const CAPABILITIES_META: &str = "io.modelcontextprotocol/clientCapabilities";
/// How long a client may keep the list of tools.
const TTL_MS: u64 = 60_000;
const INSTRUCTIONS: &str = "The tools call endpoints of Commons services. Replies carry 64-bit integers as strings. An error's \
    `outcome` says whether the call ran; if it is `unknown`, repeat a write only under the same `_request_id`.";

const PARSE_ERROR: i32 = -32700;
const INVALID_REQUEST: i32 = -32600;
const METHOD_NOT_FOUND: i32 = -32601;
const INVALID_PARAMS: i32 = -32602;
const INTERNAL_ERROR: i32 = -32603;
const HEADER_MISMATCH: i32 = -32020;
const UNSUPPORTED_REVISION: i32 = -32022;

/// A protocol error. A service's error is returned as the tool's result instead, so that the model can read it.
struct ProtocolError {
    status: StatusCode,
    code: i32,
    message: String,
}

/// Checks one of the scopes of `--mcp` against `services`.
pub fn parse_scope(scope: &str, services: &[sdk::Service]) -> Result<String, String> {
    if [Some(scope::ADMIN), Some(crate::accounts::SERVICE)].contains(&scope.split(':').next()) {
        return Err("only the catalogue's services are offered as tools".into());
    }
    scopes::check(scope, &Catalogue::new(services)).map(|()| scope.into()).map_err(|error| error.detail)
}

/// Warns the operator if `/mcp` offers more tools than clients usually accept.
pub(crate) fn warn_of_long_list(ingress: &IngressState) {
    let tools = tools::count(ingress);
    if tools > USUAL_TOOLS_MAX {
        tracing::warn!(tools, "many clients accept only {USUAL_TOOLS_MAX} MCP tools; connect them to {COMPACT_PATH}");
    }
}

pub async fn answer(State(ingress): State<Arc<IngressState>>, request: Request) -> Response {
    serve(&ingress, request).await.unwrap_or_else(|error| reply::error(&error.at("mcp")))
}

async fn serve(ingress: &IngressState, request: Request) -> Result<Response, Error> {
    if ingress.mcp.is_empty() {
        return Err(
            NO_SUCH_PATH.refuse("MCP is off on this node: start it with --mcp SCOPES, such as --mcp cache,wallet:read")
        );
    }
    let (parts, raw_body) = request.into_parts();
    if parts.method != Method::POST {
        let refused = METHOD.refuse("this MCP server has no sessions and no event stream: use POST").at("mcp");
        return Ok(([(header::ALLOW, "POST")], reply::error(&refused)).into_response());
    }
    let caller = origin::enter(ingress, &parts, None).await?;
    let mut arriving = ingress.gate.arriving();
    let bytes = body::bytes(&parts.headers, raw_body, TEXT_BYTES_MAX, &mut arriving).await?;
    let revision = header(&parts.headers, REVISION_HEADER).map(str::to_string);
    let (id, result) = match json::text(&bytes).and_then(json::parse) {
        Err(error) => (Value::Null, Err(ProtocolError::malformed(PARSE_ERROR, error.detail))),
        // This is a notification. None of them requires any action from a server without sessions.
        Ok(message) if message["method"].is_string() && message.get("id").is_none() => {
            return Ok(StatusCode::ACCEPTED.into_response());
        }
        Ok(message) => (message["id"].clone(), result(ingress, &caller, parts, message).await),
    };
    Ok(match result {
        Ok(result) => {
            reply::sensitive(reply::json(StatusCode::OK, &json!({"jsonrpc": "2.0", "id": id, "result": result})))
        }
        Err(ProtocolError { status, code, message }) => {
            let mut error = json!({"code": code, "message": message});
            if code == UNSUPPORTED_REVISION {
                error["data"] = json!({"supported": REVISIONS, "requested": revision});
            }
            reply::json(status, &json!({"jsonrpc": "2.0", "id": id, "error": error}))
        }
    })
}

async fn result(
    ingress: &IngressState,
    caller: &Caller,
    parts: Parts,
    mut message: Value,
) -> Result<Value, ProtocolError> {
    let is_newest = check(&parts.headers, &message)? == Some(REVISIONS[0]);
    let is_compact = parts.uri.path() == COMPACT_PATH;
    let (params, server) = (message["params"].take(), json!({"name": "commons", "version": VERSION}));
    let mut result = match message["method"].as_str().unwrap_or_default() {
        "server/discover" => json!({
            "supportedVersions": REVISIONS, "capabilities": {"tools": {}}, "instructions": INSTRUCTIONS,
            "cacheScope": "private", "ttlMs": TTL_MS,
        }),
        "initialize" if !is_newest => json!({
            "protocolVersion": REVISIONS[1..].iter().find(|ours| params["protocolVersion"] == **ours).unwrap_or(&REVISIONS[1]),
            "capabilities": {"tools": {}}, "instructions": INSTRUCTIONS, "serverInfo": server,
        }),
        "ping" if !is_newest => json!({}),
        "tools/list" => {
            let tools = if is_compact { Ok(compact::list()) } else { tools::list(ingress, caller).await };
            let tools = tools.map_err(|error| ProtocolError {
                status: StatusCode::SERVICE_UNAVAILABLE,
                code: INTERNAL_ERROR,
                message: error.detail,
            })?;
            json!({"tools": tools, "cacheScope": "private", "ttlMs": TTL_MS})
        }
        "tools/call" => {
            let result = match is_compact {
                true => compact::call(ingress, caller, &parts, params).await,
                false => tools::call(ingress, caller, &parts, params).await,
            };
            let message = "name: there is no such tool; tools/list returns the available tools".into();
            result.ok_or(ProtocolError { status: StatusCode::OK, code: INVALID_PARAMS, message })?
        }
        _ => {
            // To an older client 404 means that its session has ended.
            let status = if is_newest { StatusCode::NOT_FOUND } else { StatusCode::OK };
            return Err(ProtocolError {
                status,
                code: METHOD_NOT_FOUND,
                message: "this server offers tools and nothing else".into(),
            });
        }
    };
    if is_newest {
        result["resultType"] = "complete".into();
        result["_meta"] = json!({"io.modelcontextprotocol/serverInfo": server});
    }
    Ok(result)
}

/// Validates a request, and returns the revision that it names.
fn check<'a>(headers: &'a HeaderMap, message: &Value) -> Result<Option<&'a str>, ProtocolError> {
    let (id, params) = (&message["id"], &message["params"]);
    if message["jsonrpc"] != "2.0" || !message["method"].is_string() || !(id.is_string() || id.is_number()) {
        return Err(ProtocolError::malformed(
            INVALID_REQUEST,
            "one JSON-RPC 2.0 request is expected, with a method and an id",
        ));
    }
    let (revision, body_revision) = (header(headers, REVISION_HEADER), &params["_meta"][REVISION_META]);
    if revision == Some(REVISIONS[0]) && !(body_revision.is_string() && params["_meta"][CAPABILITIES_META].is_object())
    {
        let message = format!("params._meta must hold {REVISION_META} and {CAPABILITIES_META}");
        return Err(ProtocolError::malformed(INVALID_PARAMS, message));
    }
    if !body_revision.is_null() {
        // A gateway may make decisions based on these headers, so the body must agree with them.
        for (name, value) in
            [(REVISION_HEADER, body_revision), ("mcp-method", &message["method"]), ("mcp-name", &params["name"])]
        {
            if !value.is_null() && decoded_header(headers, name).as_deref() != value.as_str() {
                return Err(ProtocolError::malformed(
                    HEADER_MISMATCH,
                    format!("the header {name} must match the value in the body"),
                ));
            }
        }
    }
    match revision.is_none_or(|revision| REVISIONS.contains(&revision)) {
        true => Ok(revision),
        false => Err(ProtocolError::malformed(UNSUPPORTED_REVISION, "unsupported protocol version")),
    }
}

fn header<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    headers.get(name)?.to_str().ok()
}

/// Reads a header. Clients may send `Mcp-Name` as `=?base64?…?=`, and must do so if the name is not plain ASCII.
fn decoded_header(headers: &HeaderMap, name: &str) -> Option<String> {
    let value = header(headers, name)?;
    match value.strip_prefix("=?base64?").and_then(|rest| rest.strip_suffix("?=")) {
        Some(encoded) if name == "mcp-name" => String::from_utf8(STANDARD.decode(encoded).ok()?).ok(),
        _ => Some(value.into()),
    }
}

impl ProtocolError {
    fn malformed(code: i32, message: impl Into<String>) -> ProtocolError {
        ProtocolError { status: StatusCode::BAD_REQUEST, code, message: message.into() }
    }
}
