//! The snapshot format. A replica's state is a stream of chunks: one head, any number of row chunks, and one end.
//!
//! | bytes | field of a chunk |
//! |---|---|
//! | 1 | version of the layout |
//! | 1 | kind: 0 head, 1 rows, 2 end |
//! | 4 | position in the stream, from 0 |
//! | 8 + 8 | index and term of the snapshot, so that a chunk of another snapshot is rejected |
//! | … | body |
//! | 4 | CRC-32 of all the above |
//!
//! The body of the head is the conf state. The body of a row chunk is a sequence of `length ‖ key ‖ length ‖ value` in
//! key order. The body of the end is `number of rows ‖ hash of the rows`.

mod read;
mod stage;
mod write;

pub use read::SnapshotHeader;
pub use stage::{Staged, Staging};

/// The target size of a chunk's body. The last row of a chunk may exceed it.
pub const CHUNK_BYTES: usize = 256 << 10;

const VERSION: u8 = 1;
const HEAD: u8 = 0;
const ROWS: u8 = 1;
const END: u8 = 2;
