//! Sends invalid bytes to the RPC listener: frames that are broken at every position, bodies of the wrong type, and
//! noise. The node must answer or disconnect, keep serving other clients, and write nothing.

use anyhow::{Context, Result, ensure};
use bytes::BytesMut;
use rand::rngs::StdRng;
use rand::{Rng, SeedableRng};
use std::time::Duration;
use tests::{Node, Setup, Verb};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;
use wire::frame::{FRAME_BYTES_MAX, Frame, HEADER_BYTES, Kind};
use wire::rpc::{Body, Call, Credit, Hello, RequestId};

const ANSWER_WITHIN: Duration = Duration::from_secs(30);

/// A raw connection to the RPC port.
struct Raw {
    stream: TcpStream,
    read: BytesMut,
}

impl Raw {
    async fn connect(node: &Node) -> Result<Raw> {
        Ok(Raw { stream: TcpStream::connect(node.listen()).await?, read: BytesMut::new() })
    }

    /// Connects and completes the handshake with the node's token.
    async fn handshake(node: &Node) -> Result<Raw> {
        let mut raw = Raw::connect(node).await?;
        let hello = Hello { token: node.token().context("no token")?, cluster: None, agent: "garbage".into() };
        raw.send(&Frame::new(Kind::Hello, 0, wire::codec::encode(&hello)?)).await?;
        let answer = raw.next().await?.context("the node closed the connection during the handshake")?;
        ensure!(answer.kind == Kind::Welcome, "{answer:?}");
        Ok(raw)
    }

    async fn send(&mut self, frame: &Frame) -> Result<()> {
        let mut out = BytesMut::new();
        frame.encode(&mut out);
        Ok(self.stream.write_all(&out).await?)
    }

    /// Returns the next frame, or `None` once the node has disconnected.
    async fn next(&mut self) -> Result<Option<Frame>> {
        let reading = async {
            loop {
                if let Some(frame) = Frame::decode(&mut self.read)? {
                    return anyhow::Ok(Some(frame));
                }
                if self.stream.read_buf(&mut self.read).await.unwrap_or(0) == 0 {
                    return Ok(None);
                }
            }
        };
        timeout(ANSWER_WITHIN, reading).await.context("the node neither answered nor disconnected")?
    }
}

async fn node() -> Result<Node> {
    Setup::new(Verb::Start)?.arg("--groups").arg("1").start().await
}

/// Checks that the node still serves, and that nothing was written to its only service group. The meta group is not
/// checked, because the node renews its lease there.
async fn check_still_serving(node: &Node, before: &serde_json::Value) -> Result<()> {
    node.client().await?.call(services::wallet::BalanceRequest::default()).await?;
    assert_eq!(node.status().await?["groups"][1], *before, "invalid input must write nothing");
    node.check_no_panic()
}

#[tokio::test]
async fn random_bytes_instead_of_a_hello_are_rejected() -> Result<()> {
    let node = node().await?;
    let before = node.status().await?["groups"][1].clone();
    let mut random = StdRng::seed_from_u64(1);
    for n in 0..200 {
        let mut raw = Raw::connect(&node).await?;
        let mut noise = vec![0; random.random_range(1..200)];
        random.fill(&mut noise[..]);
        if n % 2 == 0 {
            // Use a plausible length prefix, which makes the node wait for more bytes.
            noise.splice(..4.min(noise.len()), 60_u32.to_le_bytes());
        }
        let _ = raw.stream.write_all(&noise).await;
        let _ = raw.stream.shutdown().await;
        while let Ok(Some(frame)) = raw.next().await {
            ensure!(frame.kind == Kind::Error, "random input {n}: expected an error, got {frame:?}");
        }
    }
    check_still_serving(&node, &before).await
}

#[tokio::test]
async fn a_call_before_the_hello_does_not_run() -> Result<()> {
    let node = node().await?;
    let before = node.status().await?["groups"][1].clone();
    let mut raw = Raw::connect(&node).await?;
    let body = Body::Json(wire::Bytes(br#"{"amount": 5, "reference": "x"}"#.to_vec()));
    let call = Call {
        service: "wallet".into(),
        endpoint: "Credit".into(),
        request_id: RequestId::None,
        body,
        stale_ok: false,
    };
    raw.send(&Frame::new(Kind::Call, 1, wire::codec::encode(&call)?)).await?;
    while let Some(frame) = raw.next().await? {
        ensure!(frame.kind == Kind::Error, "expected an error, got {frame:?}");
    }
    check_still_serving(&node, &before).await
}

#[tokio::test]
async fn invalid_frame_lengths_close_the_connection() -> Result<()> {
    let node = node().await?;
    let before = node.status().await?["groups"][1].clone();
    for length in [0, 1, HEADER_BYTES as u32 - 1, FRAME_BYTES_MAX as u32 + 1, u32::MAX] {
        let mut raw = Raw::handshake(&node).await?;
        raw.stream.write_all(&length.to_le_bytes()).await?;
        while let Some(frame) = raw.next().await? {
            ensure!(frame.kind == Kind::Error, "length {length}: expected an error, got {frame:?}");
        }
    }
    check_still_serving(&node, &before).await
}

/// Calls each endpoint with the correct schema hash and a body that does not decode. The result is a typed error, and
/// the connection stays open.
#[tokio::test]
async fn bodies_that_do_not_decode_get_typed_errors() -> Result<()> {
    let node = node().await?;
    let before = node.status().await?["groups"][1].clone();
    let mut raw = Raw::handshake(&node).await?;
    raw.stream.set_nodelay(true)?;
    let mut stream = 0;
    for service in services::all() {
        for endpoint in service.endpoints() {
            let schema = (endpoint.schema_hash)();
            let garbage: [&[u8]; 5] = [
                b"",
                b"\x07",
                b"\x01\xff\xff\xff\xff\xff\xff\xff\xff\xff",
                b"\x01\xfd\xff\xff\xff\xff\xff\xff\xff\x7f",
                &[1; 300],
            ];
            let mut bodies: Vec<(String, Body)> = vec![
                ("another schema".into(), Body::Binary { schema: schema ^ 1, bytes: wire::Bytes(vec![1]) }),
                ("no JSON".into(), Body::Json(wire::Bytes(b"{".to_vec()))),
                ("no UTF-8".into(), Body::Json(wire::Bytes(b"{\"id\": \"\xff\"}".to_vec()))),
            ];
            for bytes in garbage {
                bodies.push((format!("{bytes:?}"), Body::Binary { schema, bytes: wire::Bytes(bytes.to_vec()) }));
            }
            for (what, body) in bodies {
                stream += 1;
                let (service, name) = (endpoint.service.to_string(), endpoint.name.to_string());
                let call = Call { service, endpoint: name, request_id: RequestId::None, body, stale_ok: false };
                raw.send(&Frame::new(Kind::Call, stream, wire::codec::encode(&call)?)).await?;
                // A stream's first message needs credit from its reader, even if it is an error.
                raw.send(&Frame::new(Kind::Credit, stream, wire::codec::encode(&Credit { items: 1 })?)).await?;
                let named = || format!("{}: {what}", endpoint.id());
                let answer = raw
                    .next()
                    .await
                    .with_context(named)?
                    .with_context(|| format!("the connection closed: {}", named()))?;
                ensure!((answer.kind, answer.stream) == (Kind::Error, stream), "{}: {what}: {answer:?}", endpoint.id());
                let error: wire::Error = wire::codec::decode(&answer.payload)?;
                let typed = error.outcome == wire::Outcome::NotRun
                    && (400..500).contains(&error.code)
                    && !error.reason.is_empty();
                ensure!(typed || error.code == 501, "{}: {what}: {error:?}", endpoint.id());
            }
        }
    }
    ensure!(stream > 100, "only {stream} bodies were tried");
    check_still_serving(&node, &before).await
}

/// Sends a valid call with one flipped bit, hundreds of times.
#[tokio::test]
async fn frames_with_a_flipped_bit_cause_no_write_or_panic() -> Result<()> {
    let node = node().await?;
    let mut random = StdRng::seed_from_u64(2);
    let request = services::wallet::BalanceRequest::default();
    let schema = (wire::Endpoint::of::<services::wallet::BalanceRequest>().schema_hash)();
    let body = Body::Binary { schema, bytes: wire::Bytes(wire::codec::encode(&request)?) };
    let call = Call {
        service: "wallet".into(),
        endpoint: "Balance".into(),
        request_id: RequestId::None,
        body,
        stale_ok: false,
    };
    let payload = wire::codec::encode(&call)?;
    let before = node.status().await?["groups"][1].clone();
    for _ in 0..300 {
        let mut raw = Raw::handshake(&node).await?;
        let mut bytes = BytesMut::new();
        Frame::new(Kind::Call, 1, payload.clone()).encode(&mut bytes);
        let bit = random.random_range(0..bytes.len() * 8);
        bytes[bit / 8] ^= 1 << (bit % 8);
        let _ = raw.stream.write_all(&bytes).await;
        let _ = raw.stream.shutdown().await;
        while let Ok(Some(frame)) = raw.next().await {
            ensure!(matches!(frame.kind, Kind::Reply | Kind::Error), "bit {bit}: {frame:?}");
        }
    }
    check_still_serving(&node, &before).await
}

#[tokio::test]
async fn a_reply_and_an_error_carry_the_trace_id_of_their_call() -> Result<()> {
    let node = node().await?;
    let mut raw = Raw::handshake(&node).await?;
    for (endpoint, kind) in [("Debit", Kind::Error), ("Credit", Kind::Reply)] {
        let body = Body::Json(wire::Bytes(br#"{"amount": 5, "reference": "x"}"#.to_vec()));
        let call = Call {
            service: "wallet".into(),
            endpoint: endpoint.into(),
            request_id: RequestId::None,
            body,
            stale_ok: false,
        };
        raw.send(&Frame::new(Kind::Call, 1, wire::codec::encode(&call)?)).await?;
        let answer = raw.next().await?.context("the node has disconnected")?;
        let id = format!("{:032x}", u128::from_be_bytes(answer.trace.trace));
        let trace = node.caller().call_account("ReadTrace", serde_json::json!({"id": id})).await?;
        assert_eq!(answer.kind, kind);
        assert_eq!(trace["spans"][0]["name"], format!("wallet.{endpoint}"));
    }
    Ok(())
}
