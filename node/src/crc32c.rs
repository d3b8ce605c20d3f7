//! Computes RocksDB's CRC-32C with the instructions that the processor has.
//!
//! RocksDB chooses its code when it is compiled, so it would either never use those instructions, or not start on a
//! processor without them. `node/build.rs` tells the linker to bind RocksDB's calls of `crc32c::Extend` to this
//! function instead.
#![allow(unsafe_code)]

use crc_fast::{CrcAlgorithm, Digest};

/// Returns the checksum of some bytes whose checksum is `crc`, followed by `data`.
///
/// # Safety
///
/// Unless `size` is 0, `data` must point to `size` readable bytes.
#[unsafe(export_name = "__wrap__ZN7rocksdb6crc32c6ExtendEjPKcm")]
unsafe extern "C" fn extend(crc: u32, data: *const u8, size: usize) -> u32 {
    if size == 0 {
        return crc;
    }
    let mut digest = Digest::new_with_init_state(CrcAlgorithm::Crc32Iscsi, u64::from(!crc));
    // SAFETY: The caller guarantees it.
    digest.update(unsafe { std::slice::from_raw_parts(data, size) });
    digest.finalize() as u32
}

#[cfg(test)]
mod tests {
    unsafe extern "C" {
        #[link_name = "_ZN7rocksdb6crc32c6ExtendEjPKcm"]
        fn original(crc: u32, data: *const u8, size: usize) -> u32;
    }

    #[test]
    fn the_checksums_equal_those_of_rocksdb() {
        let bytes: Vec<u8> = (0..300_000_u32).map(|n| (n.wrapping_mul(2_654_435_761) >> 24) as u8).collect();
        let mut crc = 0;
        for size in (0..600).chain([4095, 4096, 4097, 262_144, 262_171]) {
            for offset in [0, 1, 7] {
                let data = &bytes[offset..offset + size];
                // SAFETY: The pointer and the size are those of a slice.
                let (ours, theirs) =
                    unsafe { (super::extend(crc, data.as_ptr(), size), original(crc, data.as_ptr(), size)) };
                assert_eq!(ours, theirs, "{size} bytes at offset {offset}, after {crc:08x}");
                crc = ours;
            }
        }
    }
}
