//! Helpers for logs whose rows have consecutive sequence numbers and time-ordered ids. A binary search finds a row by
//! its id or time.

use sdk::{Result, Time, Tx};

/// Returns a version 7 UUID (RFC 9562, method 3): milliseconds since 1970, then 4,096ths of a millisecond, then random
/// bits.
pub fn new_id(tx: &mut Tx, at: Time) -> u128 {
    let ns = u128::try_from(at.0).unwrap_or(0);
    let (ms, part) = (ns / 1_000_000, (ns % 1_000_000) * 4096 / 1_000_000);
    ms << 80 | 7 << 76 | part << 64 | 2 << 62 | u128::from(tx.random() >> 2)
}

/// Returns the time part of an id, for comparing.
pub fn moment(id: u128) -> u128 {
    id >> 64
}

pub fn show_id(id: u128) -> String {
    let hex = format!("{id:032x}");
    [&hex[..8], &hex[8..12], &hex[12..16], &hex[16..20], &hex[20..]].join("-")
}

/// Parses a UUID, or returns `None` if the text is not one.
pub fn read_id(id: &str) -> Option<u128> {
    let digits: String = id.split('-').collect();
    let whole = digits.len() == 32 && digits.bytes().all(|digit| digit.is_ascii_hexdigit());
    u128::from_str_radix(&digits, 16).ok().filter(|_| whole)
}

/// Returns the first number in `first..next` for which `before` is false. `before` must be true for a prefix of the
/// range and false for the rest.
pub fn first_not(first: u64, next: u64, before: impl Fn(u64) -> Result<bool>) -> Result<u64> {
    let (mut low, mut high) = (first, next);
    while low < high {
        let middle = low + (high - low) / 2;
        if before(middle)? { low = middle + 1 } else { high = middle }
    }
    Ok(low)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_survives_formatting_and_parsing_and_encodes_its_creation_time() {
        let id = 0x0190_0000_0001_7abc_8def_0123_4567_89ab;
        assert_eq!(show_id(id), "01900000-0001-7abc-8def-0123456789ab");
        assert_eq!((read_id(&show_id(id)), moment(id)), (Some(id), 0x0190_0000_0001_7abc));
        assert!(["", "x", "0190", &"+".repeat(32), &"0".repeat(33)].iter().all(|text| read_id(text).is_none()));
    }

    #[test]
    fn binary_search_finds_the_boundary_at_every_position() {
        for next in 5..20 {
            for at in 5..=next {
                assert_eq!(first_not(5, next, |n| Ok(n < at)).unwrap(), at);
            }
        }
    }
}
