//! Decompresses a request body as it arrives (`Content-Encoding`).

use crate::ingress::{MEDIA, too_large};
use axum::http::{HeaderMap, header};
use std::io;
use wire::{Error, error::reasons};

/// A decompressor for one request's body.
pub struct Decoder {
    inner: node_egress::Decoder,
    bytes_max: usize,
}

impl Decoder {
    /// Creates the decoder for the request's `Content-Encoding`. `bytes_max` limits the decompressed size.
    pub fn of(headers: &HeaderMap, bytes_max: usize) -> Result<Decoder, Error> {
        let mut codings = headers.get_all(header::CONTENT_ENCODING).iter();
        let name = codings.next().map_or("", |value| value.to_str().unwrap_or("?")).trim().to_ascii_lowercase();
        if codings.next().is_some() {
            return Err(MEDIA.refuse("Content-Encoding: given more than once"));
        }
        let unknown =
            || MEDIA.refuse(format!("Content-Encoding {name:?} is not supported: use gzip, deflate or identity"));
        Ok(Decoder { inner: node_egress::Decoder::of(&name, bytes_max).ok_or_else(unknown)?, bytes_max })
    }

    /// Decompresses the next piece of the body.
    pub fn push(&mut self, piece: &[u8]) -> Result<(), Error> {
        self.inner.push(piece).map_err(|error| refused(error, self.bytes_max))
    }

    /// Returns the number of decompressed bytes so far.
    pub fn len(&mut self) -> usize {
        self.inner.output().len()
    }

    /// Removes and returns what has been unpacked so far, which then no longer counts towards the limit.
    pub fn take(&mut self) -> Vec<u8> {
        std::mem::take(self.inner.output())
    }

    /// Returns the decompressed body. A truncated stream is an error.
    pub fn finish(mut self) -> Result<Vec<u8>, Error> {
        self.inner.finish().map_err(|error| refused(error, self.bytes_max))?;
        Ok(self.take())
    }
}

fn refused(error: io::Error, bytes_max: usize) -> Error {
    match error.kind() {
        io::ErrorKind::FileTooLarge => too_large(bytes_max),
        _ => reasons::BAD_BODY.refuse(format!("the body is not what its Content-Encoding says: {error}")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use flate2::Compression;
    use flate2::write::{DeflateEncoder, GzEncoder, ZlibEncoder};
    use std::io::Write;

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
