//! Runs Debian's NATS with JetStream on files. Version 2.9 cannot fsync before it acknowledges, so it is shown but not
//! ranked.

use super::exchange::{Exchange, find};
use crate::load::Writer;
use crate::processes::{Process, ScratchDir, free_address};
use anyhow::{Context, Result, ensure};
use serde_json::json;
use std::io::Write;
use std::net::SocketAddr;

pub struct JetStream {
    process: Process,
    at: SocketAddr,
}

impl JetStream {
    pub async fn start(scratch: &ScratchDir) -> Result<JetStream> {
        let at = free_address()?;
        let flags = format!("-js -sd data -a 127.0.0.1 -p {}", at.port());
        let mut process = Process::start(&scratch.folder("nats")?, "/usr/sbin/nats-server", flags.split(' '))?;
        process.listens(at).await.context("NATS")?;
        Ok(JetStream { process, at })
    }

    pub fn pid(&self) -> u32 {
        self.process.pid()
    }

    pub async fn writer(&self) -> Result<Nats> {
        let (mut exchange, inbox) = (Exchange::connect(self.at).await?, rand::random());
        write!(exchange.out, "CONNECT {{\"verbose\":false}}\r\nSUB inbox.{inbox} 1\r\n")?;
        Ok(Nats { exchange, inbox })
    }
}

pub struct Nats {
    exchange: Exchange,
    inbox: u64,
}

impl Nats {
    /// Sends a request, and returns the reply's first line and its payload. The server's greeting and its pings, which
    /// come minutes apart, are skipped.
    async fn request(&mut self, subject: &str, payload: &str) -> Result<(String, String)> {
        write!(self.exchange.out, "PUB {subject} inbox.{} {}\r\n{payload}\r\n", self.inbox, payload.len())?;
        let reply = self.exchange.run(|input| Ok(message(input).map(|_| input.len()))).await?;
        let (head, payload) = message(reply).context("the reply is incomplete")?;
        ensure!(!payload.contains("\"error\""), "JetStream answered {payload}");
        Ok((head.into(), payload.into()))
    }
}

fn message(input: &[u8]) -> Option<(&str, &str)> {
    let (head, rest) = std::str::from_utf8(&input[find(input, b"MSG ")?..]).ok()?.split_once("\r\n")?;
    Some((head, rest.split_once("\r\n")?.0))
}

impl Writer for Nats {
    async fn subscribe(&mut self, topic: &str) -> Result<()> {
        let stream = json!({"name": topic, "subjects": [topic], "storage": "file"});
        self.request(&format!("$JS.API.STREAM.CREATE.{topic}"), &stream.to_string()).await?;
        let consumer = json!({"stream_name": topic, "config": {"durable_name": "g", "ack_policy": "explicit"}});
        self.request(&format!("$JS.API.CONSUMER.DURABLE.CREATE.{topic}.g"), &consumer.to_string()).await.map(drop)
    }

    async fn relay(&mut self, topic: &str, message: &str) -> Result<()> {
        self.request(topic, message).await?;
        let (head, got) = self.request(&format!("$JS.API.CONSUMER.MSG.NEXT.{topic}.g"), "1").await?;
        ensure!(got == message, "received an unexpected message: {got}");
        self.request(head.split(' ').nth(3).context("the message has no subject to acknowledge it on")?, "+ACK")
            .await
            .map(drop)
    }
}
