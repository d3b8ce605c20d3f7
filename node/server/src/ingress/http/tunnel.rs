//! Serves the RPC protocol over a WebSocket, so that the CLI and the Rust client work wherever HTTPS does. The handshake
//! is authenticated like any other HTTP request.

use super::connection_guard::ConnectionGuard;
use super::handshake::{self, BAD_HANDSHAKE};
use super::{origin, reply};
use crate::ingress::{IngressState, rpc};
use axum::extract::{Request, State};
use axum::http::request::Parts;
use axum::response::Response;
use client::tunnel;
use std::sync::Arc;

pub async fn answer(State(ingress): State<Arc<IngressState>>, request: Request) -> Response {
    let (parts, _) = request.into_parts();
    if !handshake::is_requested(&parts) {
        return reply::error(&BAD_HANDSHAKE.refuse("this path takes only WebSockets").at("v1"));
    }
    // Anybody can get an end user's token, and an RPC connection may buffer far more than a page needs.
    let caller = origin::enter(&ingress, &parts, None).await.and_then(|caller| match caller.is_end_user() {
        true => Err(sdk::end_user::CLOSED.refuse("this connection needs a secret token").at("v1.blocked")),
        false => Ok(caller),
    });
    handshake::upgrade(parts, tunnel::MESSAGE_BYTES_MAX, async move |socket, mut parts: Parts| {
        let Some(guard) = parts.extensions.remove::<ConnectionGuard>() else { return };
        let (stream, copy) = tunnel::open(socket);
        if let (Err(why), ()) = tokio::join!(rpc::serve_tunnel(stream, caller, ingress, guard.stop()), copy) {
            tracing::debug!(why, "an RPC connection over a WebSocket was closed");
        }
    })
}
