//! Runs Debian's etcd with its defaults: an fsync on a quorum before each reply, and linearizable reads. Workers use
//! gRPC to its leader.

use super::exchange::{Exchange, find};
use crate::load::Writer;
use crate::processes::{Process, ScratchDir, free_address, until};
use anyhow::{Context, Result, ensure};
use bytes::Bytes;
use std::net::SocketAddr;

pub struct Etcd {
    members: Vec<(Process, SocketAddr)>,
}

impl Etcd {
    pub async fn start(scratch: &ScratchDir, nodes: usize) -> Result<Etcd> {
        let peers = (0..nodes).map(|_| free_address()).collect::<Result<Vec<_>>>()?;
        let all = peers.iter().enumerate().map(|(n, peer)| format!("m{n}=http://{peer}")).collect::<Vec<_>>().join(",");
        let mut members = Vec::new();
        for (n, peer) in peers.iter().enumerate() {
            let at = free_address()?;
            let flags = format!(
                "--name m{n} --data-dir data --initial-cluster {all} --listen-peer-urls http://{peer} \
                 --initial-advertise-peer-urls http://{peer} --listen-client-urls http://{at} --advertise-client-urls http://{at}"
            );
            members.push((Process::start(&scratch.folder("etcd")?, "etcd", flags.split(' '))?, at));
        }
        Ok(Etcd { members })
    }

    pub fn pids(&self) -> Vec<u32> {
        self.members.iter().map(|(process, _)| process.pid()).collect()
    }

    async fn leader(&self) -> Result<SocketAddr> {
        for (_, at) in &self.members {
            let mut exchange = Exchange::connect(*at).await?;
            exchange.out.extend(b"GET /metrics HTTP/1.0\r\n\r\n");
            let metrics = exchange.run(|input| Ok(find(input, b"\nprocess_").map(|_| input.len()))).await?;
            if find(metrics, b"\netcd_server_is_leader 1").is_some() {
                return Ok(*at);
            }
        }
        anyhow::bail!("etcd has no leader")
    }

    pub async fn writer(&self) -> Result<Grpc> {
        let stream = tokio::net::TcpStream::connect(until(async || self.leader().await).await?).await?;
        stream.set_nodelay(true)?;
        let (send, connection) =
            h2::client::Builder::new().initial_connection_window_size(16 << 20).handshake(stream).await?;
        tokio::spawn(connection);
        Ok(Grpc(send))
    }
}

#[derive(Clone)]
pub struct Grpc(h2::client::SendRequest<Bytes>);

impl Grpc {
    /// Makes a gRPC call. `fields` holds the request's protobuf fields 1, 2 and so on (see etcd's `rpc.proto`).
    async fn call(&self, method: &str, fields: &[&str]) -> Result<Vec<u8>> {
        let mut message = Vec::new();
        let mut out = protobuf::CodedOutputStream::vec(&mut message);
        (1..).zip(fields).try_for_each(|(number, field)| out.write_string(number, field))?;
        out.flush()?;
        let request = hyper::Request::post(format!("http://etcd/etcdserverpb.KV/{method}"));
        let request = request.header("content-type", "application/grpc").header("te", "trailers").body(())?;
        let (response, mut body) = self.0.clone().ready().await?.send_request(request, false)?;
        body.send_data([&[0][..], &(message.len() as u32).to_be_bytes(), &message].concat().into(), true)?;
        let ((head, mut body), mut reply) = (response.await?.into_parts(), Vec::new());
        while let Some(piece) = body.data().await.transpose()? {
            body.flow_control().release_capacity(piece.len())?;
            reply.extend_from_slice(&piece);
        }
        let trailers = body.trailers().await?.unwrap_or(head.headers);
        ensure!(trailers.get("grpc-status").is_some_and(|status| status == "0"), "etcd answered {trailers:?}");
        Ok(reply.get(5..).context("the gRPC reply has no message")?.to_vec())
    }
}

fn field(message: &[u8], number: u32) -> Result<Vec<u8>> {
    let mut input = protobuf::CodedInputStream::from_bytes(message);
    loop {
        match input.read_tag_unpack().context("there is no such key")? {
            (found, _) if found == number => return Ok(input.read_bytes()?),
            (_, kind) => input.skip_field(kind)?,
        }
    }
}

impl Writer for Grpc {
    async fn set(&mut self, key: &str, value: &str) -> Result<()> {
        self.call("Put", &[key, value]).await.map(drop)
    }

    async fn get(&mut self, key: &str) -> Result<String> {
        let pair = field(&self.call("Range", &[key]).await?, 2)?;
        Ok(String::from_utf8(field(&pair, 5)?)?)
    }
}
