//! MongoDB's ObjectId is 4 bytes of seconds, 5 bytes that identify the process and a 3-byte counter, written in hex.

use super::{Parts, SECOND, radix};

/// Encodes an ObjectId from the lowest 40 bits of `process` and the lowest 24 bits of `counter`, which may start at any
/// value.
pub fn encode(at_secs: u64, process: u64, counter: u64) -> Option<String> {
    let secs = u128::from(u32::try_from(at_secs).ok()?);
    let process = u128::from(process & 0xff_ffff_ffff);
    Some(radix::write(secs << 64 | process << 24 | u128::from(counter & 0xff_ffff), 24, radix::HEX))
}

pub fn decode(text: &str) -> Option<Parts> {
    let bits = radix::read(&text.to_ascii_lowercase(), 24, radix::HEX)?;
    Some(Parts {
        time_ns: Some((bits >> 64) as i128 * SECOND),
        worker: (bits >> 24 & 0xff_ffff_ffff) as u64,
        sequence: (bits & 0xff_ffff) as u64,
    })
}
