//! The RPC handshake, which authenticates the client.

use super::socket::Socket;
use crate::VERSION;
use crate::accounts::Caller;
use crate::ingress::{Identity, IngressState};
use bytes::BytesMut;
use std::io;
use std::net::SocketAddr;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::{Instant, timeout, timeout_at};
use wire::codec;
use wire::error::reasons;
use wire::frame::{Frame, Kind};
use wire::rpc::{Hello, Welcome};
use wire::{Error, Outcome, Reason};

/// The most bytes that are buffered for an unauthenticated client.
const HELLO_BYTES_MAX: usize = 4 << 10;

/// This node belongs to a different cluster than the client expects.
const OTHER_CLUSTER: Reason = Reason::conflict("other_cluster");

/// A client on another machine must use TLS, because its frames and its token could otherwise be read in transit.
const TLS_NEEDED: Reason = Reason::forbidden("tls_needed");

/// How a client has reached the node.
pub enum Origin {
    /// It has connected to the RPC listener from this address, and its hello holds its token.
    Listener(SocketAddr),
    /// The HTTP listener has authenticated it, with this result.
    Tunnel(Box<Result<Caller, Error>>),
}

/// Authenticates the client. A refusal is sent to the client and returned for the log.
pub async fn receive(
    stream: &mut impl Socket,
    input: &mut BytesMut,
    origin: Origin,
    ingress: &IngressState,
    deadline: Instant,
) -> Result<Option<Caller>, String> {
    let frame = match timeout_at(deadline, first_frame(stream, input)).await {
        Ok(frame) => frame?,
        Err(_) => return Err("the peer sent no hello in time".into()),
    };
    // A port scan or a health check disconnects without sending anything.
    let Some(frame) = frame else { return Ok(None) };
    let hello: Hello = match (frame.kind, codec::decode(&frame.payload)) {
        (Kind::Hello, Ok(hello)) => hello,
        (Kind::Hello, Err(why)) => return Err(format!("cannot decode the client's hello: {why}")),
        (kind, _) => return Err(format!("the client began with {kind:?} instead of a hello")),
    };
    match admit(&hello, origin, ingress).await {
        Ok(caller) => {
            let Identity { cluster, node } = ingress.identity;
            let welcome = Welcome { cluster, node, version: VERSION.to_string() };
            let payload = codec::encode(&welcome).map_err(|why| why.to_string())?;
            send(stream, Frame::new(Kind::Welcome, 0, payload)).await.map_err(|error| error.to_string())?;
            tracing::debug!(agent = hello.agent, "a client connected");
            Ok(Some(caller))
        }
        Err(refused) => {
            let why = format!("refused: {}", refused.detail);
            let _ = timeout(Duration::from_secs(1), refuse(stream, &refused)).await;
            Err(why)
        }
    }
}

async fn admit(hello: &Hello, origin: Origin, ingress: &IngressState) -> Result<Caller, Error> {
    let key = Some(hello.token.as_str()).filter(|token| !token.is_empty());
    let caller = match origin {
        Origin::Listener(peer) => {
            let address = peer.ip().to_canonical();
            ingress.access.check(key, address.is_loopback()).await?.with_address(Some(address))
        }
        Origin::Tunnel(caller) => (*caller)?,
    };
    match hello.cluster {
        Some(wanted) if wanted != ingress.identity.cluster => {
            let detail =
                format!("this node belongs to cluster {}, not {wanted}: check the address", ingress.identity.cluster);
            Err(OTHER_CLUSTER.refuse(detail).at("v1"))
        }
        _ => Ok(caller.with_tool(hello.agent.starts_with("commons-tool/").then_some("cli"))),
    }
}

async fn first_frame(stream: &mut impl Socket, input: &mut BytesMut) -> Result<Option<Frame>, String> {
    loop {
        let claimed = input.first_chunk::<4>().map(|bytes| u32::from_le_bytes(*bytes) as usize);
        if claimed.is_some_and(|length| length > HELLO_BYTES_MAX) {
            return Err("the peer does not speak the RPC protocol".into());
        }
        if let Some(frame) = Frame::decode(input).map_err(|why| why.to_string())? {
            return Ok(Some(frame));
        }
        match stream.read_buf(input).await {
            Ok(0) if input.is_empty() => return Ok(None),
            Ok(0) => return Err("the client disconnected in the middle of its hello".into()),
            Ok(_) => {}
            Err(error) if input.is_empty() && error.kind() == io::ErrorKind::ConnectionReset => return Ok(None),
            Err(error) => return Err(error.to_string()),
        }
    }
}

async fn refuse(stream: &mut impl Socket, error: &Error) -> io::Result<()> {
    let payload = codec::encode(error).map_err(io::Error::other)?;
    send(stream, Frame::new(Kind::Error, 0, payload)).await?;
    stream.shutdown().await
}

async fn send(stream: &mut impl Socket, frame: Frame) -> io::Result<()> {
    let mut out = BytesMut::new();
    frame.encode(&mut out);
    stream.write_all(&out).await?;
    // TLS may buffer data that the socket did not accept at once.
    stream.flush().await
}

/// Rejects a connection because too many are open.
pub async fn reject_overloaded(mut stream: impl Socket) {
    let error = reasons::OVERLOADED.refuse("too many connections: try again shortly").retry_after_ms(500).at("v1");
    assert_eq!(error.outcome, Outcome::NotRun);
    let _ = timeout(Duration::from_secs(1), refuse(&mut stream, &error)).await;
}

/// Rejects a client because this node belongs to no cluster yet.
pub async fn reject_without_cluster(mut stream: impl Socket) {
    let detail = "this node belongs to no cluster yet; its log says which nodes it is waiting for";
    let error = reasons::NO_LEADER.refuse(detail).retry_after_ms(500).at("v1");
    let _ = timeout(Duration::from_secs(1), refuse(&mut stream, &error)).await;
}

/// Rejects a client on another machine that connected without TLS.
pub async fn ask_for_tls(mut stream: impl Socket) {
    let detail =
        "clients on other machines must use TLS: give the client the CA certificate that `commons secret ca` prints";
    let error = TLS_NEEDED.refuse(detail).at("v1");
    let _ = timeout(Duration::from_secs(1), refuse(&mut stream, &error)).await;
}
