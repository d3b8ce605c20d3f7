//! Decides which addresses the node may call on behalf of its users, to prevent server-side request forgery.
//!
//! An address is refused unless it is known to be public. Of IPv6, only global unicast is allowed, and an address that
//! embeds an IPv4 address is judged by that address.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

/// The addresses that this node may call, as set by `--outbound`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Reach {
    /// Public addresses only
    Public,
    /// This machine and private networks too
    Private,
    /// No outbound calls
    Off,
}

impl Reach {
    /// Returns the value as it is written after `--outbound`.
    pub fn word(self) -> &'static str {
        match self {
            Reach::Public => "public",
            Reach::Private => "private",
            Reach::Off => "off",
        }
    }
}

/// The class of an address, which decides whether the node may call it on behalf of a user.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Public,
    /// An address of this machine or of a private network. It is allowed only with [`Reach::Private`].
    Private,
    /// An address that is never called: either no server can have it, or it is a cloud's metadata service, which hands
    /// out its machines' credentials.
    Never,
}

/// Returns whether all addresses that a name resolved to may be dialled. One forbidden address is enough to refuse the
/// name, because the name's owner can change its DNS answers at any moment.
pub(super) fn admits(reach: Reach, found: &[SocketAddr], own: &[SocketAddr]) -> bool {
    !found.is_empty() && found.iter().all(|one| is_open(reach, *one) && !is_own(reach, *one, own))
}

/// Returns whether these addresses may be dialled for a server that the operator has configured. Private addresses and
/// the cluster's own addresses are allowed.
pub(super) fn admits_for_operator(found: &[SocketAddr]) -> bool {
    admits(Reach::Private, found, &[])
}

fn is_open(reach: Reach, address: SocketAddr) -> bool {
    match kind(address.ip()) {
        Kind::Public => reach != Reach::Off,
        Kind::Private => reach == Reach::Private,
        Kind::Never => false,
    }
}

/// Returns whether the address belongs to one of the cluster's own nodes. When private addresses are allowed, a node
/// may share its IP address with other servers, so the port must match too.
fn is_own(reach: Reach, address: SocketAddr, own: &[SocketAddr]) -> bool {
    let ip = address.ip().to_canonical();
    own.iter().any(|node| match reach {
        Reach::Private => {
            let same_host = node.ip().to_canonical() == ip || node.ip().is_unspecified() && ip.is_loopback();
            same_host && node.port() == address.port()
        }
        _ => node.ip().to_canonical() == ip,
    })
}

pub(super) fn kind(address: IpAddr) -> Kind {
    match address {
        IpAddr::V4(address) => kind_v4(address),
        IpAddr::V6(address) => kind_v6(address),
    }
}

fn kind_v4(address: Ipv4Addr) -> Kind {
    let [a, b, c, d] = address.octets();
    match (a, b, c, d) {
        (127, ..) | (10, ..) | (172, 16..=31, ..) | (192, 168, ..) | (100, 64..=127, ..) => match (a, b, c, d) {
            // Alibaba Cloud's metadata service.
            (100, 100, 100, 200) => Kind::Never,
            _ => Kind::Private,
        },
        // The "this network" range, link-local (which includes cloud metadata services), protocol assignments,
        // documentation, relays and benchmarks.
        (0, ..) | (169, 254, ..) | (192, 0, 0 | 2, _) | (198, 51, 100, _) | (203, 0, 113, _) => Kind::Never,
        (192, 88, 99, _) | (198, 18..=19, ..) => Kind::Never,
        // Azure's metadata service, whose address looks public.
        (168, 63, 129, 16) => Kind::Never,
        // Multicast, reserved, broadcast.
        (224.., ..) => Kind::Never,
        _ => Kind::Public,
    }
}

fn kind_v6(address: Ipv6Addr) -> Kind {
    let segments = address.segments();
    let [a, b, c, d, e, f, ..] = segments;
    let inner = |high: u16, low: u16| kind_v4(Ipv4Addr::from(u32::from(high) << 16 | u32::from(low)));
    match (a, b, c, d, e, f) {
        _ if address == Ipv6Addr::LOCALHOST => Kind::Private,
        // An IPv4-mapped or NAT64 address reaches the same server as the IPv4 address that it embeds.
        (0, 0, 0, 0, 0, 0xffff) | (0x64, 0xff9b, 0, 0, 0, 0) => inner(segments[6], segments[7]),
        // 6to4.
        (0x2002, ..) => inner(b, c),
        // AWS's metadata service.
        (0xfd00, 0x0ec2, ..) => Kind::Never,
        (0xfc00..=0xfdff, ..) => Kind::Private,
        // IETF protocol assignments (including Teredo, ORCHID and benchmarking), and the documentation ranges.
        (0x2001, 0..=0x1ff, ..) | (0x2001, 0x0db8, ..) | (0x3fff, 0..=0x0fff, ..) => Kind::Never,
        (0x2000..=0x3fff, ..) => Kind::Public,
        // Unspecified, IPv4-compatible, local NAT64, discard, link- and site-local, multicast, and unassigned.
        _ => Kind::Never,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn kinds(expected: Kind, addresses: &str) {
        for text in addresses.split_whitespace() {
            let address: IpAddr = text.parse().unwrap_or_else(|why| panic!("{text}: {why}"));
            assert_eq!(kind(address), expected, "{text}");
            if let IpAddr::V4(v4) = address {
                let [a, b, c, d] = v4.octets().map(u16::from);
                let (high, low) = (a << 8 | b, c << 8 | d);
                for carried in [
                    IpAddr::from(v4.to_ipv6_mapped()),
                    format!("64:ff9b::{high:x}:{low:x}").parse().expect("NAT64"),
                    format!("2002:{high:x}:{low:x}::1").parse().expect("6to4"),
                ] {
                    assert_eq!(kind(carried), expected, "{carried} for {text}");
                }
                let compatible = format!("::{high:x}:{low:x}").parse().expect("compatible");
                assert_ne!(kind(compatible), Kind::Public, "{compatible} for {text}");
            }
        }
    }

    /// Checks the first and last address of each range, and the addresses just outside it.
    #[test]
    fn every_range_is_classified_from_its_first_to_its_last_address() {
        kinds(Kind::Private, "127.0.0.0 127.0.0.1 127.255.255.255 ::1");
        kinds(Kind::Private, "10.0.0.0 10.255.255.255 172.16.0.0 172.31.255.255 192.168.0.0 192.168.255.255");
        kinds(Kind::Private, "100.64.0.0 100.127.255.255 fc00:: fdff:ffff:ffff:ffff:ffff:ffff:ffff:ffff");
        kinds(Kind::Never, "0.0.0.0 0.255.255.255 169.254.0.0 169.254.169.254 169.254.255.255");
        kinds(Kind::Never, "192.0.0.0 192.0.0.255 192.0.2.0 192.0.2.255 198.51.100.7 203.0.113.0 203.0.113.255");
        kinds(Kind::Never, "192.88.99.1 198.18.0.0 198.19.255.255 224.0.0.1 239.255.255.255 240.0.0.0 255.255.255.255");
        kinds(Kind::Never, "168.63.129.16 100.100.100.200 fd00:ec2::254 fd00:ec2::23");
        kinds(Kind::Never, ":: ::2 ::1.2.3.4 fe80::1 febf::1 fec0::1 feff::1 ff02::1 ffff::1 100::1 5f00::1");
        kinds(
            Kind::Never,
            "2001::1 2001:1ff:: 2001:db8::1 3fff::1 3fff:fff:: 64:ff9b:1::1 64:ff9b:0:1::1 4000::1 1fff::1",
        );
        kinds(Kind::Public, "1.1.1.1 9.255.255.255 11.0.0.0 126.255.255.255 128.0.0.0 172.15.255.255 172.32.0.0");
        kinds(
            Kind::Public,
            "100.63.255.255 100.128.0.0 169.253.255.255 169.255.0.0 192.0.1.0 192.0.3.0 192.167.255.255",
        );
        kinds(
            Kind::Public,
            "192.169.0.0 198.17.255.255 198.20.0.0 198.51.99.255 198.51.101.0 203.0.112.255 203.0.114.0",
        );
        kinds(Kind::Public, "223.255.255.255 168.63.129.15 2000::1 2001:200::1 2606:4700::1111 2a00::1 3fff:1000::1");
    }

    #[test]
    fn a_name_is_refused_if_any_of_its_addresses_is_forbidden() {
        let [public, other, private, metadata] = ["1.1.1.1:80", "[2606::1]:80", "10.0.0.1:80", "169.254.169.254:80"]
            .map(|text| text.parse::<SocketAddr>().expect("the address is valid"));
        assert!(admits(Reach::Public, &[public, other], &[]));
        assert!(!admits(Reach::Public, &[public, private], &[]));
        assert!(admits(Reach::Private, &[public, private], &[]));
        assert!(!admits(Reach::Private, &[private, metadata], &[]));
        assert!(!admits(Reach::Off, &[public], &[]));
        assert!(!admits(Reach::Private, &[], &[]));
        assert!(admits_for_operator(&[public, private]) && !admits_for_operator(&[private, metadata]));
    }

    #[test]
    fn addresses_of_the_clusters_own_nodes_are_refused() {
        let at = |text: &str| text.parse::<SocketAddr>().expect("the address is valid");
        let own = [at("1.2.3.4:7070"), at("127.0.0.1:8080"), at("0.0.0.0:9090")];
        // Other ports on a node's public address are refused too, because they also belong to the operator.
        assert!(!admits(Reach::Public, &[at("1.2.3.4:80")], &own));
        assert!(!admits(Reach::Public, &[at("[64:ff9b::102:304]:80")], &[at("[64:ff9b::102:304]:7070")]));
        assert!(!admits(Reach::Private, &[at("127.0.0.1:8080")], &own));
        assert!(!admits(Reach::Private, &[at("[::ffff:127.0.0.1]:8080")], &own));
        assert!(!admits(Reach::Private, &[at("127.0.0.1:9090")], &own));
        assert!(admits(Reach::Private, &[at("127.0.0.1:8081")], &own));
    }
}
