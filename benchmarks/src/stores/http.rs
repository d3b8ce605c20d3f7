//! A minimal HTTP/1.1 client for Commons. It keeps its connection open, and sends an `Idempotency-Key` only if the
//! caller supplies one.

use super::exchange::{Exchange, find};
use crate::load::{Function, Writer};
use anyhow::{Context, Result, ensure};
use std::io::Write;
use std::net::SocketAddr;
use std::path::Path;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpStream, UnixStream};

/// The status with which nginx confirms that it has replaced a file.
const NO_CONTENT: &[u8] = b"HTTP/1.1 204 ";
/// The header with which PocketBase sends a long reply.
const CHUNKED: &[u8] = b"\r\nTransfer-Encoding: chunked";

pub struct Http<S = TcpStream> {
    exchange: Exchange<S>,
    /// The fixed part of a request's head, from after the path up to the value of `Content-Length`.
    head: String,
    /// The body of the last reply that came in chunks.
    joined: Vec<u8>,
}

fn head(token: &str) -> String {
    let authorization = if token.is_empty() { String::new() } else { format!("Authorization: Bearer {token}\r\n") };
    format!(" HTTP/1.1\r\nHost: localhost\r\n{authorization}Content-Type: application/json\r\nContent-Length: ")
}

impl Http {
    pub async fn connect(at: SocketAddr, token: &str) -> Result<Http> {
        Ok(Http { exchange: Exchange::connect(at).await?, head: head(token), joined: Vec::new() })
    }

    pub fn use_token(&mut self, token: &str) {
        self.head = head(token);
    }

    async fn call(&mut self, endpoint: &str, body: std::fmt::Arguments<'_>) -> Result<&[u8]> {
        self.post(format_args!("/v1/cache/{endpoint}"), body).await
    }
}

impl Http<UnixStream> {
    pub async fn connect_unix(path: &Path) -> Result<Http<UnixStream>> {
        let stream =
            UnixStream::connect(path).await.with_context(|| format!("cannot connect to {}", path.display()))?;
        Ok(Http { exchange: Exchange::over(stream), head: head(""), joined: Vec::new() })
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> Http<S> {
    /// Posts the JSON `body`, and returns the body of the response, whose status must be 200 or 201.
    pub async fn post(&mut self, path: std::fmt::Arguments<'_>, body: std::fmt::Arguments<'_>) -> Result<&[u8]> {
        let body = body.to_string();
        write!(self.exchange.out, "POST {path}{}{}\r\n\r\n{body}", self.head, body.len())?;
        self.reply().await
    }

    /// Like [`Http::post`], but returns `None` if the call was refused because no worker became free.
    pub async fn post_to_worker(&mut self, path: std::fmt::Arguments<'_>, body: &str) -> Result<Option<&[u8]>> {
        write!(self.exchange.out, "POST {path}{}{}\r\n\r\n{body}", self.head, body.len())?;
        let reply = self.exchange.run(whole).await?;
        let is_refused = reply.starts_with(b"HTTP/1.1 503 ") && find(reply, br#""reason":"no_worker""#).is_some();
        if is_refused { Ok(None) } else { body_of(reply).map(Some) }
    }

    /// Like [`Http::post`], with a request id.
    pub async fn post_once(&mut self, path: &str, id: u128, body: &str) -> Result<&[u8]> {
        write!(self.exchange.out, "POST {path}{}{}\r\nIdempotency-Key: {id:x}\r\n\r\n{body}", self.head, body.len())?;
        self.reply().await
    }

    /// Stores `body` at `path`, and returns the body of the response.
    pub async fn put(&mut self, path: &str, body: &[u8]) -> Result<&[u8]> {
        write!(self.exchange.out, "PUT {path}{}{}\r\n\r\n", self.head, body.len())?;
        self.exchange.out.extend_from_slice(body);
        let reply = self.exchange.run(whole).await?;
        if reply.starts_with(NO_CONTENT) { Ok(&[]) } else { body_of(reply) }
    }

    /// Fetches `path`, and returns the body of the response, whose status must be 200 or 201.
    pub async fn fetch(&mut self, path: &str) -> Result<&[u8]> {
        write!(self.exchange.out, "GET {path}{}0\r\n\r\n", self.head)?;
        self.reply().await
    }

    async fn reply(&mut self) -> Result<&[u8]> {
        let reply = self.exchange.run(whole).await?;
        let body = body_of(reply)?;
        if find(&reply[..reply.len() - body.len()], CHUNKED).is_none() {
            return Ok(body);
        }
        self.joined = chunks(body)?.context("the reply's chunks are incomplete")?.0.concat();
        Ok(&self.joined)
    }
}

/// Returns the body of a response whose status is 200 or 201.
fn body_of(reply: &[u8]) -> Result<&[u8]> {
    let is_done = reply.starts_with(b"HTTP/1.1 200 ") || reply.starts_with(b"HTTP/1.1 201 ");
    ensure!(is_done, "the server answered {}", String::from_utf8_lossy(reply));
    let body = find(reply, b"\r\n\r\n").context("the reply's headers are incomplete")? + 4;
    Ok(&reply[body..])
}

impl Writer for Http {
    async fn visit(&mut self, function: Function) -> Result<()> {
        loop {
            write!(self.exchange.out, "GET /fn/{}{}0\r\n\r\n", function.name(), self.head)?;
            let reply = self.exchange.run(whole).await?;
            // A node refuses a call that has waited too long for a slot. Only the attempt that succeeds is counted.
            if !reply.starts_with(b"HTTP/1.1 429 ") {
                let body = body_of(reply)?;
                ensure!(body == br#"{"done":true}"#, "the function answered {}", String::from_utf8_lossy(body));
                return Ok(());
            }
        }
    }

    async fn set(&mut self, key: &str, value: &str) -> Result<()> {
        // The benchmark's keys and values need no JSON escaping.
        let reply = self.call("Set", format_args!(r#"{{"key":"{key}","value":"{value}"}}"#)).await?;
        // Only the status is checked, and the rest of the reply is ignored.
        ensure!(reply.starts_with(br#"{"status":"ok""#), "cache.Set answered {}", String::from_utf8_lossy(reply));
        Ok(())
    }

    async fn get(&mut self, key: &str) -> Result<String> {
        let reply: serde_json::Value =
            serde_json::from_slice(self.call("Get", format_args!(r#"{{"key":"{key}"}}"#)).await?)?;
        Ok(reply["value"].as_str().context("cache.Get without a value")?.to_string())
    }
}

/// Returns the length of the reply in `input`, or `None` if it is not complete yet.
fn whole(input: &[u8]) -> Result<Option<usize>> {
    let Some(head) = find(input, b"\r\n\r\n") else { return Ok(None) };
    if input.starts_with(NO_CONTENT) {
        return Ok(Some(head + 4));
    }
    let text = std::str::from_utf8(&input[..head]).context("the reply's headers are not UTF-8")?;
    let length = text
        .lines()
        .filter_map(|line| line.split_once(':'))
        .find_map(|(name, value)| name.eq_ignore_ascii_case("content-length").then(|| value.trim().parse::<usize>()));
    let Some(length) = length else {
        ensure!(find(text.as_bytes(), CHUNKED).is_some(), "the reply has no Content-Length: {text}");
        return Ok(chunks(&input[head + 4..])?.map(|(_, length)| head + 4 + length));
    };
    let all = head + 4 + length?;
    Ok((input.len() >= all).then_some(all))
}

/// The chunks of a body, and the length of their encoding.
type Chunks<'a> = (Vec<&'a [u8]>, usize);

/// Returns `None` if the last chunk has not arrived yet.
fn chunks(body: &[u8]) -> Result<Option<Chunks<'_>>> {
    let (mut chunks, mut at) = (Vec::new(), 0);
    while let Some(digits) = body.get(at..).and_then(|rest| find(rest, b"\r\n")) {
        let length = usize::from_str_radix(str::from_utf8(&body[at..at + digits])?, 16)?;
        let start = at + digits + 2;
        at = start + length + 2;
        if at > body.len() {
            break;
        }
        if length == 0 {
            return Ok(Some((chunks, at)));
        }
        chunks.push(&body[start..start + length]);
    }
    Ok(None)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reply_is_complete_only_once_its_last_byte_has_arrived() {
        let plain = b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}".as_slice();
        let chunked = b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\n{\r\n1\r\n}\r\n0\r\n\r\n";
        for reply in [plain, chunked] {
            assert_eq!(whole(reply).unwrap(), Some(reply.len()));
            assert!((0..reply.len()).all(|end| whole(&reply[..end]).unwrap().is_none()));
        }
        assert_eq!(chunks(body_of(chunked).unwrap()).unwrap().unwrap().0.concat(), b"{}");
        assert!(whole(b"HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n").is_err());
    }
}
