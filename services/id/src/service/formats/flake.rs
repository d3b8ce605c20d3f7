//! Snowflake and bigflake ids, which pack a time, a worker and a counter within the millisecond into one decimal
//! number.

use super::{MS, Parts};

/// 2012-01-01T00:00:00Z in Unix milliseconds.
const EPOCH_MS: u64 = 1_325_376_000_000;
/// The number of snowflakes that one worker can generate in a millisecond.
pub const SNOWFLAKES: u64 = 1 << 12;
/// The number of bigflakes that one worker can generate in a millisecond. Their sequence starts at 1.
pub const BIGFLAKES: u64 = (1 << 16) - 1;

/// Packs a snowflake: 41 bits of milliseconds since 2012, 10 bits for the worker, and 12 bits for the sequence, which
/// starts at 0.
pub fn snowflake(at_ms: u64, worker: u16, n: u64) -> Option<u64> {
    let ms = at_ms.checked_sub(EPOCH_MS).filter(|ms| *ms < 1 << 41)?;
    (worker < 1 << 10 && n < SNOWFLAKES).then_some(ms << 22 | u64::from(worker) << 12 | n)
}

/// Splits a snowflake into its parts.
pub fn of_snowflake(number: u64) -> Option<Parts> {
    let ms = EPOCH_MS + Some(number >> 22).filter(|ms| *ms < 1 << 41)?;
    let (worker, sequence) = (number >> 12 & 0x3ff, number & 0xfff);
    Some(Parts { time_ns: Some(i128::from(ms) * MS), worker, sequence })
}

/// Packs a bigflake: 64 bits of milliseconds since 1970, 48 bits for the worker, and 16 bits for the sequence, which
/// starts at 1.
pub fn bigflake(at_ms: u64, worker: u64, n: u64) -> Option<u128> {
    let worker = u128::from(worker & 0xffff_ffff_ffff);
    (n < BIGFLAKES).then_some(u128::from(at_ms) << 64 | worker << 16 | u128::from(n + 1))
}

/// Splits a bigflake into its parts.
pub fn of_bigflake(number: u128) -> Parts {
    Parts {
        time_ns: Some((number >> 64) as i128 * MS),
        worker: (number >> 16 & 0xffff_ffff_ffff) as u64,
        sequence: (number & 0xffff) as u64,
    }
}

/// Parses a decimal number that has no sign and no leading zero.
pub fn decimal<N: std::str::FromStr>(text: &str) -> Option<N> {
    let plain = text.bytes().all(|sign| sign.is_ascii_digit()) && !(text.len() > 1 && text.starts_with('0'));
    plain.then(|| text.parse().ok()).flatten()
}
