//! Loopback servers that take the place of the public hosts in examples. The node needs `--outbound private` for them.

use anyhow::Result;
use std::net::SocketAddr;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

pub const PICTURE: &[u8] = include_bytes!("../../../services/support/picture/src/processing/tests/files/square.png");
pub const PAGE: &[u8] = b"<!doctype html><h1>A page</h1>";
pub const FEED: &[u8] = br#"<rss version="2.0"><channel><title>News</title><item><guid>one</guid><title>Hello</title>
    <link>http://localhost/hello</link><description>The first post.</description></item></channel></rss>"#;
const MINECRAFT_STATUS: &str =
    r#"{"version":{"name":"1.21","protocol":767},"description":"Hello","players":{"max":20,"online":0}}"#;

/// Answers every connection until the runtime ends.
async fn serve<F>(answer: impl Fn(TcpStream) -> F + Send + 'static) -> Result<SocketAddr>
where
    F: Future<Output = std::io::Result<()>> + Send + 'static,
{
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let address = listener.local_addr()?;
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            tokio::spawn(answer(stream));
        }
    });
    Ok(address)
}

/// Starts a web server that answers every request with `body`.
pub async fn web(body: &'static [u8]) -> Result<SocketAddr> {
    serve(move |mut stream| async move {
        let mut request = vec![];
        while !request.ends_with(b"\r\n\r\n") {
            request.push(stream.read_u8().await?);
        }
        let head = format!("HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: {}\r\n\r\n", body.len());
        stream.write_all(&[head.as_bytes(), body].concat()).await
    })
    .await
}

/// Starts a server for Minecraft's status protocol. Its packets are short, so each length takes one byte.
pub async fn minecraft() -> Result<SocketAddr> {
    serve(|mut stream| async move {
        loop {
            let mut packet = vec![0; stream.read_u8().await?.into()];
            stream.read_exact(&mut packet).await?;
            let reply = match packet[..] {
                [0] => [&[0, MINECRAFT_STATUS.len() as u8], MINECRAFT_STATUS.as_bytes()].concat(),
                // A ping is echoed, and the handshake has no reply.
                [1, ..] => packet,
                _ => continue,
            };
            stream.write_all(&[&[reply.len() as u8], &reply[..]].concat()).await?;
        }
    })
    .await
}
