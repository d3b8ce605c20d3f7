//! Carries the RPC protocol over a WebSocket, for clients that can reach only a node's HTTP port or a proxy in front of
//! it. The binary messages in each direction form one stream of bytes, and their boundaries mean nothing.

use bytes::Bytes;
use futures::future::BoxFuture;
use futures::{SinkExt, StreamExt};
use std::sync::OnceLock;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, DuplexStream};
use tokio::time::timeout;
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::Message;

/// A connection that can carry the WebSocket.
pub trait Transport: AsyncRead + AsyncWrite + Unpin + Send + 'static {}
impl<S: AsyncRead + AsyncWrite + Unpin + Send + 'static> Transport for S {}

/// A connection that a proxy is opening.
pub type Proxied = BoxFuture<'static, std::io::Result<Box<dyn Transport>>>;

/// Connects to a `HOST:PORT` through the proxy for it, if there is one. The CLI sets this from its environment.
pub static PROXY: OnceLock<fn(String) -> Option<Proxied>> = OnceLock::new();

/// The path of the WebSocket.
pub const PATH: &str = "/v1/_/rpc";
/// The size limit of one message.
pub const MESSAGE_BYTES_MAX: usize = 32 << 10;
/// An idle socket sends a ping this often, so that proxies keep it open.
const PING_EVERY: Duration = Duration::from_secs(20);
/// A peer that takes no message for this long is disconnected.
const SEND_TIMEOUT: Duration = Duration::from_secs(60);

/// Returns the socket as a stream of bytes, and the future that copies between the two until either is closed.
pub fn open<S>(socket: WebSocketStream<S>) -> (DuplexStream, impl Future<Output = ()> + Send)
where
    S: AsyncRead + AsyncWrite + Unpin + Send,
{
    let (outer, inner) = tokio::io::duplex(MESSAGE_BYTES_MAX);
    let ((mut sink, mut messages), (mut reader, mut writer)) = (socket.split(), tokio::io::split(inner));
    let send = async move {
        let mut buffer = vec![0; MESSAGE_BYTES_MAX];
        loop {
            let message = match timeout(PING_EVERY, reader.read(&mut buffer)).await {
                Err(_) => Message::Ping(Bytes::new()),
                Ok(Ok(length @ 1..)) => Message::Binary(Bytes::copy_from_slice(&buffer[..length])),
                Ok(_) => Message::Close(None),
            };
            let is_last = message.is_close();
            if !matches!(timeout(SEND_TIMEOUT, sink.send(message)).await, Ok(Ok(()))) || is_last {
                return;
            }
        }
    };
    let receive = async move {
        loop {
            match messages.next().await {
                // Even if the stream is closed, what was written to it last must still be sent.
                Some(Ok(Message::Binary(bytes))) => drop(writer.write_all(&bytes).await),
                Some(Ok(Message::Ping(_) | Message::Pong(_))) => {}
                _ => return,
            }
        }
    };
    let copy = async move {
        tokio::select! {
            biased;
            () = receive => {}
            () = send => {}
        }
    };
    (outer, copy)
}
