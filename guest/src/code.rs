//! A guest's code, which is stored as a blob and moves between nodes in pieces.

use sdk::blob::{self, Blob, PIECE_BYTES};
use sdk::{Bytes, Cx, Request, Result, hex};
use wire::api_types;
use wire::limits::Bound;

/// The size limit of a guest's code. It is high because a WebAssembly component written in an interpreted language
/// includes the interpreter.
pub const CODE_BYTES_MAX: u64 = 64 << 20;
/// The modules of Node that scripts can import, with or without the prefix `node:`.
#[doc(hidden)]
pub const IMPORTABLE: &[&str] =
    &["buffer", "crypto", "events", "module", "path", "stream", "stream/promises", "timers", "url", "util"];
/// The limit of one piece of an upload.
pub const PIECE: Bound = Bound::bytes(0, PIECE_BYTES);
/// The range of an offset in the code.
pub const OFFSET: Bound = Bound::range(0, CODE_BYTES_MAX as i64);

api_types! {
    /// Identifies stored code.
    pub struct Code {
        /// The digest of the content, in hexadecimal.
        pub digest: String,
        /// The length of the content.
        pub bytes: u64,
    }

    /// A piece of stored code.
    pub struct Piece {
        /// The bytes from the requested offset to the end of the stored piece that contains it.
        pub content: Bytes,
    }
}

impl Code {
    pub fn of(blob: &Blob) -> Code {
        Code { digest: hex(&blob.digest), bytes: blob.bytes }
    }

    /// Reads the whole code with the query that `piece_at` returns for each offset.
    pub async fn read<R: Request<Response = Piece>>(&self, cx: &Cx, piece_at: impl Fn(u64) -> R) -> Result<Vec<u8>> {
        let mut content = Vec::with_capacity(self.bytes as usize);
        for at in (0..self.bytes).step_by(PIECE_BYTES) {
            content.extend(cx.call(piece_at(at)).await?.content.0);
        }
        Ok(content)
    }
}

/// Returns the digest that `content` has once it is stored.
pub fn digest(content: &[u8]) -> String {
    hex(&content.chunks(PIECE_BYTES).fold([0; 32], blob::digest))
}
