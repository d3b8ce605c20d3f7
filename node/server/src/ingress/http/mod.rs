//! The HTTP listener. It serves calls, WebSockets, files, health checks and the console, over HTTP/1.1 and HTTP/2 on
//! one port.
//!
//! | path | token | response |
//! |---|---|---|
//! | `/v1/{service}/{Endpoint}`, `/v1/{service}/{Service}/{Endpoint}` | yes | the reply or the error; for a stream, one line for each item |
//! | the same as a WebSocket (GET with `Upgrade`, CONNECT on HTTP/2) | yes | one text frame for each item; the client's first text frame is the request |
//! | `/v1/_/streams` as a WebSocket | for each stream | many streams on one connection: see `multiplex` |
//! | `/v1/_/rpc` as a WebSocket | yes | the RPC protocol: see `tunnel` |
//! | `PUT`, `GET`, `HEAD`, `DELETE /v1/file/PROJECT/PATH` | yes | a file's bytes, of any size: see `files` |
//! | `GET /v1/_/outcome/{request id}` | yes | what became of the calls with this id (P6); `?fence=1` makes that final |
//! | `GET /healthz` | no | 200 while the process runs |
//! | `GET /readyz` | no | 200 once calls are served, otherwise 503 and what the node waits for. With `?caught_up`, it also waits for its replicas |
//! | `GET /status` | yes | the cluster as this node sees it |
//! | `POST /mcp`, `/mcp/compact` | yes | endpoints as tools for agents, if the node was started with `--mcp` |
//! | `GET /metrics` | yes | this node's metrics in OpenMetrics |
//! | `GET /` | no | `{"version": "…"}`, or the console for a browser |
//! | `/console/…` | no | the console's files, and the service descriptions that it shows |
//! | `GET /openapi.json` | no | OpenAPI 3.1 of all services |
//! | `GET /account.openapi.json` | no | OpenAPI 3.1 of the `account` endpoints |
//! | `GET /packages.openapi.json` | yes | OpenAPI 3.1 of the account's installations |
//! | `GET /client.js` | no | the JavaScript client, as one module |
//! | `GET /docs/…`, `/llms.txt` | no | the pages of the manual, and their index |
//! | `/publicapi/explore/{Index,Search,API,ListCategories,Pricing}` | no | the catalogue as M3O's clients browse it |
//! | `/u/…`, `/files/…`, `/space/…` and others | no | the services' public routes: see [`public_routes`] |
//! | `/fn/ID/…` | no | the response of a function |
//! | `/apps/ID/…`, and every path on an app's own host | no | the response of an app |
//! | `/.well-known/acme-challenge/TOKEN` | no | the answer to an ACME challenge for the cluster's certificates |
//! | any `OPTIONS` | no | an empty 200 |
//!
//! A body is JSON, `application/x-www-form-urlencoded` or `multipart/form-data`, and may be compressed with gzip or
//! deflate. It must arrive within 30 s. Unless the endpoint allows more, it holds at most 8 MiB as text (10 MiB as
//! multipart) and 1 MiB once it is encoded in binary.
//!
//! | request header | meaning |
//! |---|---|
//! | `Authorization` | `Bearer TOKEN`, or Basic with the token as password; a browser's WebSocket uses `Sec-WebSocket-Protocol` |
//! | `Idempotency-Key` | the request id, under which the call runs once |
//! | `Commons-Timeout-Ms` | the time limit, like Connect's `Connect-Timeout-Ms`; 10,000 by default and 60,000 at most, except for functions |
//! | `Commons-Stale-Ok: true` | a read may use this node's rows as they are, and is then marked `Commons-Stale: true` (P22) |
//! | `Commons-Release` | the release of the page that calls |
//!
//! An error has the headers `Commons-Outcome` and `Commons-Source`, and `Retry-After` if a retry may help.

mod admitted;
mod body;
mod call;
mod charged_body;
mod charged_input;
mod client_address;
mod client_module;
mod compress;
mod connection;
mod connection_guard;
mod console;
mod cors;
mod docs;
mod encoding;
mod explore;
pub(super) mod files;
mod handshake;
mod headers;
mod https;
mod installed;
mod keys;
pub mod mcp;
mod metrics;
mod middleware;
mod multipart;
mod multiplex;
mod openapi;
mod origin;
mod outcome;
mod public;
pub mod public_routes;
mod query;
mod reply;
mod routes;
mod socket;
mod stream;
mod timeout_stream;
pub mod tls;
mod tunnel;

pub use client_address::{Peer, parse_proxy};
pub(crate) use connection::Limits;
pub use cors::parse_origin;
pub(crate) use https::Https;
pub use ipnet::IpNet;
#[doc(hidden)]
pub use openapi::account as describe_account;

use crate::ingress::IngressState;
use crate::shutdown::Stop;
use std::io;
use std::sync::Arc;
use tokio::net::TcpListener;

/// Serves until `stop`, then lets the calls in flight finish.
pub async fn serve(
    listener: TcpListener,
    ingress: Arc<IngressState>,
    routes: public_routes::Routes,
    tls: Option<tls::Tls>,
    stop: Stop,
) -> io::Result<()> {
    serve_within(listener, None, ingress, routes, tls, Limits::default(), stop).await
}

/// Like [`serve`], with other limits. If there is an `https` listener, `tls` applies only to that one.
pub(crate) async fn serve_within(
    listener: TcpListener,
    https: Option<TcpListener>,
    ingress: Arc<IngressState>,
    routes: public_routes::Routes,
    tls: Option<tls::Tls>,
    limits: Limits,
    stop: Stop,
) -> io::Result<()> {
    let middleware = middleware::Middleware::new(ingress, Some(routes));
    let Some(https) = https else { return connection::serve(listener, tls, middleware, limits, stop).await };
    // The two listeners share the node's limit of open files, so they divide the connection limit between them.
    let quarters = |count: usize| Limits { connections: (limits.connections / 4).max(1) * count, ..limits };
    let plain = connection::serve(listener, None, middleware.clone(), quarters(1), stop.clone());
    let (plain, secure) = tokio::join!(plain, connection::serve(https, tls, middleware, quarters(3), stop));
    plain.and(secure)
}

#[cfg(test)]
mod tests;
