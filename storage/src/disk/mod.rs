//! The disk interface of the log: a flat directory of files. It is a trait so that a simulation can inject faults.
//!
//! [`RealDisk`] implements it over `std::fs`. [`MemoryDisk`] is deterministic for a seed, and can lose unsynced writes
//! in a crash, tear pages, flip bits, misdirect I/O and return errors. Neither promises more than a real disk does: a
//! write is durable only after `sync`, a file name only after `sync_dir`, and unsynced pages reach the disk in any
//! order or not at all.

mod crash;
mod faults;
mod inode;
mod memory;
mod memory_ops;
mod real;
mod rng;
#[cfg(test)]
mod tests;

pub use crash::CrashMode;
pub use faults::{Fault, FaultRates, Op, Rule};
pub use memory::MemoryDisk;
pub use real::RealDisk;
pub use rng::Rng;

use std::any::Any;
use std::fmt;
use std::io;

/// One flat directory.
pub trait Disk: Send + Sync + fmt::Debug {
    /// The names in the directory, sorted.
    fn list(&self) -> io::Result<Vec<String>>;
    /// Opens a file that exists, for reading and writing.
    fn open(&self, name: &str) -> io::Result<Box<dyn File>>;
    /// Creates a file, or fails with `AlreadyExists`. The name is durable only after `sync_dir`.
    fn create(&self, name: &str) -> io::Result<Box<dyn File>>;
    fn remove(&self, name: &str) -> io::Result<()>;
    /// Renames a file, replacing `to` if it exists.
    fn rename(&self, from: &str, to: &str) -> io::Result<()>;
    /// Makes earlier creations, removals and renames durable.
    fn sync_dir(&self) -> io::Result<()>;
    /// Locks the directory against other processes until the guard is dropped. Fails with `WouldBlock` if it is already
    /// locked.
    fn lock(&self) -> io::Result<Lock>;
}

/// One file of a [`Disk`].
pub trait File: Send + Sync + fmt::Debug {
    /// Fills the whole buffer or fails.
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()>;
    /// Writes all bytes or fails. After a failure, any part of them may have been written.
    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()>;
    fn set_len(&self, len: u64) -> io::Result<()>;
    /// Makes the data and the length durable. After an error it is unknown which parts are, because the kernel discards
    /// that information.
    fn sync(&self) -> io::Result<()>;
    fn len(&self) -> io::Result<u64>;

    fn is_empty(&self) -> io::Result<bool> {
        Ok(self.len()? == 0)
    }

    /// Overwrites `from..to` with zeros. This allocates real blocks, so that later writes to the range allocate none.
    fn zero(&self, from: u64, to: u64) -> io::Result<()> {
        static ZEROS: [u8; 256 << 10] = [0; 256 << 10];
        let mut at = from;
        while at < to {
            let len = (to - at).min(ZEROS.len() as u64);
            self.write_at(&ZEROS[..len as usize], at)?;
            at += len;
        }
        Ok(())
    }
}

/// A guard that holds the directory's lock.
pub struct Lock(#[allow(dead_code, reason = "dropping it unlocks")] pub(crate) Box<dyn Any + Send + Sync>);

impl fmt::Debug for Lock {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Lock")
    }
}

/// The error number for a failing device.
const EIO: i32 = 5;
