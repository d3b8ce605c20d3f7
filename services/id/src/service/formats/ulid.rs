//! A ULID is 48 bits of milliseconds and 80 random bits, written in Crockford's base 32.

use super::{MS, Parts, radix};

const RANDOM_BITS: u32 = 80;
const RANDOM_MAX: u128 = (1 << RANDOM_BITS) - 1;

/// Encodes a ULID. Within a millisecond, `random` stays the same and `n` is added to it, which gives the
/// specification's monotonic ids. Returns `None` if the time exceeds 48 bits or the sum exceeds 80 bits.
pub fn encode(at_ms: u64, random: u128, n: u64) -> Option<String> {
    let tail = (random & RANDOM_MAX) + u128::from(n);
    if at_ms >= 1 << 48 || tail > RANDOM_MAX {
        return None;
    }
    Some(radix::write(u128::from(at_ms) << RANDOM_BITS | tail, 26, radix::CROCKFORD))
}

/// Decodes a ULID. Its 26 digits could hold 130 bits, so texts above `7ZZ…` are invalid.
pub fn decode(text: &str) -> Option<Parts> {
    if !text.starts_with(|first| ('0'..='7').contains(&first)) {
        return None;
    }
    let value = radix::read(&text.to_ascii_uppercase(), 26, radix::CROCKFORD)?;
    Some(Parts::at((value >> RANDOM_BITS) as i128 * MS))
}
