//! An xid has 32 bits for seconds, 24 for the machine, 16 for the process and 24 for a counter. These 96 bits and four
//! zero bits are written in base32hex.

use super::{Parts, SECOND, radix};

/// Encodes an xid. Only the lowest 24 bits of `machine` and of `counter` are used, and the counter may start at any
/// value.
pub fn encode(at_secs: u64, machine: u64, process: u16, counter: u64) -> Option<String> {
    let secs = u128::from(u32::try_from(at_secs).ok()?);
    let maker = u128::from(machine & 0xff_ffff) << 16 | u128::from(process);
    let bits = secs << 64 | maker << 24 | u128::from(counter & 0xff_ffff);
    Some(radix::write(bits << 4, 20, radix::HEX32))
}

/// Decodes an xid. The machine and the process are returned together as the worker number.
pub fn decode(text: &str) -> Option<Parts> {
    let bits = radix::read(text, 20, radix::HEX32).filter(|bits| bits & 0xf == 0)? >> 4;
    Some(Parts {
        time_ns: Some((bits >> 64) as i128 * SECOND),
        worker: (bits >> 24 & 0xff_ffff_ffff) as u64,
        sequence: (bits & 0xff_ffff) as u64,
    })
}
