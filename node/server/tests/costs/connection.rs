//! A blocking client that allocates nothing between sending a request and receiving its response.

use bytes::BytesMut;
use serde::Serialize;
use serde_json::Value;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use wire::frame::{Frame, Kind};
use wire::rpc::{Body, Call, Hello, RequestId};
use wire::{Endpoint, Request, codec};

pub struct Connection {
    stream: TcpStream,
    is_rpc: bool,
    input: Vec<u8>,
}

impl Connection {
    pub fn http(address: SocketAddr) -> Connection {
        Connection { stream: TcpStream::connect(address).unwrap(), is_rpc: false, input: vec![0; 64 << 10] }
    }

    pub fn rpc(address: SocketAddr, token: &str) -> Connection {
        let mut connection = Connection { is_rpc: true, ..Connection::http(address) };
        connection.exchange(&frame(Kind::Hello, 0, &Hello { token: token.into(), ..Hello::default() }));
        connection
    }

    /// Sends a request, and returns the body of the response, which must not be an error.
    pub fn exchange(&mut self, request: &[u8]) -> &[u8] {
        self.try_exchange(request).unwrap_or_else(|response| panic!("{}", String::from_utf8_lossy(response)))
    }

    pub fn try_exchange(&mut self, request: &[u8]) -> Result<&[u8], &[u8]> {
        self.stream.write_all(request).unwrap();
        let mut received = 0;
        let body = loop {
            let read = self.stream.read(&mut self.input[received..]).unwrap();
            assert!(read > 0, "the node closed the connection");
            received += read;
            let body = if self.is_rpc { frame_body } else { http_body }(&self.input[..received]);
            if let Some(body) = body.filter(|body| body.end == received) {
                break body;
            }
        };
        let is_error = if self.is_rpc { self.input[5] == Kind::Error as u8 } else { &self.input[9..12] != b"200" };
        if is_error { Err(&self.input[body]) } else { Ok(&self.input[body]) }
    }
}

fn frame_body(input: &[u8]) -> Option<std::ops::Range<usize>> {
    Some(4 + wire::frame::HEADER_BYTES..4 + u32::from_le_bytes(*input.first_chunk()?) as usize)
}

fn http_body(input: &[u8]) -> Option<std::ops::Range<usize>> {
    let (head, _) = str::from_utf8(input).ok()?.split_once("\r\n\r\n")?;
    let length = head.lines().find_map(|line| line.strip_prefix("content-length: "))?;
    Some(head.len() + 4..head.len() + 4 + length.parse::<usize>().ok()?)
}

/// Returns an HTTP request. `headers` are whole lines.
pub fn post(path: &str, token: &str, headers: &str, body: Value) -> Vec<u8> {
    let body = body.to_string();
    let head = format!("POST /v1/{path} HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer {token}\r\n{headers}");
    format!("{head}Content-Type: application/json\r\nContent-Length: {}\r\n\r\n{body}", body.len()).into_bytes()
}

/// Returns the frame of a session's `n`th call, as the Rust client sends it.
pub fn call<R: Request>(n: u64, request: R) -> Vec<u8> {
    let (schema, bytes) = ((Endpoint::of::<R>().schema_hash)(), wire::Bytes(codec::encode(&request).unwrap()));
    let call = Call {
        service: R::SERVICE.into(),
        endpoint: R::ENDPOINT.into(),
        request_id: if R::READS { RequestId::None } else { RequestId::Session { client: 7, n, low: n } },
        body: Body::Binary { schema, bytes },
        stale_ok: false,
    };
    frame(Kind::Call, n, &call)
}

fn frame(kind: Kind, stream: u64, payload: &impl Serialize) -> Vec<u8> {
    let mut out = BytesMut::new();
    Frame::new(kind, stream, codec::encode(payload).unwrap()).encode(&mut out);
    out.into()
}
