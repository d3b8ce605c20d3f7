//! Classifies a new connection. Its first bytes distinguish TLS from plain frames, and the TLS handshake distinguishes
//! nodes from clients.

use super::Trust;
use bytes::BytesMut;
use cluster::trust::Protocol;
use std::io::ErrorKind;
use std::net::SocketAddr;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio_rustls::StartHandshake;
use tokio_rustls::rustls::server::{Accepted, Acceptor};
use tokio_rustls::server::TlsStream;

/// The TLS alert "no application protocol" (RFC 7301), in the unencrypted form that is used during the handshake.
const NO_PROTOCOL: &[u8] = &[21, 3, 3, 0, 2, 2, 120];

/// The kind of peer on a new connection.
pub enum Incoming {
    /// A client on this machine without TLS, and the bytes that it has sent so far.
    Plain(TcpStream, BytesMut),
    /// A client on another machine that does not use TLS. It is refused with an explanation.
    RemotePlain(TcpStream),
    /// A client that trusts our certificate.
    Client(TlsStream<TcpStream>),
    /// Another node, which has proved that it holds the cluster's secret.
    Node(TlsStream<TcpStream>),
    /// The peer disconnected early, as a port scan or a health check does.
    Gone,
}

/// Determines the kind of peer. The caller must limit the time that this takes.
pub async fn arrive(mut stream: TcpStream, peer: SocketAddr, trust: &Trust) -> Result<Incoming, String> {
    let mut input = BytesMut::with_capacity(4 << 10);
    let tls = loop {
        if let Some(tls) = is_tls(&input) {
            break tls;
        }
        match stream.read_buf(&mut input).await {
            Ok(0) if input.is_empty() => return Ok(Incoming::Gone),
            Ok(0) => return Err("the client disconnected in the middle of its hello".into()),
            Err(_) if input.is_empty() => return Ok(Incoming::Gone),
            Err(error) => return Err(error.to_string()),
            Ok(_) => {}
        }
    };
    if tls {
        return secure(stream, input, trust).await;
    }
    match peer.ip().to_canonical().is_loopback() {
        true => Ok(Incoming::Plain(stream, input)),
        false => Ok(Incoming::RemotePlain(stream)),
    }
}

/// Returns whether the input begins a TLS handshake, or `None` if more bytes are needed. A TLS handshake record begins
/// with 22, 3, 1..=4. A frame begins with its little-endian length, whose third byte is 0 for every hello.
fn is_tls(input: &[u8]) -> Option<bool> {
    match input {
        [] | [22] | [22, 3] => None,
        [22, 3, minor, ..] => Some((1..=4).contains(minor)),
        _ => Some(false),
    }
}

async fn secure(mut stream: TcpStream, input: BytesMut, trust: &Trust) -> Result<Incoming, String> {
    let accepted = client_hello(&mut stream, input).await?;
    let offered = accepted.client_hello().alpn().into_iter().flatten();
    let negotiated =
        trust.keyring.server_for(offered).filter(|(protocol, _)| *protocol == Protocol::Rpc || trust.nodes.is_some());
    let Some((protocol, config)) = negotiated else {
        let _ = stream.write_all(NO_PROTOCOL).await;
        return Err("the TLS handshake offers no supported protocol (ALPN commons-rpc/1)".into());
    };
    let handshake = StartHandshake::from_parts(accepted, stream).into_stream(config).await;
    match (protocol, handshake) {
        (Protocol::Rpc, Ok(stream)) => Ok(Incoming::Client(stream)),
        (Protocol::Node, Ok(stream)) => Ok(Incoming::Node(stream)),
        // A node that gives up a connection attempt just closes the connection.
        (_, Err(why)) if matches!(why.kind(), ErrorKind::UnexpectedEof | ErrorKind::ConnectionReset) => {
            tracing::debug!(%why, "a peer closed its connection during the TLS handshake");
            Ok(Incoming::Gone)
        }
        (Protocol::Rpc, Err(why)) => Err(format!("the TLS handshake with a client failed: {why}")),
        (Protocol::Node, Err(why)) => Err(format!(
            "the peer is not a node of this cluster ({why}); all nodes need the secret that `commons secret show` prints"
        )),
    }
}

async fn client_hello(stream: &mut TcpStream, mut input: BytesMut) -> Result<Accepted, String> {
    let mut acceptor = Acceptor::default();
    loop {
        let mut unread = &input[..];
        while !unread.is_empty() {
            acceptor.read_tls(&mut unread).map_err(|why| why.to_string())?;
        }
        match acceptor.accept() {
            Ok(Some(accepted)) => return Ok(accepted),
            Ok(None) => {}
            Err((why, mut alert)) => {
                let mut bytes = Vec::new();
                if alert.write_all(&mut bytes).is_ok() {
                    let _ = stream.write_all(&bytes).await;
                }
                return Err(format!("the peer sent an invalid TLS ClientHello: {why}"));
            }
        }
        input.clear();
        match stream.read_buf(&mut input).await {
            Ok(0) => return Err("the peer disconnected during the TLS handshake".into()),
            Ok(_) => {}
            Err(error) => return Err(error.to_string()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_bytes_distinguish_tls_from_plain_frames() {
        for (input, tls) in [
            (&[][..], None),
            (&[22], None),
            (&[22, 3], None),
            (&[22, 3, 1], Some(true)),
            (&[22, 3, 3, 2, 0, 1], Some(true)),
            // The first bytes of a 790-byte hello, of a 22-byte hello, and of a browser's HTTP request.
            (&[22, 3, 0, 0], Some(false)),
            (&[22, 0], Some(false)),
            (b"GET / HTTP/1.1", Some(false)),
        ] {
            assert_eq!(is_tls(input), tls, "{input:?}");
        }
    }
}
