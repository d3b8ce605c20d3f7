//! The WebSocket handshake, over HTTP/1.1 (RFC 6455) and as an extended CONNECT of HTTP/2 (RFC 8441).

use super::charged_input::ChargedInput;
use super::connection_guard::ConnectionGuard;
use super::reply;
use axum::body::Body;
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode, Version, header, request::Parts};
use axum::response::Response;
use hyper::ext::Protocol;
use hyper::upgrade::{OnUpgrade, Upgraded};
use hyper_util::rt::TokioIo;
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::handshake::derive_accept_key;
use tokio_tungstenite::tungstenite::protocol::{Role, WebSocketConfig};
use wire::Reason;

/// The request asks for a WebSocket, but its handshake is invalid.
pub const BAD_HANDSHAKE: Reason = Reason::bad_request("bad_handshake");
/// The message size limit for an unauthenticated client.
pub const UNAUTHENTICATED_BYTES_MAX: usize = 64 << 10;
/// The size of the read and write buffers. Every socket has them, even an idle one.
const BUFFER_BYTES: usize = 4 << 10;
/// The most that the write buffer grows to, which is room for the largest frame that the node sends. The library answers
/// each ping through this buffer, and skips those answers while it is full.
const WRITE_BUFFER_BYTES_MAX: usize = client::tunnel::MESSAGE_BYTES_MAX + BUFFER_BYTES;

/// An open WebSocket.
pub type Socket = WebSocketStream<Connection>;
pub type Connection = ChargedInput<TokioIo<Upgraded>>;

/// Returns whether the request asks for a WebSocket.
pub fn is_requested(parts: &Parts) -> bool {
    match parts.version {
        Version::HTTP_2 => parts.extensions.get::<Protocol>().is_some_and(|protocol| protocol.as_str() == "websocket"),
        _ => parts.method == Method::GET && header_contains(&parts.headers, header::UPGRADE, "websocket"),
    }
}

/// Returns the token from `Sec-WebSocket-Protocol`, which is the only header that a browser's WebSocket can set.
pub fn key(headers: &HeaderMap) -> Option<&str> {
    protocols(headers).find(|name| name.starts_with("cmn_")).or_else(|| protocols(headers).next())
}

fn protocols(headers: &HeaderMap) -> impl Iterator<Item = &str> {
    let lines = headers.get_all(header::SEC_WEBSOCKET_PROTOCOL).into_iter();
    let names = lines.filter_map(|line| line.to_str().ok()).flat_map(|line| line.split(','));
    names.map(str::trim).filter(|name| !name.is_empty())
}

/// Answers the handshake, and runs `serve` in a task of its own with a socket that takes messages of up to `bytes_max`.
pub fn upgrade<F: Future<Output = ()> + Send>(
    mut parts: Parts,
    bytes_max: usize,
    serve: impl FnOnce(Socket, Parts) -> F + Send + 'static,
) -> Response {
    let (mut response, upgrade) = match open(&mut parts) {
        Ok(opened) => opened,
        Err(wrong) => {
            let mut response = reply::error(&BAD_HANDSHAKE.refuse(wrong).at("v1"));
            response.headers_mut().insert(header::SEC_WEBSOCKET_VERSION, HeaderValue::from_static("13"));
            return response;
        }
    };
    // Browsers disconnect unless the response repeats one of the subprotocols that they offered.
    if let Some(key) = key(&parts.headers).and_then(|key| HeaderValue::from_str(key).ok()) {
        response.headers_mut().insert(header::SEC_WEBSOCKET_PROTOCOL, key);
    }
    let config = WebSocketConfig::default()
        .read_buffer_size(BUFFER_BYTES)
        .write_buffer_size(BUFFER_BYTES)
        .max_write_buffer_size(WRITE_BUFFER_BYTES_MAX)
        .max_message_size(Some(bytes_max))
        .max_frame_size(Some(bytes_max));
    tokio::spawn(async move {
        match upgrade.await {
            Ok(connection) => {
                let backlog = parts.extensions.get::<ConnectionGuard>().map(|guard| guard.backlog.clone());
                let connection = ChargedInput::new(TokioIo::new(connection), backlog, bytes_max);
                serve(WebSocketStream::from_raw_socket(connection, Role::Server, Some(config)).await, parts).await;
            }
            Err(error) => tracing::debug!(%error, "a connection ended during its upgrade to a WebSocket"),
        }
    });
    response
}

fn open(parts: &mut Parts) -> Result<(Response, OnUpgrade), &'static str> {
    if !header_contains(&parts.headers, header::SEC_WEBSOCKET_VERSION, "13") {
        return Err("Sec-WebSocket-Version: must be 13");
    }
    let mut response = Response::new(Body::empty());
    if parts.version != Version::HTTP_2 {
        if !header_contains(&parts.headers, header::CONNECTION, "upgrade") {
            return Err("Connection: must include Upgrade");
        }
        let key = parts.headers.get(header::SEC_WEBSOCKET_KEY).ok_or("Sec-WebSocket-Key: is missing")?;
        let accept = HeaderValue::from_str(&derive_accept_key(key.as_bytes()));
        *response.status_mut() = StatusCode::SWITCHING_PROTOCOLS;
        let headers = response.headers_mut();
        headers.insert(header::CONNECTION, HeaderValue::from_static("upgrade"));
        headers.insert(header::UPGRADE, HeaderValue::from_static("websocket"));
        headers.insert(header::SEC_WEBSOCKET_ACCEPT, accept.map_err(|_| "Sec-WebSocket-Key: is not a valid key")?);
    }
    let upgrade = parts.extensions.remove::<OnUpgrade>().ok_or("this connection cannot become a WebSocket")?;
    Ok((response, upgrade))
}

/// Returns whether the header's comma-separated list contains `word`.
fn header_contains(headers: &HeaderMap, name: header::HeaderName, word: &str) -> bool {
    let lines = headers.get_all(name).into_iter().filter_map(|line| line.to_str().ok());
    lines.flat_map(|line| line.split(',')).any(|item| item.trim().eq_ignore_ascii_case(word))
}
