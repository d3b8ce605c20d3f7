//! The encoding of a state row, and a reader for this module's binary layouts, which all begin with a version byte.
//!
//! A state row is `version 1 ‖ kind (0 live, 1 destroyed)`. For a live replica it continues with `‖ generation ‖
//! applied index ‖ applied term ‖ conf state`, and the conf state extends to the end. Numbers are big-endian. A changed
//! layout gets a new version, and the old versions stay readable.

use super::{Error, Generation, ReplicaState};
use bytes::{Buf, BufMut, Bytes, BytesMut};
use wire::ids::{Index, ReplicaId, Term};

const VERSION: u8 = 1;
const LIVE: u8 = 0;
const DESTROYED: u8 = 1;

/// The state row of a live replica.
pub fn live(state: &ReplicaState) -> Bytes {
    let mut row = BytesMut::with_capacity(22 + state.conf_state.len());
    row.put_u8(VERSION);
    row.put_u8(LIVE);
    row.put_u32(state.generation.0);
    row.put_u64(state.applied.0);
    row.put_u64(state.applied_term.0);
    row.put_slice(&state.conf_state);
    row.freeze()
}

/// The state row of a replica that was permanently destroyed.
pub fn destroyed() -> Bytes {
    Bytes::from_static(&[VERSION, DESTROYED])
}

/// Decodes a state row. Returns `None` for a destroyed replica.
pub fn state(replica: ReplicaId, row: Bytes) -> Result<Option<ReplicaState>, Error> {
    let mut reader = Reader::new(row, || format!("the state row of replica {replica}"), VERSION)?;
    match reader.u8()? {
        LIVE => Ok(Some(ReplicaState {
            generation: Generation(reader.u32()?),
            applied: Index(reader.u64()?),
            applied_term: Term(reader.u64()?),
            conf_state: reader.rest(),
        })),
        DESTROYED => Ok(None),
        _ => Err(reader.malformed("its kind is unknown")),
    }
}

/// Reads a binary layout field by field. Running out of bytes is an error, never a panic.
pub struct Reader<W> {
    bytes: Bytes,
    what: W,
}

impl<W: Fn() -> String> Reader<W> {
    /// Creates a reader and checks the version byte. `what` describes the data in error messages.
    pub fn new(bytes: Bytes, what: W, known: u8) -> Result<Reader<W>, Error> {
        let mut reader = Reader { bytes, what };
        match reader.u8()? {
            0 => Err(reader.malformed("it has no version")),
            version if version > known => Err(Error::Newer { what: (reader.what)(), version, known }),
            _ => Ok(reader),
        }
    }

    pub fn u8(&mut self) -> Result<u8, Error> {
        self.bytes.try_get_u8().map_err(|_| self.short())
    }

    pub fn u32(&mut self) -> Result<u32, Error> {
        self.bytes.try_get_u32().map_err(|_| self.short())
    }

    pub fn u64(&mut self) -> Result<u64, Error> {
        self.bytes.try_get_u64().map_err(|_| self.short())
    }

    pub fn u128(&mut self) -> Result<u128, Error> {
        self.bytes.try_get_u128().map_err(|_| self.short())
    }

    /// Reads length-prefixed bytes.
    pub fn sized(&mut self) -> Result<Bytes, Error> {
        let len = self.u32()? as usize;
        if len > self.bytes.len() {
            return Err(self.short());
        }
        Ok(self.bytes.split_to(len))
    }

    pub fn rest(self) -> Bytes {
        self.bytes
    }

    pub fn is_empty(&self) -> bool {
        self.bytes.is_empty()
    }

    pub fn malformed(&self, why: &'static str) -> Error {
        Error::Malformed { what: (self.what)(), why }
    }

    fn short(&self) -> Error {
        self.malformed("it ends too early")
    }
}
