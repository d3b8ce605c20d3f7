//! Name servers for nodes in a test [`Network`]. They resolve `nodeN.test` to the address of node number N.

use super::Network;
use crate::Setup;
use anyhow::Result;
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use tokio::net::UdpSocket;
use tokio::task::JoinSet;

const HEADER_BYTES: usize = 12;

/// Two name servers on the network's bridge. They stop when this is dropped.
pub struct NameServers {
    pub addresses: [IpAddr; 2],
    is_first_silent: Arc<AtomicBool>,
    _tasks: JoinSet<()>,
}

impl NameServers {
    pub async fn start(network: &Network) -> Result<NameServers> {
        let addresses = [network.add_test_address(252)?, network.add_test_address(253)?];
        let (is_first_silent, mut tasks) = (Arc::new(AtomicBool::new(false)), JoinSet::new());
        let nodes: [IpAddr; 10] = std::array::from_fn(|number| network.ip(number));
        for (address, is_silent) in addresses.into_iter().zip([is_first_silent.clone(), Arc::default()]) {
            let socket = UdpSocket::bind((address, 53)).await?;
            tasks.spawn(async move {
                let mut query = [0; 512];
                while let Ok((length, from)) = socket.recv_from(&mut query).await {
                    if let Some(answer) = answer(&query[..length], &nodes).filter(|_| !is_silent.load(Relaxed)) {
                        let _ = socket.send_to(&answer, from).await;
                    }
                }
            });
        }
        Ok(NameServers { addresses, is_first_silent, _tasks: tasks })
    }

    /// Makes a node advertise its name and use only these servers. Its `resolv.conf` is in a mount namespace of its own.
    pub fn serve(&self, number: usize, setup: Setup) -> Result<Setup> {
        let (file, port) = (setup.folder().join("resolv.conf"), setup.listen().port());
        std::fs::write(&file, self.addresses.map(|address| format!("nameserver {address}\n")).concat())?;
        let wrapper = ["unshare", "-m", "sh", "-c", "mount --bind \"$0\" /etc/resolv.conf && exec \"$@\""];
        Ok(setup.under(wrapper).under([file]).arg("--advertise").arg(format!("node{number}.test:{port}")))
    }

    /// While the first server is silent, each lookup takes five seconds.
    pub fn silence_first(&self, is_silent: bool) {
        self.is_first_silent.store(is_silent, Relaxed);
    }
}

/// Answers a query for an IPv4 address with one record, and any other with none.
fn answer(query: &[u8], nodes: &[IpAddr]) -> Option<Vec<u8>> {
    let question = query.get(HEADER_BYTES..)?;
    let number = question.strip_prefix(b"\x05node")?.first()?.checked_sub(b'0')?;
    let IpAddr::V4(address) = nodes.get(usize::from(number))? else { return None };
    let wants_ipv4 = question.ends_with(&[0, 1, 0, 1]);
    let mut answer = vec![query[0], query[1], 0x81, 0x80, 0, 1, 0, wants_ipv4.into(), 0, 0, 0, 0];
    answer.extend(question);
    if wants_ipv4 {
        answer.extend([0xc0, HEADER_BYTES as u8, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4]);
        answer.extend(address.octets());
    }
    Some(answer)
}
