//! A loopback web server from which an example fetches a picture. The node needs `--outbound private` to reach it.

use anyhow::Result;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;

const PICTURE: &[u8] = include_bytes!("../../../services/support/picture/src/tests/files/square.png");

/// An address that answers once.
pub async fn serve() -> Result<String> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let url = format!("http://{}/cat.png", listener.local_addr()?);
    tokio::spawn(async move {
        let ((mut stream, _), mut asked) = (listener.accept().await?, vec![]);
        while !asked.ends_with(b"\r\n\r\n") {
            asked.push(stream.read_u8().await?);
        }
        let head = format!("HTTP/1.1 200 OK\r\ncontent-length: {}\r\n\r\n", PICTURE.len());
        stream.write_all(&[head.as_bytes(), PICTURE].concat()).await
    });
    Ok(url)
}
