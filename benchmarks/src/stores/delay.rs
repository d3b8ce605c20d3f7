//! A proxy on loopback that delays all traffic to and from one node, as a long network path would.
//!
//! It relays TCP for Raft and calls, and UDP for gossip. It neither limits the bandwidth nor loses packets, and the
//! TCP connections on its two sides have no delay of their own, so their congestion windows never hold a sender back.

use anyhow::Result;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream, UdpSocket};
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until};

const CHUNK_BYTES: usize = 64 << 10;
/// The most chunks that are under way in one direction of a connection.
const CHUNKS_MAX: usize = 4096;

/// The proxy runs until this value is dropped.
pub struct DelayingProxy {
    pub address: SocketAddr,
    _tasks: JoinSet<Result<()>>,
}

impl DelayingProxy {
    pub async fn start(node: SocketAddr, round_trip: Duration) -> Result<DelayingProxy> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
        let address = listener.local_addr()?;
        let socket = UdpSocket::bind(address).await?;
        let mut tasks = JoinSet::new();
        tasks.spawn(relay_connections(listener, node, round_trip / 2));
        tasks.spawn(relay_datagrams(Arc::new(socket), node, round_trip / 2));
        Ok(DelayingProxy { address, _tasks: tasks })
    }
}

async fn relay_connections(listener: TcpListener, node: SocketAddr, delay: Duration) -> Result<()> {
    let mut tasks = JoinSet::new();
    loop {
        let (caller, _) = listener.accept().await?;
        while tasks.try_join_next().is_some() {}
        tasks.spawn(async move {
            let node = TcpStream::connect(node).await?;
            caller.set_nodelay(true)?;
            node.set_nodelay(true)?;
            let (from_caller, to_caller) = caller.into_split();
            let (from_node, to_node) = node.into_split();
            tokio::try_join!(copy(from_caller, to_node, delay), copy(from_node, to_caller, delay))
        });
    }
}

/// Writes each chunk `delay` after it was read, and goes on reading in the meantime.
async fn copy(mut from: OwnedReadHalf, mut to: OwnedWriteHalf, delay: Duration) -> Result<()> {
    let (sender, mut receiver) = mpsc::channel(CHUNKS_MAX);
    let read = async move {
        let mut buffer = vec![0; CHUNK_BYTES];
        while let length @ 1.. = from.read(&mut buffer).await? {
            sender.send((Instant::now() + delay, buffer[..length].to_vec())).await?;
        }
        anyhow::Ok(())
    };
    let write = async move {
        while let Some((due, chunk)) = receiver.recv().await {
            sleep_until(due).await;
            to.write_all(&chunk).await?;
        }
        anyhow::Ok(())
    };
    tokio::try_join!(read, write).map(drop)
}

/// Gives each sender a socket of its own towards the node, so that the node's replies can be told apart.
async fn relay_datagrams(front: Arc<UdpSocket>, node: SocketAddr, delay: Duration) -> Result<()> {
    let mut backs = BTreeMap::new();
    let mut tasks = JoinSet::new();
    let mut buffer = vec![0; CHUNK_BYTES];
    loop {
        let (length, sender) = front.recv_from(&mut buffer).await?;
        if let Entry::Vacant(entry) = backs.entry(sender) {
            let back = Arc::new(UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).await?);
            tasks.spawn(relay_replies(entry.insert(back).clone(), front.clone(), sender, delay));
        }
        send_later(backs[&sender].clone(), buffer[..length].to_vec(), node, delay);
    }
}

async fn relay_replies(back: Arc<UdpSocket>, front: Arc<UdpSocket>, to: SocketAddr, delay: Duration) -> Result<()> {
    let mut buffer = vec![0; CHUNK_BYTES];
    loop {
        let length = back.recv(&mut buffer).await?;
        send_later(front.clone(), buffer[..length].to_vec(), to, delay);
    }
}

fn send_later(socket: Arc<UdpSocket>, datagram: Vec<u8>, to: SocketAddr, delay: Duration) {
    let due = Instant::now() + delay;
    tokio::spawn(async move {
        sleep_until(due).await;
        socket.send_to(&datagram, to).await
    });
}
