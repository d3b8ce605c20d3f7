//! Decodes the content codings `gzip` and `deflate`.

use flate2::write::MultiGzDecoder;
use flate2::{Decompress, FlushDecompress, Status};
use std::io::{self, Write};

pub(crate) enum Decoder {
    Gzip(Box<MultiGzDecoder<Vec<u8>>>),
    /// Servers send `deflate` with or without zlib's header, so the state is created when the first byte is known.
    Deflate {
        state: Option<Decompress>,
        has_ended: bool,
    },
}

impl Decoder {
    /// Returns the decoder for a `Content-Encoding` in lower case, if there is one.
    pub(crate) fn of(coding: &str) -> Option<Decoder> {
        match coding {
            "gzip" | "x-gzip" => Some(Decoder::Gzip(Box::new(MultiGzDecoder::new(vec![])))),
            "deflate" => Some(Decoder::Deflate { state: None, has_ended: false }),
            _ => None,
        }
    }

    pub(crate) fn name(&self) -> &'static str {
        match self {
            Decoder::Gzip(_) => "gzip",
            Decoder::Deflate { .. } => "deflate",
        }
    }

    /// Decodes the next bytes, of which there must be at least one.
    pub(crate) fn decode(&mut self, mut input: &[u8]) -> io::Result<Vec<u8>> {
        match self {
            Decoder::Gzip(decoder) => {
                decoder.write_all(input)?;
                decoder.flush()?;
                Ok(std::mem::take(decoder.get_mut()))
            }
            Decoder::Deflate { state, has_ended } => {
                let state = state.get_or_insert_with(|| Decompress::new(input[0] & 0x0f == 8));
                let mut output = vec![];
                while !*has_ended {
                    output.reserve(32 << 10);
                    let before = (state.total_in(), state.total_out());
                    *has_ended = state.decompress_vec(input, &mut output, FlushDecompress::None)? == Status::StreamEnd;
                    input = &input[(state.total_in() - before.0) as usize..];
                    if before == (state.total_in(), state.total_out()) {
                        break;
                    }
                }
                Ok(output)
            }
        }
    }

    /// Returns the rest of the output, or fails if the input was incomplete.
    pub(crate) fn finish(&mut self) -> io::Result<Vec<u8>> {
        match self {
            Decoder::Gzip(decoder) => decoder.try_finish().map(|()| std::mem::take(decoder.get_mut())),
            Decoder::Deflate { has_ended: true, .. } => Ok(vec![]),
            Decoder::Deflate { .. } => Err(io::ErrorKind::UnexpectedEof.into()),
        }
    }
}
