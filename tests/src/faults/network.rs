//! A network that can be partitioned. Each node runs in its own network namespace, one bridge connects them all, and
//! nftables rules in the namespaces drop traffic. The names of the namespaces, the bridge and the veth pairs contain
//! this process's id. They are removed when the test ends, and the next test removes those that a killed test left.
//!
//! No interface outside the nodes' namespaces gets an address, not even a link-local one. Chromium aborts all its
//! requests when an address appears or disappears, which would fail the browser tests that run at the same time. The
//! test process gets its addresses from `local` routes instead.

use crate::binary;
use anyhow::{Context, Result, bail, ensure};
use std::ffi::OsString;
use std::io::Write;
use std::net::{IpAddr, Ipv4Addr};
use std::process::{Command, Stdio};

/// The prefix of all names. It is short because the kernel limits interface names to 15 characters.
const PREFIX: &str = "cmt";

/// Network namespaces 0 to n - 1, each with one address. The test process has an address on the bridge.
#[derive(Debug)]
pub struct Network {
    nodes: usize,
    /// The third octet of the IP addresses.
    third_octet: u8,
    name: String,
}

/// Which traffic is dropped between one node and the others. Traffic between the test process and the nodes is never
/// dropped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cut {
    /// All packets, in both directions.
    Full,
    /// The packets that the node sends.
    Out,
    /// The packets that are sent to the node.
    In,
    /// One packet in five, in both directions.
    Lossy,
}

impl Network {
    /// Returns what this machine lacks to create such a network, or `None` if it has everything.
    pub fn missing() -> Option<String> {
        if !binary::is_root() {
            return Some("root".into());
        }
        let programs = [("ip", "iproute2"), ("nft", "nftables"), ("nsenter", "util-linux")];
        let missing = programs.iter().filter(|(program, _)| !binary::on_path(program));
        let missing: Vec<String> = missing.map(|(program, package)| format!("{program} (package {package})")).collect();
        (!missing.is_empty()).then(|| missing.join(", "))
    }

    pub fn make(nodes: usize) -> Result<Network> {
        sweep();
        let pid = std::process::id();
        let mut network = Network { nodes: 0, third_octet: (pid % 250) as u8 + 1, name: format!("{PREFIX}{pid}") };
        // From here on, dropping `network` cleans up, even if the setup fails halfway.
        let bridge = network.bridge();
        ip(&["link", "add", &bridge, "type", "bridge"])?;
        start_without_address(&bridge)?;
        let own = network.add_test_address(254)?.to_string();
        ip(&["route", "add", &format!("{}/24", network.at(0)), "dev", &bridge, "src", &own])?;
        if let Some(last) = nodes.checked_sub(1) {
            network.add_namespaces_up_to(last)?;
        }
        Ok(network)
    }

    /// Adds namespaces until the one with this number exists.
    pub fn add_namespaces_up_to(&mut self, number: usize) -> Result<()> {
        while self.nodes <= number {
            let number = self.nodes;
            self.nodes += 1;
            let (namespace, host_end, node_end) = (self.namespace(number), self.veth(number), "net0");
            ip(&["netns", "add", &namespace])?;
            ip(&["link", "add", &host_end, "type", "veth", "peer", "name", node_end, "netns", &namespace])?;
            ip(&["link", "set", &host_end, "master", &self.bridge()])?;
            start_without_address(&host_end)?;
            let address = format!("{}/24", self.ip(number));
            ip(&["-n", &namespace, "addr", "add", &address, "dev", node_end])?;
            ip(&["-n", &namespace, "link", "set", node_end, "up"])?;
            ip(&["-n", &namespace, "link", "set", "lo", "up"])?;
        }
        Ok(())
    }

    pub fn ip(&self, number: usize) -> IpAddr {
        self.at(number as u8 + 1).into()
    }

    /// Gives the test process an address on the bridge, which ends in `last`.
    pub fn add_test_address(&self, last: u8) -> Result<IpAddr> {
        ip(&["route", "add", "local", &self.at(last).to_string(), "dev", &self.bridge()])?;
        Ok(self.at(last).into())
    }

    fn at(&self, last: u8) -> Ipv4Addr {
        Ipv4Addr::new(10, 213, self.third_octet, last)
    }

    /// Returns the command prefix that runs a program in a node's namespace, for [`crate::Setup::under`].
    pub fn enter(&self, number: usize) -> Vec<OsString> {
        vec!["nsenter".into(), format!("--net=/run/netns/{}", self.namespace(number)).into(), "--".into()]
    }

    /// Cuts a node off from the other nodes.
    pub fn cut(&self, number: usize, cut: Cut) -> Result<()> {
        let others: Vec<String> = (0..self.nodes).filter(|n| *n != number).map(|n| self.ip(n).to_string()).collect();
        let others = others.join(", ");
        let drop = if cut == Cut::Lossy { "numgen random mod 100 < 20 drop" } else { "drop" };
        let (input, output) = (format!("ip saddr {{ {others} }} {drop}"), format!("ip daddr {{ {others} }} {drop}"));
        let input = if cut == Cut::Out { String::new() } else { input };
        let output = if cut == Cut::In { String::new() } else { output };
        self.nft(
            number,
            &format!(
                "flush ruleset\ntable inet cut {{\n\
                 chain in {{ type filter hook input priority 0; {input}; }}\n\
                 chain out {{ type filter hook output priority 0; {output}; }}\n}}\n"
            ),
        )
    }

    /// Drops the packets from one node to another that match an nftables expression, in addition to earlier faults.
    /// They are dropped on arrival, so that the sender gets no error.
    pub fn drop_packets(&self, from: usize, to: usize, matching: &str) -> Result<()> {
        let rule = format!("ip saddr {} {matching} drop", self.ip(from));
        self.nft(to, &format!("table inet links {{\nchain in {{ type filter hook input priority 0; {rule}; }}\n}}\n"))
    }

    /// Ends all partitions, so that no traffic is dropped.
    pub fn heal(&self) -> Result<()> {
        (0..self.nodes).try_for_each(|number| self.nft(number, "flush ruleset\n"))
    }

    fn nft(&self, number: usize, rules: &str) -> Result<()> {
        let mut command = Command::new("ip");
        command.args(["netns", "exec", &self.namespace(number), "nft", "-f", "-"]);
        let mut nft = command.stdin(Stdio::piped()).stderr(Stdio::piped()).spawn().context("cannot run nft")?;
        nft.stdin.take().context("nft has no stdin pipe")?.write_all(rules.as_bytes())?;
        let output = nft.wait_with_output()?;
        ensure!(output.status.success(), "nft: {}\n{rules}", String::from_utf8_lossy(&output.stderr));
        Ok(())
    }

    fn namespace(&self, number: usize) -> String {
        format!("{}-{number}", self.name)
    }

    fn bridge(&self) -> String {
        format!("{}b", self.name)
    }

    fn veth(&self, number: usize) -> String {
        format!("{}v{number}", self.name)
    }
}

impl Drop for Network {
    fn drop(&mut self) {
        // The kernel would remove a veth pair some time after its namespace, too late for a network of the same name.
        (0..self.nodes).for_each(|number| drop(ip(&["link", "del", &self.veth(number)])));
        (0..self.nodes).for_each(|number| drop(ip(&["netns", "del", &self.namespace(number)])));
        let _ = ip(&["link", "del", &self.bridge()]);
    }
}

/// Brings an interface up without giving it a link-local IPv6 address.
fn start_without_address(interface: &str) -> Result<()> {
    // This fails on a kernel without IPv6, which gives no such address anyway.
    let _ = ip(&["link", "set", interface, "addrgenmode", "none"]);
    ip(&["link", "set", interface, "up"]).map(drop)
}

fn ip(args: &[&str]) -> Result<String> {
    let output = Command::new("ip").args(args).stdin(Stdio::null()).output().context("cannot run ip (iproute2)")?;
    if !output.status.success() {
        bail!("ip {}: {}", args.join(" "), String::from_utf8_lossy(&output.stderr).trim());
    }
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

/// Removes the networks that killed tests left behind. Their names contain the test's pid.
fn sweep() {
    let gone = |name: &str| {
        let digits: String = name.strip_prefix(PREFIX)?.chars().take_while(char::is_ascii_digit).collect();
        let pid: u32 = digits.parse().ok()?;
        Some(!std::path::Path::new(&format!("/proc/{pid}")).exists())
    };
    for line in ip(&["netns", "list"]).unwrap_or_default().lines() {
        let name = line.split_whitespace().next().unwrap_or_default();
        if gone(name) == Some(true) {
            let _ = ip(&["netns", "del", name]);
        }
    }
    for line in ip(&["-o", "link", "show", "type", "bridge"]).unwrap_or_default().lines() {
        let name = line.split(": ").nth(1).unwrap_or_default();
        if gone(name) == Some(true) {
            let _ = ip(&["link", "del", name]);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    /// Nothing listens on the port, so a reachable node refuses the connection at once, and an attempt to reach a
    /// partitioned one times out.
    fn reaches(network: &Network, from: usize, to: usize) -> bool {
        let connect = format!("exec 3<>/dev/tcp/{}/9", network.ip(to));
        let mut command = Command::new("ip");
        command.args(["netns", "exec", &network.namespace(from), "timeout", "0.4", "bash", "-c", &connect]);
        command.stderr(Stdio::null()).status().unwrap().code() != Some(124)
    }

    fn test_reaches(network: &Network, to: usize) -> bool {
        let tried = std::net::TcpStream::connect_timeout(&(network.ip(to), 9).into(), Duration::from_millis(400));
        tried.is_err_and(|why| why.kind() == std::io::ErrorKind::ConnectionRefused)
    }

    #[test]
    fn a_partition_separates_a_node_from_the_others_but_not_from_the_test() {
        assert_eq!(Network::missing(), None, "this machine cannot create the test network");
        let network = Network::make(3).unwrap();
        assert!(reaches(&network, 0, 1) && reaches(&network, 1, 0) && test_reaches(&network, 0));
        for cut in [Cut::Full, Cut::In, Cut::Out] {
            network.cut(0, cut).unwrap();
            assert!(!reaches(&network, 0, 1) && !reaches(&network, 2, 0), "{cut:?}");
            assert!(reaches(&network, 1, 2) && test_reaches(&network, 0), "{cut:?}");
        }
        network.cut(0, Cut::Lossy).unwrap();
        network.heal().unwrap();
        assert!(reaches(&network, 0, 1) && reaches(&network, 2, 0));
        for interface in [network.bridge(), network.veth(0)] {
            assert_eq!(
                ip(&["-o", "addr", "show", "dev", &interface]).unwrap(),
                "",
                "a browser would abort its requests"
            );
        }
        let (namespace, bridge) = (network.namespace(0), network.bridge());
        drop(network);
        assert!(!ip(&["netns", "list"]).unwrap().contains(&namespace));
        assert!(ip(&["link", "show", &bridge]).is_err(), "the bridge was not removed");
    }
}
