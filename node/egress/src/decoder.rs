//! Decodes the content codings of HTTP as their bytes arrive. The size limit applies to the output, so a gzip bomb is
//! refused like any other large body.

use flate2::write::MultiGzDecoder;
use flate2::{Decompress, FlushDecompress, Status};
use std::io::{self, Write};

/// A decompressor for one body. Its errors have the kind `FileTooLarge` if the output exceeds the limit.
pub struct Decoder(Coding);

enum Coding {
    Plain(Bounded),
    Gzip(Box<MultiGzDecoder<Bounded>>),
    Deflate(Inflate),
}

impl Decoder {
    /// Returns the decoder for a `Content-Encoding` in lower case, if there is one.
    pub fn of(coding: &str, bytes_max: usize) -> Option<Decoder> {
        let out = Bounded { bytes: vec![], max: bytes_max };
        Some(Decoder(match coding {
            "" | "identity" => Coding::Plain(out),
            "gzip" | "x-gzip" => Coding::Gzip(Box::new(MultiGzDecoder::new(out))),
            "deflate" => Coding::Deflate(Inflate { state: None, ended: false, out }),
            _ => return None,
        }))
    }

    pub(crate) fn name(&self) -> &'static str {
        match self.0 {
            Coding::Plain(_) => "identity",
            Coding::Gzip(_) => "gzip",
            Coding::Deflate(_) => "deflate",
        }
    }

    /// Decompresses the next piece of the body.
    pub fn push(&mut self, piece: &[u8]) -> io::Result<()> {
        match &mut self.0 {
            Coding::Plain(out) => out.write_all(piece),
            Coding::Gzip(decoder) => decoder.write_all(piece).and_then(|()| decoder.flush()),
            Coding::Deflate(inflate) => inflate.write(piece),
        }
    }

    /// Returns whether a `deflate` stream is complete, so that an error can only be about what follows it.
    pub(crate) fn has_ended(&self) -> bool {
        matches!(self.0, Coding::Deflate(Inflate { ended: true, .. }))
    }

    /// Returns the output that has not been taken. What is taken from it no longer counts towards the limit.
    pub fn output(&mut self) -> &mut Vec<u8> {
        match &mut self.0 {
            Coding::Plain(out) | Coding::Deflate(Inflate { out, .. }) => &mut out.bytes,
            Coding::Gzip(decoder) => &mut decoder.get_mut().bytes,
        }
    }

    /// Completes the output. A truncated stream is an error.
    pub fn finish(&mut self) -> io::Result<()> {
        match &mut self.0 {
            Coding::Gzip(decoder) => decoder.try_finish(),
            // No input at all counts as an empty body.
            Coding::Deflate(Inflate { state: Some(_), ended: false, .. }) => Err(io::ErrorKind::UnexpectedEof.into()),
            _ => Ok(()),
        }
    }
}

/// A buffer that rejects writes beyond its size limit.
struct Bounded {
    bytes: Vec<u8>,
    max: usize,
}

impl Write for Bounded {
    fn write(&mut self, piece: &[u8]) -> io::Result<usize> {
        if self.bytes.len() + piece.len() > self.max {
            return Err(io::ErrorKind::FileTooLarge.into());
        }
        self.bytes.extend_from_slice(piece);
        Ok(piece.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// A decoder for HTTP's "deflate". That means the zlib format, but some clients send raw deflate data.
struct Inflate {
    state: Option<Decompress>,
    ended: bool,
    out: Bounded,
}

impl Inflate {
    fn write(&mut self, mut piece: &[u8]) -> io::Result<()> {
        let Some(first) = piece.first() else { return Ok(()) };
        // The first byte of zlib data names its method, 8. Raw deflate data begins that way only with an unusually
        // padded stored block.
        let state = self.state.get_or_insert_with(|| Decompress::new(first & 0x0f == 8));
        let mut buffer = [0; 8 << 10];
        loop {
            if self.ended {
                return if piece.is_empty() { Ok(()) } else { Err(io::Error::other("data follows the stream's end")) };
            }
            let (read, wrote) = (state.total_in(), state.total_out());
            let status = state.decompress(piece, &mut buffer, FlushDecompress::None).map_err(io::Error::other)?;
            let (read, wrote) = ((state.total_in() - read) as usize, (state.total_out() - wrote) as usize);
            self.out.write_all(&buffer[..wrote])?;
            piece = &piece[read..];
            self.ended = status == Status::StreamEnd;
            if !self.ended && piece.is_empty() && wrote < buffer.len() {
                return Ok(());
            }
            if !self.ended && (read, wrote) == (0, 0) {
                return Err(io::Error::other("decompression makes no progress"));
            }
        }
    }
}
