//! The embedded table of address ranges and their countries, which `cargo xtask data ip` builds.
//!
//! Each file of ranges holds the sorted first addresses in big-endian order, followed by one byte for each range: its
//! line in `countries.tsv`, or 255 for no country.

use crate::LookupResponse;
use core::net::IpAddr;
use sdk::Time;
use std::sync::LazyLock;
use std::time::Duration;

const SOURCE: &str = "ip-location-db, from the statistics of the NRO";
/// The date of the source, 2026-06-17, in seconds since 1970.
const BUILT: Duration = Duration::from_secs(1_781_654_400);
const COUNTRIES: &str = include_str!("../../data/countries.tsv");

static V4: LazyLock<Vec<u8>> = LazyLock::new(|| unpack(include_bytes!("../../data/ipv4.zst")));
static V6: LazyLock<Vec<u8>> = LazyLock::new(|| unpack(include_bytes!("../../data/ipv6.zst")));

fn unpack(packed: &[u8]) -> Vec<u8> {
    zstd::decode_all(packed).expect("the embedded table is valid zstd data")
}

fn line<const N: usize>(table: &[u8], address: [u8; N]) -> Option<usize> {
    let (starts, lines) = table.split_at(table.len() / (N + 1) * N);
    let range = starts.as_chunks::<N>().0.partition_point(|start| *start <= address).checked_sub(1)?;
    Some(lines[range].into())
}

/// Returns the country of an address, with the table's source and date even if the address is in no country.
pub fn locate(address: IpAddr) -> LookupResponse {
    let line = match address {
        IpAddr::V4(address) => line(&V4, address.octets()),
        IpAddr::V6(address) => line(&V6, address.octets()),
    };
    let found = line.and_then(|line| COUNTRIES.lines().nth(line)).map(country).unwrap_or_default();
    found.source(SOURCE.into()).updated(Time::default().plus(BUILT))
}

/// Returns the country with this ISO code.
pub fn by_code(code: &str) -> Option<LookupResponse> {
    COUNTRIES.lines().find(|line| line.split('\t').next() == Some(code)).map(country)
}

fn country(line: &str) -> LookupResponse {
    let mut cells = line.split('\t').map(String::from);
    let mut next = || cells.next().expect("each line of countries.tsv has six columns");
    LookupResponse {
        country_code: next(),
        country: next(),
        continent: next(),
        latitude: next().parse().expect("a latitude"),
        longitude: next().parse().expect("a longitude"),
        timezone: next(),
        accuracy: "country".into(),
        ..LookupResponse::default()
    }
}
