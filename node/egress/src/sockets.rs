//! TCP and UDP for services, under the same rules as HTTP. UDP and ICMP cannot use the proxy.

use crate::dial::{self, DialError, assert_safe_in_tests};
use crate::{Client, Permit, Stream, icmp};
use futures::future::BoxFuture;
use sdk::fetch::{Host, NO_ANSWER, UNREACHABLE};
use sdk::{Error, Result};
use service_support_network::{CONNECTION_REFUSED, Connection, Sockets, Target, UNKNOWN_HOST};
use std::io::{self, ErrorKind};
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::UdpSocket;

const READ_BYTES: usize = 16 << 10;
const DATAGRAM_BYTES_MAX: usize = 64 << 10;

impl Sockets for Client {
    fn resolve<'a>(&'a self, target: &'a Target) -> BoxFuture<'a, Result<()>> {
        Box::pin(async {
            self.grants.check(Some(&target.account), &target.host).await?;
            self.addresses(server(target)).await.map(drop).map_err(|error| explain(&target.host, error))
        })
    }

    fn connect<'a>(&'a self, target: &'a Target) -> BoxFuture<'a, Result<Box<dyn Connection>>> {
        Box::pin(async {
            let dialled = self.dial_for(Some(&target.account), server(target)).await;
            let (stream, permit) = dialled.map_err(|error| explain(&target.host, error))?;
            Ok(Box::new(Tcp { stream, host: target.host.clone(), _permit: permit }) as Box<dyn Connection>)
        })
    }

    fn exchange<'a>(&'a self, target: &'a Target, datagram: &'a [u8]) -> BoxFuture<'a, Result<Vec<u8>>> {
        Box::pin(async {
            let (address, _permit) = self.one_address(target).await?;
            udp(address, datagram).await.map_err(|error| failed(&target.host, error))
        })
    }

    fn echo<'a>(&'a self, target: &'a Target, count: u8, token: [u8; 16]) -> BoxFuture<'a, Result<Vec<Duration>>> {
        Box::pin(async move {
            let (address, _permit) = self.one_address(target).await?;
            icmp::Socket::open(address)?.echo(count, token).await.map_err(|error| failed(&target.host, error))
        })
    }
}

impl Client {
    /// Returns the first of the target's addresses that the node is allowed to call. A connectionless protocol cannot
    /// test which of several addresses works.
    async fn one_address(&self, target: &Target) -> Result<(SocketAddr, Permit)> {
        let permit = self.admit(Some(&target.account), server(target)).await?;
        let addresses = self.addresses(server(target)).await.map_err(|error| explain(&target.host, error))?;
        let mut address = *addresses.first().expect("the guard refuses a name without addresses");
        address.set_ip(address.ip().to_canonical());
        assert_safe_in_tests(&address);
        Ok((address, permit))
    }
}

async fn udp(address: SocketAddr, datagram: &[u8]) -> io::Result<Vec<u8>> {
    let any: SocketAddr =
        if address.is_ipv4() { (Ipv4Addr::UNSPECIFIED, 0).into() } else { (Ipv6Addr::UNSPECIFIED, 0).into() };
    let socket = UdpSocket::bind(any).await?;
    // A connected socket receives only from that address.
    socket.connect(address).await?;
    socket.send(datagram).await?;
    let mut reply = Vec::with_capacity(DATAGRAM_BYTES_MAX);
    socket.recv_buf(&mut reply).await?;
    Ok(reply)
}

struct Tcp {
    stream: Box<dyn Stream>,
    host: Host,
    _permit: Permit,
}

impl Connection for Tcp {
    fn write<'a>(&'a mut self, bytes: &'a [u8]) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            self.stream.write_all(bytes).await.map_err(|error| failed(&self.host, error))?;
            self.stream.flush().await.map_err(|error| failed(&self.host, error))
        })
    }

    fn read<'a>(&'a mut self, buffer: &'a mut Vec<u8>) -> BoxFuture<'a, Result<bool>> {
        Box::pin(async move {
            buffer.reserve(READ_BYTES);
            Ok(self.stream.read_buf(buffer).await.map_err(|error| failed(&self.host, error))? > 0)
        })
    }
}

fn server(target: &Target) -> dial::Target<'_> {
    dial::Target { host: &target.host, port: target.port, chosen_by: target.chosen_by }
}

/// Gives each common failure its own error reason, because the services that use sockets report the cause to their
/// callers.
fn explain(host: &Host, error: DialError) -> Error {
    match error {
        DialError::Refused(error) => error,
        DialError::Lookup(_) => UNKNOWN_HOST.refuse(format!("unknown host {host}")),
        DialError::Connect(error) => failed(host, error),
    }
}

fn failed(host: &Host, error: io::Error) -> Error {
    match error.kind() {
        ErrorKind::ConnectionRefused => CONNECTION_REFUSED.refuse(format!("{host}: connection refused")),
        ErrorKind::TimedOut => NO_ANSWER.refuse(format!("{host}: {error}")),
        _ => UNREACHABLE.refuse(format!("{host}: {error}")),
    }
}
