//! Finds out which name server makes lookups slow. The system's resolver does not say, so each server is asked directly.

use futures::future::join_all;
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::time::Duration;
use tokio::net::UdpSocket;
use tokio::time::timeout;

const ANSWER_WITHIN: Duration = Duration::from_millis(1500);
/// The system's resolver ignores further servers.
const SERVERS_MAX: usize = 3;

/// Returns the configured name servers that do not answer a query for the host of a `host:port` in time.
pub async fn silent(address: &str) -> Vec<String> {
    let query = query(address.rsplit_once(':').map_or(address, |(host, _)| host));
    let servers = configured(&std::fs::read_to_string("/etc/resolv.conf").unwrap_or_default());
    let answers = join_all(servers.iter().map(|server| timeout(ANSWER_WITHIN, ask(*server, &query)))).await;
    let silent = servers.iter().zip(answers).filter(|(_, answer)| !matches!(answer, Ok(Ok(()))));
    silent.map(|(server, _)| server.to_string()).collect()
}

fn configured(resolv_conf: &str) -> Vec<IpAddr> {
    let server = |line: &str| line.strip_prefix("nameserver")?.split_whitespace().next()?.parse().ok();
    resolv_conf.lines().filter_map(server).take(SERVERS_MAX).collect()
}

/// Encodes a recursive query for the host's IPv4 address (RFC 1035, section 4.1).
fn query(host: &str) -> Vec<u8> {
    let mut query = vec![rand::random(), rand::random(), 1, 0, 0, 1, 0, 0, 0, 0, 0, 0];
    for label in host.split_terminator('.') {
        query.push(label.len() as u8);
        query.extend(label.bytes());
    }
    query.extend([0, 0, 1, 0, 1]);
    query
}

async fn ask(server: IpAddr, query: &[u8]) -> io::Result<()> {
    let any: IpAddr = if server.is_ipv4() { Ipv4Addr::UNSPECIFIED.into() } else { Ipv6Addr::UNSPECIFIED.into() };
    let socket = UdpSocket::bind((any, 0)).await?;
    socket.connect((server, 53)).await?;
    socket.send(query).await?;
    socket.recv(&mut [0; 512]).await.map(drop)
}
