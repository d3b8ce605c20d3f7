//! Decompresses a request body as it arrives (`Content-Encoding`). The size limit applies to the output, so a gzip bomb
//! is refused like any other large body.

use crate::ingress::{MEDIA, too_large};
use axum::http::{HeaderMap, header};
use flate2::write::MultiGzDecoder;
use flate2::{Decompress, FlushDecompress, Status};
use std::io::{self, Write};
use wire::{Error, error::reasons};

/// A decompressor for one body.
pub struct Decoder {
    coding: Unpacker,
    bytes_max: usize,
}

enum Unpacker {
    Plain(Bounded),
    Gzip(Box<MultiGzDecoder<Bounded>>),
    Deflate(Inflate),
}

impl Decoder {
    /// Creates the decoder for the request's `Content-Encoding`. `bytes_max` limits the decompressed size.
    pub fn of(headers: &HeaderMap, bytes_max: usize) -> Result<Decoder, Error> {
        let mut codings = headers.get_all(header::CONTENT_ENCODING).iter();
        let (first, second) = (codings.next(), codings.next());
        let name = first.map(|value| value.to_str().unwrap_or("?").trim().to_ascii_lowercase()).unwrap_or_default();
        let out = Bounded { bytes: vec![], max: bytes_max };
        let coding = match name.as_str() {
            _ if second.is_some() => return Err(MEDIA.refuse("Content-Encoding: given more than once")),
            "" | "identity" => Unpacker::Plain(out),
            "gzip" | "x-gzip" => Unpacker::Gzip(Box::new(MultiGzDecoder::new(out))),
            "deflate" => Unpacker::Deflate(Inflate { state: None, ended: false, out }),
            other => {
                let detail = format!("Content-Encoding {other:?} is not supported: use gzip, deflate or identity");
                return Err(MEDIA.refuse(detail));
            }
        };
        Ok(Decoder { coding, bytes_max })
    }

    /// Decompresses the next piece of the body.
    pub fn push(&mut self, piece: &[u8]) -> Result<(), Error> {
        let pushed = match &mut self.coding {
            Unpacker::Plain(out) => out.write_all(piece),
            Unpacker::Gzip(decoder) => decoder.write_all(piece),
            Unpacker::Deflate(inflate) => inflate.write(piece),
        };
        pushed.map_err(|error| refused(error, self.bytes_max))
    }

    /// Returns the number of decompressed bytes so far.
    pub fn len(&self) -> usize {
        match &self.coding {
            Unpacker::Plain(out) => out.bytes.len(),
            Unpacker::Gzip(decoder) => decoder.get_ref().bytes.len(),
            Unpacker::Deflate(inflate) => inflate.out.bytes.len(),
        }
    }

    /// Removes and returns what has been unpacked so far, which then no longer counts towards the limit.
    pub fn take(&mut self) -> Vec<u8> {
        std::mem::take(match &mut self.coding {
            Unpacker::Plain(out) => &mut out.bytes,
            Unpacker::Gzip(decoder) => &mut decoder.get_mut().bytes,
            Unpacker::Deflate(inflate) => &mut inflate.out.bytes,
        })
    }

    /// Returns the decompressed body. A truncated stream is an error.
    pub fn finish(self) -> Result<Vec<u8>, Error> {
        let finished = match self.coding {
            Unpacker::Plain(out) => Ok(out),
            Unpacker::Gzip(decoder) => decoder.finish(),
            Unpacker::Deflate(inflate) => inflate.finish(),
        };
        finished.map(|out| out.bytes).map_err(|error| refused(error, self.bytes_max))
    }
}

fn refused(error: io::Error, bytes_max: usize) -> Error {
    match error.kind() {
        io::ErrorKind::FileTooLarge => too_large(bytes_max),
        _ => reasons::BAD_BODY.refuse(format!("the body is not what its Content-Encoding says: {error}")),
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

    fn finish(self) -> io::Result<Bounded> {
        // No input at all counts as an empty body.
        if self.ended || self.state.is_none() { Ok(self.out) } else { Err(io::ErrorKind::UnexpectedEof.into()) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use flate2::Compression;
    use flate2::write::{DeflateEncoder, GzEncoder, ZlibEncoder};

    fn packed(name: &str, body: &[u8]) -> Vec<u8> {
        let level = Compression::best();
        macro_rules! by {
            ($encoder:ident) => {{
                let mut encoder = $encoder::new(vec![], level);
                encoder.write_all(body).unwrap();
                encoder.finish().unwrap()
            }};
        }
        match name {
            "gzip" | "X-GZIP" => by!(GzEncoder),
            "deflate" => by!(ZlibEncoder),
            "bare" => by!(DeflateEncoder),
            _ => body.to_vec(),
        }
    }

    fn unpack(name: &str, sent: &[u8], piece: usize, bytes_max: usize) -> Result<Vec<u8>, Error> {
        let mut headers = HeaderMap::new();
        let name = if name == "bare" { "deflate" } else { name };
        headers.insert(header::CONTENT_ENCODING, name.parse().unwrap());
        let mut decoder = Decoder::of(&headers, bytes_max)?;
        for piece in sent.chunks(piece) {
            decoder.push(piece)?;
            assert!(decoder.len() <= bytes_max);
        }
        decoder.finish()
    }

    const CODINGS: [&str; 5] = ["identity", "gzip", "X-GZIP", "deflate", "bare"];

    #[test]
    fn each_encoding_decodes_in_pieces_of_any_size() {
        let body: Vec<u8> = (0..50_000_u32).flat_map(|n| (n * n).to_le_bytes()).collect();
        for coding in CODINGS {
            let sent = packed(coding, &body);
            for piece in [1, 7, 4096, sent.len()] {
                assert_eq!(unpack(coding, &sent, piece, body.len()).unwrap(), body, "{coding} {piece}");
            }
            assert_eq!(unpack(coding, b"", 1, 10).map_err(|error| error.code).unwrap_or_default(), b"", "{coding}");
        }
    }

    #[test]
    fn decompression_stops_at_the_size_limit() {
        let zeros = vec![0; 20 << 20];
        for coding in CODINGS {
            let error = unpack(coding, &packed(coding, &zeros), 4096, (1 << 20) - 1).unwrap_err();
            assert!(error.is(&reasons::TOO_LARGE), "{coding}: {error:?}");
        }
    }

    #[test]
    fn truncated_corrupt_and_unknown_encodings_are_rejected() {
        let body = vec![7; 5000];
        for coding in ["gzip", "deflate", "bare"] {
            let sent = packed(coding, &body);
            assert_eq!(unpack(coding, &sent[..sent.len() - 1], 10, 9000).unwrap_err().code, 400, "truncated {coding}");
            assert_eq!(
                unpack(coding, &[&sent[..], b"more"].concat(), 10, 9000).unwrap_err().code,
                400,
                "{coding} with trailing data"
            );
        }
        assert_eq!(unpack("gzip", b"{\"amount\":5}", 10, 9000).unwrap_err().code, 400);
        for name in ["br", "zstd", "gzip, gzip", "?"] {
            assert_eq!(unpack(name, b"", 10, 9000).unwrap_err().code, 415, "{name}");
        }
    }
}
