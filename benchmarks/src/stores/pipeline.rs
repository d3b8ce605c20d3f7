//! A Redis client whose workers all share one connection, as the workers of the Commons client do. It sends all commands
//! that are ready in one write, and Redis answers them in order.

use super::redis_protocol::{bulk, encode, line, stored, value};
use crate::load::Writer;
use anyhow::{Context, Result, ensure};
use std::collections::VecDeque;
use std::net::SocketAddr;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::{mpsc, oneshot};

/// The most commands in one write. The Commons client has the same limit.
const BATCH_MAX: usize = 256;

/// An encoded command, and where its reply goes.
type Request = (Vec<u8>, oneshot::Sender<Vec<u8>>);

#[derive(Clone)]
pub struct Pipeline(mpsc::UnboundedSender<Request>);

impl Pipeline {
    pub async fn connect(at: SocketAddr) -> Result<Pipeline> {
        let stream = TcpStream::connect(at).await.with_context(|| format!("cannot connect to {at}"))?;
        stream.set_nodelay(true)?;
        let (requests, received) = mpsc::unbounded_channel();
        tokio::spawn(async move {
            if let Err(error) = drive(stream, received).await {
                eprintln!("the connection to Redis failed: {error:#}");
            }
        });
        Ok(Pipeline(requests))
    }

    async fn call(&self, words: &[&str]) -> Result<Vec<u8>> {
        let mut command = Vec::with_capacity(words.iter().map(|word| word.len() + 16).sum());
        encode(&mut command, words)?;
        let (sender, reply) = oneshot::channel();
        self.0.send((command, sender)).ok().context("the connection to Redis is closed")?;
        reply.await.context("the connection to Redis is closed")
    }
}

impl Writer for Pipeline {
    async fn set(&mut self, key: &str, value: &str) -> Result<()> {
        stored(&self.call(&["SET", key, value]).await?)
    }

    async fn get(&mut self, key: &str) -> Result<String> {
        value(&self.call(&["GET", key]).await?)
    }
}

/// Runs until every worker is dropped. Redis keeps reading while its replies wait, so a blocked write cannot deadlock.
async fn drive(mut stream: TcpStream, mut requests: mpsc::UnboundedReceiver<Request>) -> Result<()> {
    let (mut batch, mut output, mut input) = (Vec::new(), Vec::new(), Vec::with_capacity(64 << 10));
    let mut waiting = VecDeque::new();
    loop {
        tokio::select! {
            biased;
            count = requests.recv_many(&mut batch, BATCH_MAX) => {
                if count == 0 {
                    return Ok(());
                }
                for (command, sender) in batch.drain(..) {
                    output.extend_from_slice(&command);
                    waiting.push_back(sender);
                }
                stream.write_all(&output).await?;
                output.clear();
            }
            read = stream.read_buf(&mut input) => {
                ensure!(read? > 0, "Redis closed the connection");
                deliver(&mut input, &mut waiting)?;
            }
        }
    }
}

/// Passes the complete replies in `input` to the workers that have waited longest, and keeps the rest.
fn deliver(input: &mut Vec<u8>, waiting: &mut VecDeque<oneshot::Sender<Vec<u8>>>) -> Result<()> {
    let mut rest = input.as_slice();
    while let Some(length) = if rest.starts_with(b"$") { bulk(rest)? } else { line(rest)? } {
        let (reply, next) = rest.split_at(length);
        // The worker is gone if its round has failed.
        let _ = waiting.pop_front().context("Redis sent more than it was asked for")?.send(reply.to_vec());
        rest = next;
    }
    let used = input.len() - rest.len();
    input.drain(..used);
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replies_reach_their_workers_in_order_however_the_input_is_split() {
        let replies = ["+OK\r\n", "$4\r\na\r\nb\r\n", "-ERR no\r\n"];
        let all = replies.concat().into_bytes();
        for end in 0..all.len() {
            let (mut waiting, receivers): (VecDeque<_>, Vec<_>) = replies.iter().map(|_| oneshot::channel()).unzip();
            let mut input = Vec::new();
            for part in [&all[..end], &all[end..]] {
                input.extend_from_slice(part);
                deliver(&mut input, &mut waiting).unwrap();
            }
            assert!(input.is_empty());
            for (mut receiver, reply) in receivers.into_iter().zip(replies) {
                assert_eq!(receiver.try_recv().unwrap(), reply.as_bytes());
            }
        }
    }
}
