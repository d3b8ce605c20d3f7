//! This module defines the flags of `commons start` that configure a node for its machine and for the proxies in front
//! of it.

use clap::Args;
use node_server::ingress::http::{IpNet, parse_proxy};
use node_server::start::{MEMORY_MIN, Options};
use std::time::Duration;

#[derive(Args)]
pub struct NodeFlags {
    /// Also serve HTTPS at this address, with the certificates of the setting tls.domains and that of --tls-cert;
    /// --http then stays plain
    #[arg(long, value_name = "ADDR", value_parser = super::address)]
    https: Option<std::net::SocketAddr>,
    /// The memory that the node may use, such as 2GiB; it sizes caches, queues and picture decoding [default: the limit
    /// of the container or systemd unit, or else the machine's memory]
    #[arg(long, value_name = "SIZE", value_parser = memory)]
    memory: Option<u64>,
    /// Take client addresses from the X-Forwarded-For header of these proxies, such as 10.0.0.5 or 10.0.0.0/8
    #[arg(long, value_name = "NETWORKS", value_delimiter = ',', value_parser = parse_proxy)]
    trusted_proxy: Vec<IpNet>,
    /// How long an idle HTTP connection stays open; keep it above the load balancer's idle timeout [default: 75s]
    #[arg(long, value_name = "TIME", value_parser = keep_alive)]
    keep_alive: Option<Duration>,
    /// The time between background checks of all stored rows for damage and for differences between replicas; 0
    /// turns them off [default: 24h]
    #[arg(long, value_name = "TIME", value_parser = duration)]
    scrub_interval: Option<Duration>,
    /// How long a stopping node goes on serving while /readyz fails, so that load balancers stop sending it calls
    /// [default: 8s if /readyz is being polled, otherwise 0]
    #[arg(long, value_name = "TIME", value_parser = duration)]
    shutdown_delay: Option<Duration>,
}

impl NodeFlags {
    pub fn apply(self, mut options: Options) -> Options {
        options.https = self.https;
        options.memory_bytes = self.memory;
        options.trusted_proxies = self.trusted_proxy;
        options.keep_alive = self.keep_alive;
        options.scrub_interval = self.scrub_interval;
        options.shutdown_delay = self.shutdown_delay;
        options
    }
}

fn memory(text: &str) -> Result<u64, String> {
    let bytes = super::size(text)?;
    if bytes < MEMORY_MIN / 2 {
        return Err(format!("must be at least {}MiB; a size looks like 2GiB", MEMORY_MIN >> 21));
    }
    Ok(bytes)
}

fn keep_alive(text: &str) -> Result<Duration, String> {
    Some(duration(text)?).filter(|time| !time.is_zero()).ok_or_else(|| "must be at least 1s".into())
}

fn duration(text: &str) -> Result<Duration, String> {
    let text = text.trim().to_lowercase();
    let units = [("s", 1), ("m", 60), ("h", 3_600), ("d", 86_400)];
    let parse =
        |(unit, seconds): (&str, u64)| Some(u64::from(text.strip_suffix(unit)?.trim().parse::<u32>().ok()?) * seconds);
    let seconds = units.into_iter().find_map(parse).or((text == "0").then_some(0));
    seconds.map(Duration::from_secs).ok_or_else(|| "a time looks like 75s, 10m, 24h or 7d".into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn duration_and_memory_flags_need_a_unit() {
        let seconds = ["75s", "10 M", "24h", "7d", "0"].map(|text| duration(text).unwrap().as_secs());
        assert_eq!(seconds, [75, 600, 86_400, 604_800, 0]);
        assert!(["24", "-1s", "1.5h", "5ms", "h"].into_iter().all(|text| duration(text).is_err()));
        assert!(keep_alive("0").is_err() && memory("512").is_err() && memory("512MiB").is_ok());
    }
}
