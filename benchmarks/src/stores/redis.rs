//! Runs Redis with an fsync before each reply, and implements a minimal client for it.

use super::exchange::{Exchange, find};
use super::pipeline::Pipeline;
use super::redis_protocol::{bulk, encode, line, stored, value};
use crate::load::Writer;
use crate::processes::{Process, ScratchDir, free_address};
use anyhow::{Context, Result, ensure};
use std::net::SocketAddr;

#[derive(Debug)]
pub struct Redis {
    process: Process,
    at: SocketAddr,
}

impl Redis {
    pub async fn start(scratch: &ScratchDir) -> Result<Redis> {
        let (folder, at) = (scratch.folder("redis")?, free_address()?);
        let port = at.port().to_string();
        let said = ["--bind", "127.0.0.1", "--port", &port, "--daemonize", "no", "--appendonly", "yes"];
        let durable = ["--appendfsync", "always", "--save", "", "--auto-aof-rewrite-percentage", "0"];
        let mut process = Process::start(&folder, "redis-server", said.into_iter().chain(durable))?;
        process.listens(at).await.context("Redis")?;
        let redis = Redis { process, at };
        redis.checked().await?;
        Ok(redis)
    }

    /// Checks that Redis uses the requested configuration.
    async fn checked(&self) -> Result<()> {
        let mut writer = RedisWriter::connect(self.at).await?;
        for (name, args) in [("appendonly", "yes"), ("appendfsync", "always"), ("save", "")] {
            writer.ask(&["CONFIG", "GET", name])?;
            let reply = writer.exchange.run(|input| Ok(Some(input.len()))).await?;
            let expected = format!("*2\r\n${}\r\n{name}\r\n${}\r\n{args}\r\n", name.len(), args.len());
            ensure!(
                reply == expected.as_bytes(),
                "Redis has an unexpected value for {name}: {}",
                String::from_utf8_lossy(reply)
            );
        }
        Ok(())
    }

    pub fn pid(&self) -> u32 {
        self.process.pid()
    }

    /// Turns on the rewriting of the append-only file, with Redis's default threshold.
    pub async fn enable_rewrites(&self) -> Result<()> {
        let mut writer = RedisWriter::connect(self.at).await?;
        writer.ask(&["CONFIG", "SET", "auto-aof-rewrite-percentage", "100"])?;
        stored(writer.exchange.run(line).await?)
    }

    /// Fails while the append-only file is being rewritten.
    pub async fn ensure_rewritten(&self) -> Result<()> {
        // Redis checks whether a rewrite is due only ten times per second, so wait for its next check.
        crate::load::wait(std::time::Duration::from_millis(250)).await;
        let mut writer = RedisWriter::connect(self.at).await?;
        writer.ask(&["INFO", "persistence"])?;
        let info = value(writer.exchange.run(bulk).await?)?;
        let is_done = info.contains("aof_rewrite_in_progress:0") && info.contains("aof_rewrite_scheduled:0");
        ensure!(is_done, "Redis is still rewriting its append-only file");
        Ok(())
    }

    /// Returns writers that share one connection.
    pub async fn pipelined(&self, writers: usize) -> Result<Vec<Pipeline>> {
        Ok(vec![Pipeline::connect(self.at).await?; writers])
    }

    /// Returns writers that have a connection each.
    pub async fn writers(&self, writers: usize) -> Result<Vec<RedisWriter>> {
        let mut all = Vec::new();
        for _ in 0..writers {
            all.push(RedisWriter::connect(self.at).await?);
        }
        Ok(all)
    }
}

pub struct RedisWriter {
    exchange: Exchange,
    at: SocketAddr,
    /// The consumer waits for messages on a separate connection, as the Commons consumer waits on a stream.
    consumer: Option<Box<RedisWriter>>,
}

impl RedisWriter {
    async fn connect(at: SocketAddr) -> Result<RedisWriter> {
        Ok(RedisWriter { exchange: Exchange::connect(at).await?, at, consumer: None })
    }

    /// Reads a reply that has `lines` lines, and returns the last one.
    async fn lines(&mut self, lines: usize) -> Result<String> {
        let whole = |input: &[u8]| {
            ensure!(
                input[0] != b'-' && find(input, b"\n-").is_none(),
                "Redis answered {}",
                String::from_utf8_lossy(input)
            );
            Ok((input.iter().filter(|&&byte| byte == b'\n').count() >= lines).then_some(input.len()))
        };
        Ok(std::str::from_utf8(self.exchange.run(whole).await?)?.lines().next_back().unwrap_or_default().into())
    }

    fn ask(&mut self, words: &[&str]) -> Result<()> {
        encode(&mut self.exchange.out, words)
    }
}

impl Writer for RedisWriter {
    async fn transfer(&mut self, from: &str, to: &str) -> Result<()> {
        [&["MULTI"][..], &["DECR", from], &["INCR", to], &["EXEC"]].iter().try_for_each(|words| self.ask(words))?;
        self.lines(6).await.map(drop)
    }

    async fn subscribe(&mut self, topic: &str) -> Result<()> {
        self.consumer = Some(Box::new(RedisWriter::connect(self.at).await?));
        self.ask(&["XGROUP", "CREATE", topic, "g", "$", "MKSTREAM"])?;
        self.lines(1).await.map(drop)
    }

    async fn relay(&mut self, topic: &str, message: &str) -> Result<()> {
        self.ask(&["XADD", topic, "*", "m", message])?;
        let mut consumer = self.consumer.take().context("no subscription")?;
        consumer.ask(&["XREADGROUP", "GROUP", "g", "c", "BLOCK", "0", "STREAMS", topic, ">"])?;
        let (got, id) = futures::future::try_join(consumer.lines(13), self.lines(2)).await?;
        self.consumer = Some(consumer);
        ensure!(got == message, "received an unexpected message");
        self.ask(&["XACK", topic, "g", &id])?;
        ensure!(self.lines(1).await? == ":1", "XACK did not acknowledge the message");
        Ok(())
    }

    async fn set(&mut self, key: &str, value: &str) -> Result<()> {
        self.ask(&["SET", key, value])?;
        stored(self.exchange.run(line).await?)
    }

    async fn get(&mut self, key: &str) -> Result<String> {
        self.ask(&["GET", key])?;
        value(self.exchange.run(bulk).await?)
    }
}
