//! A minimal HTTP/1.1 client, so that a test sees every byte and can send malformed requests.

use anyhow::{Context, Result, bail, ensure};
use serde_json::Value;
use std::net::SocketAddr;
use std::time::Duration;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio::time::timeout;

/// The time limit for a response. A node answers within 60 s, whatever timeout its caller asks for.
const ANSWER_WITHIN: Duration = Duration::from_secs(75);

/// An HTTP client of one node. Each request opens its own connection.
#[derive(Clone, Debug)]
pub struct Http {
    pub at: SocketAddr,
    pub token: Option<String>,
}

/// An HTTP response.
#[derive(Clone, Debug)]
pub struct Reply {
    pub code: u16,
    head: String,
    pub body: Vec<u8>,
}

/// The reason why no response arrived.
#[derive(Debug)]
pub enum Lost {
    /// The connection failed, so nothing was sent.
    NotSent(std::io::Error),
    /// The request may have been sent, so it is unknown whether it took effect.
    Unknown(anyhow::Error),
}

impl std::fmt::Display for Lost {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Lost::NotSent(error) => write!(f, "not sent: {error}"),
            Lost::Unknown(error) => write!(f, "no answer: {error:#}"),
        }
    }
}

impl std::error::Error for Lost {}

impl Http {
    pub fn new(at: SocketAddr, token: Option<String>) -> Http {
        Http { at, token }
    }

    /// Sends `POST /v1/…` with a JSON body.
    pub async fn call(&self, path: &str, body: &Value) -> Result<Reply, Lost> {
        self.post(path, Vec::new(), body).await
    }

    /// Like [`Http::call`], with an `Idempotency-Key` header.
    pub async fn call_with_id(&self, path: &str, body: &Value, key: &str) -> Result<Reply, Lost> {
        self.post(path, vec![("Idempotency-Key", key)], body).await
    }

    /// A deployment gets the longest deadline, because an unoptimised node on a busy machine can need more than the
    /// default one to start the script engine.
    async fn post(&self, path: &str, mut headers: Vec<(&str, &str)>, body: &Value) -> Result<Reply, Lost> {
        headers.extend(path.ends_with("/Deploy").then_some(("Commons-Timeout-Ms", "60000")));
        self.send("POST", path, &headers, body.to_string().as_bytes()).await
    }

    pub async fn get(&self, path: &str) -> Result<Reply, Lost> {
        self.send("GET", path, &[], b"").await
    }

    /// Sends an arbitrary request. A `Host` header in `headers` replaces the default one.
    pub async fn send(&self, method: &str, path: &str, headers: &[(&str, &str)], body: &[u8]) -> Result<Reply, Lost> {
        self.raw(&self.request(method, path, headers, body)).await
    }

    /// Opens a streaming response with `POST /v1/…`.
    pub async fn follow(&self, path: &str, body: &Value) -> Result<Lines> {
        let mut stream = TcpStream::connect(self.at).await?;
        stream.write_all(&self.request("POST", path, &[], body.to_string().as_bytes())).await?;
        let mut input = BufReader::new(stream);
        let mut reply = timeout(ANSWER_WITHIN, head(&mut input)).await.context("no response headers in time")??;
        if reply.code != 200 {
            body_of(&mut reply, &mut input).await?;
            bail!("answered {}: {}", reply.code, reply.text());
        }
        ensure!(reply.header("transfer-encoding") == Some("chunked"), "the response is not a stream: {}", reply.head);
        Ok(Lines { input, buffer: vec![] })
    }

    fn request(&self, method: &str, path: &str, headers: &[(&str, &str)], body: &[u8]) -> Vec<u8> {
        let mut head = format!("{method} {path} HTTP/1.1\r\nConnection: close\r\nContent-Length: {}\r\n", body.len());
        if !headers.iter().any(|(name, _)| name.eq_ignore_ascii_case("host")) {
            head += &format!("Host: {}\r\n", self.at);
        }
        if let Some(token) = &self.token {
            head += &format!("Authorization: Bearer {token}\r\n");
        }
        for (name, value) in headers {
            head += &format!("{name}: {value}\r\n");
        }
        head += "\r\n";
        [head.as_bytes(), body].concat()
    }

    /// Sends these bytes and reads a reply.
    pub async fn raw(&self, bytes: &[u8]) -> Result<Reply, Lost> {
        let stream = TcpStream::connect(self.at).await.map_err(Lost::NotSent)?;
        let _ = stream.set_nodelay(true);
        let exchange = timeout(ANSWER_WITHIN, exchange(stream, bytes));
        match exchange.await {
            Ok(done) => done.map_err(Lost::Unknown),
            Err(_) => Err(Lost::Unknown(anyhow::anyhow!("within {ANSWER_WITHIN:?}"))),
        }
    }
}

/// An open stream. Its response headers have arrived, so it is live.
#[derive(Debug)]
pub struct Lines {
    input: BufReader<TcpStream>,
    buffer: Vec<u8>,
}

impl Lines {
    /// Returns the next item, or `None` at the end of the stream. Empty lines are keep-alives and are skipped.
    pub async fn next(&mut self) -> Result<Option<Value>> {
        loop {
            while let Some(end) = self.buffer.iter().position(|byte| *byte == b'\n') {
                let line: Vec<u8> = self.buffer.drain(..=end).collect();
                if !line.trim_ascii().is_empty() {
                    return Ok(Some(serde_json::from_slice(&line)?));
                }
            }
            let more = timeout(ANSWER_WITHIN, chunk(&mut self.input, &mut self.buffer));
            if more.await.with_context(|| format!("no item within {ANSWER_WITHIN:?}"))?? == 0 {
                ensure!(self.buffer.is_empty(), "truncated last line: {:?}", String::from_utf8_lossy(&self.buffer));
                return Ok(None);
            }
        }
    }
}

async fn exchange(stream: TcpStream, bytes: &[u8]) -> Result<Reply> {
    let (input, mut output) = stream.into_split();
    // A node may reject a request before it has read all of it. So send and receive concurrently, and ignore write
    // errors.
    let sending = async {
        let _ = output.write_all(bytes).await;
        std::future::pending::<()>().await
    };
    tokio::select! {
        biased;
        reply = receive(BufReader::new(input), bytes.starts_with(b"HEAD ")) => reply,
        () = sending => unreachable!("the sending future never completes"),
    }
}

async fn receive(mut input: impl AsyncBufReadExt + Unpin, is_head: bool) -> Result<Reply> {
    let mut reply = head(&mut input).await?;
    if !is_head && reply.code != 304 {
        body_of(&mut reply, &mut input).await?;
    }
    Ok(reply)
}

async fn head(input: &mut (impl AsyncBufReadExt + Unpin)) -> Result<Reply> {
    let mut head = String::new();
    loop {
        let read = input.read_line(&mut head).await?;
        ensure!(read > 0, "the connection closed before the end of the response headers");
        if head.ends_with("\r\n\r\n") {
            break;
        }
    }
    let code = head.split(' ').nth(1).and_then(|code| code.parse().ok()).context("invalid status line")?;
    Ok(Reply { code, head, body: vec![] })
}

async fn body_of(reply: &mut Reply, input: &mut (impl AsyncBufReadExt + Unpin)) -> Result<()> {
    match (reply.header("content-length"), reply.header("transfer-encoding")) {
        (Some(length), _) => {
            reply.body = vec![0; length.parse().context("invalid Content-Length")?];
            input.read_exact(&mut reply.body).await.context("the body is truncated")?;
        }
        (None, Some(coding)) if coding.eq_ignore_ascii_case("chunked") => {
            while chunk(input, &mut reply.body).await? > 0 {}
        }
        (None, Some(coding)) => bail!("unsupported transfer encoding: {coding}"),
        (None, None) => drop(input.read_to_end(&mut reply.body).await?),
    }
    Ok(())
}

/// Reads one chunk and appends it to the body. Returns its length, which is 0 for the last chunk.
async fn chunk(input: &mut (impl AsyncBufReadExt + Unpin), body: &mut Vec<u8>) -> Result<usize> {
    let mut line = String::new();
    input.read_line(&mut line).await?;
    let length = usize::from_str_radix(line.trim(), 16).with_context(|| format!("invalid chunk length {line:?}"))?;
    let start = body.len();
    body.resize(start + length + 2, 0);
    input.read_exact(&mut body[start..]).await.context("a chunk is truncated")?;
    body.truncate(start + length);
    Ok(length)
}

impl Reply {
    pub fn header(&self, name: &str) -> Option<&str> {
        let lines = self.head.lines().filter_map(|line| line.split_once(':'));
        lines.into_iter().find(|(found, _)| found.eq_ignore_ascii_case(name)).map(|(_, value)| value.trim())
    }

    pub fn text(&self) -> String {
        String::from_utf8_lossy(&self.body).into_owned()
    }

    pub fn json(&self) -> Result<Value> {
        serde_json::from_slice(&self.body).with_context(|| format!("status {}, not JSON: {:?}", self.code, self.text()))
    }

    /// Returns the JSON body of a successful call. Any other response becomes an error that shows the response.
    pub fn done(&self) -> Result<Value> {
        ensure!(self.code == 200, "answered {}: {}", self.code, self.text());
        self.json()
    }
}
