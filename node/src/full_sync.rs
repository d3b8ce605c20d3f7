//! Makes RocksDB's writes durable on macOS, where `fsync` leaves them in the drive's cache.
//!
//! RocksDB uses `F_FULLFSYNC` only if it was compiled with a flag from `.cargo/config.toml`, which `cargo install`
//! ignores. The program therefore defines `fsync` itself, and the linker binds the static library to this definition.
//! That binding has not been verified on a Mac, so a node that was built without the flag still warns.
#![allow(unsafe_code)]

use std::ffi::c_int;

const F_FULLFSYNC: c_int = 51;

unsafe extern "C" {
    fn fcntl(descriptor: c_int, command: c_int, ...) -> c_int;
}

#[unsafe(no_mangle)]
extern "C" fn fsync(descriptor: c_int) -> c_int {
    // SAFETY: this command takes no further argument, and fails for an invalid descriptor.
    unsafe { fcntl(descriptor, F_FULLFSYNC) }
}
