//! Decodes a stream of any length in constant memory.

use crate::{SAMPLE_BYTES, guess};
use encoding_rs::{Decoder, DecoderResult, Encoding, UTF_8};
use std::io::{self, BufRead, Read};

/// Yields the text of `R` as UTF-8. At an invalid sequence it fails with [`io::ErrorKind::InvalidData`], after the text
/// that precedes the sequence has been read.
pub struct Reader<R> {
    source: R,
    /// `None` while no encoding is declared and only ASCII has been read.
    decoder: Option<Decoder>,
    raw: Vec<u8>,
    decoded: Vec<u8>,
    consumed: usize,
    following: Following,
}

/// What comes after the decoded text.
enum Following {
    More,
    End,
    InvalidSequence,
}

impl<R: Read> Reader<R> {
    /// Chooses the encoding as [`decode`](crate::decode) does.
    pub fn new(source: R, declared: Option<&'static Encoding>) -> Reader<R> {
        let decoder = declared.map(Encoding::new_decoder);
        Reader { source, decoder, raw: vec![], decoded: vec![], consumed: 0, following: Following::More }
    }

    /// Returns the encoding of what has been read so far.
    pub fn encoding(&self) -> &'static Encoding {
        self.decoder.as_ref().map_or(UTF_8, Decoder::encoding)
    }

    fn append_chunk(&mut self) -> io::Result<usize> {
        self.source.by_ref().take(SAMPLE_BYTES as u64).read_to_end(&mut self.raw)
    }

    fn decode_chunk(&mut self) -> io::Result<()> {
        self.raw.clear();
        let is_last = self.append_chunk()? == 0;
        if self.decoder.is_none() && !self.raw.is_ascii() {
            // The sample starts anywhere in this chunk, so it ends in the next.
            self.append_chunk()?;
            self.decoder = Some(guess(&self.raw).new_decoder());
        }
        self.consumed = 0;
        self.following = if is_last { Following::End } else { Following::More };
        let Some(decoder) = &mut self.decoder else {
            std::mem::swap(&mut self.decoded, &mut self.raw);
            return Ok(());
        };
        let room = decoder.max_utf8_buffer_length_without_replacement(self.raw.len()).expect("a chunk is small");
        self.decoded.resize(room, 0);
        let (result, _, written) = decoder.decode_to_utf8_without_replacement(&self.raw, &mut self.decoded, is_last);
        self.decoded.truncate(written);
        if result != DecoderResult::InputEmpty {
            self.following = Following::InvalidSequence;
        }
        Ok(())
    }
}

impl<R: Read> BufRead for Reader<R> {
    fn fill_buf(&mut self) -> io::Result<&[u8]> {
        while self.consumed == self.decoded.len() {
            match self.following {
                Following::More => self.decode_chunk()?,
                Following::End => break,
                Following::InvalidSequence => {
                    let why = format!("the text is not valid {}", self.encoding().name());
                    return Err(io::Error::new(io::ErrorKind::InvalidData, why));
                }
            }
        }
        Ok(&self.decoded[self.consumed..])
    }

    fn consume(&mut self, bytes: usize) {
        self.consumed += bytes;
    }
}

impl<R: Read> Read for Reader<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.fill_buf()?.read(buffer)?;
        self.consume(read);
        Ok(read)
    }
}
