//! The HTTP door: `POST /v1/{service}/{Endpoint}`, WebSockets, health, status. HTTP/1.1 and 2 on one port.
//!
//! | path | key | answer |
//! |---|---|---|
//! | `/v1/{service}/{Endpoint}`, `/v1/{service}/{Service}/{Endpoint}` | yes | the endpoint's reply, or the error object; a stream as a line an item |
//! | the same as WebSocket (GET with `Upgrade`, CONNECT on HTTP/2) | yes | the first text frame is the request, each item a text frame |
//! | `PUT`, `GET`, `HEAD`, `DELETE /v1/file/PROJECT/PATH` | yes | a file's bytes, of any size: see [`files`] |
//! | `GET /v1/_/outcome/{request id}` | yes | what became of the calls under it (P6): `?fence=1` makes it final |
//! | `GET /healthz` | no | 200 while the process lives |
//! | `GET /readyz` | no | 200 once calls are answered, else 503 and what it waits for |
//! | `GET /status` | yes | the cluster as this node sees it |
//! | `POST /mcp` | yes | endpoints as tools for agents, if the node was started with `--mcp` |
//! | `GET /metrics` | yes | this node's metrics in OpenMetrics |
//! | `GET /` | no | `{"version": "…"}`; browsers get the console |
//! | `/console/…` | no | its files, and the descriptions of services that it shows |
//! | `GET /openapi.json` | no | OpenAPI 3.1 of all services |
//! | `/publicapi/explore/{Index,Search,API,ListCategories,Pricing}` | no | the catalogue as M3O's clients browse it |
//! | `/u/…`, `/files/…`, `/space/…` and the like | no | the services' public routes: see [`public_routes`] |
//! | any `OPTIONS` | no | 200 with nothing in it |
//!
//! Bodies: JSON, `application/x-www-form-urlencoded`, `multipart/form-data` (10 MiB), as they are or in gzip or deflate.
//! 8 MiB as text and 1 MiB in binary, unless the endpoint takes more; they arrive within 30 s.
//!
//! Headers of a call: `Authorization: Bearer KEY` (or Basic, with the key as password; a browser's WebSocket has it in
//! `Sec-WebSocket-Protocol`); `Idempotency-Key`, under which it is done once; `Commons-Timeout-Ms`, how long it may take
//! (10,000 when not said, 60,000 at most; the form is Connect's `Connect-Timeout-Ms`); `Commons-Stale-Ok: true`, a read may
//! be of this node's rows as they are, and then its reply may bear `Commons-Stale: true` (P22). Headers of an error:
//! `Commons-Outcome`, `Commons-Source`, `Retry-After`.

mod body;
mod call;
mod compress;
mod connection;
mod connection_guard;
mod console;
mod cors;
mod encoding;
mod explore;
mod files;
mod handshake;
mod headers;
mod keys;
pub mod mcp;
mod metrics;
mod middleware;
mod multipart;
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

pub use cors::parse_origin;
pub use routes::Peer;

use crate::ingress::IngressState;
use crate::shutdown::Stop;
use std::io;
use std::sync::Arc;
use tokio::net::TcpListener;

/// Serves until `stop`, then lets calls under way finish.
pub async fn serve(
    listener: TcpListener,
    ingress: Arc<IngressState>,
    routes: public_routes::Routes,
    tls: Option<tls::Tls>,
    stop: Stop,
) -> io::Result<()> {
    let middleware = middleware::Middleware::new(ingress, Some(routes));
    connection::serve(listener, tls, middleware, connection::Limits::default(), stop).await
}

#[cfg(test)]
mod tests;
