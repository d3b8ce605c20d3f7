//! UUIDs (RFC 9562) of version 4 (random), 7 (Unix time first) and 1 (Gregorian time, clock sequence and node).

use super::{MS, Parts};
use uuid::fmt::Hyphenated;
use uuid::{Builder, Variant};

/// The time from 1582-10-15 to 1970, in units of 100 ns.
const GREGORIAN: u64 = 0x01b2_1dd2_1381_4000;
/// Version 1 has 60 bits for the time.
const TICKS_MAX: u64 = (1 << 60) - 1;

pub fn v4(random: [u8; 16]) -> String {
    Builder::from_random_bytes(random).into_uuid().to_string()
}

/// Encodes a version 7 UUID. `count` goes into the field `rand_a`, so the ids that one node makes within a millisecond
/// sort in order (method 1 in RFC 9562).
pub fn v7(at_ms: u64, count: u64, random: [u8; 16]) -> Option<String> {
    if at_ms >= 1 << 48 || count >= 1 << 12 {
        return None;
    }
    let mut counter_and_random = [0; 10];
    counter_and_random[..2].copy_from_slice(&(count as u16).to_be_bytes());
    counter_and_random[2..].copy_from_slice(&random[8..]);
    Some(Builder::from_unix_timestamp_millis(at_ms, &counter_and_random).into_uuid().to_string())
}

/// Encodes a version 1 UUID. `at_100ns` counts from 1970, `sequence` has 14 bits and `node` has 48. The multicast bit
/// of `node` is set, to show that it is not the address of a network card.
pub fn v1(at_100ns: u64, sequence: u16, node: u64) -> Option<String> {
    let ticks = at_100ns.checked_add(GREGORIAN).filter(|ticks| *ticks <= TICKS_MAX)?;
    let [_, _, node @ ..] = (node | 1 << 40).to_be_bytes();
    Some(Builder::from_gregorian_timestamp(ticks, sequence, &node).into_uuid().to_string())
}

/// Returns the version and the parts of a hyphenated UUID. It accepts upper case, as the RFC requires.
pub fn decode(text: &str) -> Option<(u8, Parts)> {
    let id = text.parse::<Hyphenated>().ok()?.into_uuid();
    if id.get_variant() != Variant::RFC4122 {
        return None;
    }
    let version = id.get_version_num() as u8;
    let parts = match version {
        7 => Parts::at((id.as_u128() >> 80) as i128 * MS),
        1 => {
            // `Uuid::get_timestamp` cannot represent a time before 1970.
            let (low, mid, high, _) = id.as_fields();
            let ticks = i128::from(high & 0x0fff) << 48 | i128::from(mid) << 32 | i128::from(low);
            let (time_ns, tail) = (Some((ticks - i128::from(GREGORIAN)) * 100), id.as_u64_pair().1);
            Parts { time_ns, worker: tail & ((1 << 48) - 1), sequence: tail >> 48 & 0x3fff }
        }
        _ => Parts::default(),
    };
    Some((version, parts))
}
