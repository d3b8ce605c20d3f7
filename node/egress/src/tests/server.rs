//! A test server that sends exactly the bytes that a test gives it.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::task::JoinHandle;

/// What the server does after it has sent its response.
#[derive(Clone)]
pub enum Behind {
    /// Does nothing until the client disconnects.
    Waits,
    Closes,
    /// Sends this text repeatedly until the client disconnects.
    Repeats(String),
    /// Sends these bytes and then waits for another request on the same connection.
    Continues(Vec<u8>),
    /// Relays the connection to this port on loopback, as a proxy does.
    Relays(u16),
}

/// The requests and connections that the server has received.
#[derive(Clone, Default)]
struct Seen {
    requests: Vec<String>,
    connections: usize,
    left: usize,
}

/// A running test server. Dropping it stops the server.
pub struct Server {
    at: SocketAddr,
    seen: watch::Sender<Seen>,
    running: JoinHandle<()>,
}

impl Server {
    pub async fn start(answer: impl Fn(&str) -> (String, Behind) + Send + Sync + 'static) -> Server {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a loopback port should be free");
        let (at, seen, answer) = (listener.local_addr().expect("bound"), watch::Sender::default(), Arc::new(answer));
        let tell = seen.clone();
        let running = tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                tell.send_modify(|seen: &mut Seen| seen.connections += 1);
                let (tell, answer) = (tell.clone(), answer.clone());
                tokio::spawn(async move {
                    serve(stream, &|request| {
                        tell.send_modify(|seen| seen.requests.push(request.into()));
                        answer(request)
                    })
                    .await;
                    tell.send_modify(|seen| seen.left += 1);
                });
            }
        });
        Server { at, seen, running }
    }

    pub fn port(&self) -> u16 {
        self.at.port()
    }

    pub fn url(&self, path: &str) -> String {
        format!("http://{}{path}", self.at)
    }

    pub fn received(&self) -> Vec<String> {
        self.seen.borrow().requests.clone()
    }

    pub fn connections(&self) -> usize {
        self.seen.borrow().connections
    }

    /// Waits until the server has received this many requests.
    pub async fn asked(&self, requests: usize) {
        self.sees(|seen| seen.requests.len() >= requests).await;
    }

    /// Waits until every client that connected has disconnected.
    pub async fn left(&self) {
        self.sees(|seen| seen.left == seen.connections).await;
    }

    async fn sees(&self, wanted: impl FnMut(&Seen) -> bool) {
        let mut seen = self.seen.subscribe();
        let waited = tokio::time::timeout(Duration::from_secs(60), seen.wait_for(wanted)).await;
        assert!(waited.is_ok(), "timed out waiting for a client to send a request or disconnect");
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        self.running.abort();
    }
}

/// Answers the requests of one connection.
pub async fn serve(
    mut stream: impl AsyncRead + AsyncWrite + Unpin,
    answer: &(dyn Fn(&str) -> (String, Behind) + Sync),
) {
    while serve_one(&mut stream, answer).await {}
}

/// Answers one request, and returns whether another may follow.
async fn serve_one(
    mut stream: impl AsyncRead + AsyncWrite + Unpin,
    answer: &(dyn Fn(&str) -> (String, Behind) + Sync),
) -> bool {
    let mut received = Vec::new();
    while !is_whole(&received) {
        let mut piece = [0; 4096];
        match stream.read(&mut piece).await {
            Ok(read) if read > 0 => received.extend_from_slice(&piece[..read]),
            _ => return false,
        }
    }
    let (said, behind) = answer(&String::from_utf8_lossy(&received));
    let mut alive = stream.write_all(said.as_bytes()).await.is_ok() && stream.flush().await.is_ok();
    match behind {
        Behind::Closes => _ = stream.shutdown().await,
        Behind::Waits => while matches!(stream.read(&mut [0; 64]).await, Ok(read) if read > 0) {},
        Behind::Repeats(more) => {
            while alive {
                alive = stream.write_all(more.as_bytes()).await.is_ok();
            }
        }
        Behind::Continues(bytes) => return stream.write_all(&bytes).await.is_ok(),
        Behind::Relays(port) => {
            let mut target =
                tokio::net::TcpStream::connect(("127.0.0.1", port)).await.expect("the test's server is running");
            let _ = tokio::io::copy_bidirectional(&mut stream, &mut target).await;
        }
    }
    false
}

fn is_whole(received: &[u8]) -> bool {
    let text = String::from_utf8_lossy(received).to_lowercase();
    let Some((head, body)) = text.split_once("\r\n\r\n") else { return false };
    let length = head.lines().find_map(|line| line.strip_prefix("content-length: "));
    body.len() >= length.and_then(|length| length.parse().ok()).unwrap_or(0)
}
