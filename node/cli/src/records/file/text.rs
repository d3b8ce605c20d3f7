//! Reads a file of any size as UTF-8, one byte at a time, and counts its lines.

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use encoding_rs::{Decoder, DecoderResult, Encoding, UTF_8, UTF_16BE, UTF_16LE};
use indicatif::ProgressBar;
use std::fs::File;
use std::io::Read;
use std::path::Path;

const CHUNK_BYTES: u64 = 64 << 10;
/// A row is refused at this size, so that a quote or a bracket that is never closed cannot fill the memory.
pub const ROW_BYTES_MAX: usize = 4 << 20;

pub struct Text {
    file: File,
    bar: ProgressBar,
    decoder: Decoder,
    raw: Vec<u8>,
    decoded: Vec<u8>,
    at: usize,
    /// What follows `decoded`, once that is known to be the end of the file or a malformed sequence.
    end: Option<End>,
    previous: u8,
    /// The line of the next byte.
    pub line: u64,
}

#[derive(Clone, Copy)]
enum End {
    Clean,
    Malformed,
}

impl Text {
    /// Opens a file. A byte order mark wins over `encoding`, and the default is UTF-8.
    pub fn open(path: &Path, encoding: Option<&'static Encoding>, bar: ProgressBar) -> Result<Text, String> {
        let open = || File::open(path).map_err(|why| why.to_string());
        let mut head = vec![];
        open()?.take(8).read_to_end(&mut head).map_err(|why| why.to_string())?;
        let detected = match head[..] {
            [b'P', b'K', 3, 4, ..] | [0xd0, 0xcf, 0x11, 0xe0, ..] => {
                return Err("this is a workbook or an archive: save the sheet as CSV, or unpack the file".into());
            }
            [0x1f, 0x8b, ..] => return Err("this file is compressed: unpack it with gunzip".into()),
            [1..0x80, 0, ..] => UTF_16LE,
            [0, 1..0x80, ..] => UTF_16BE,
            _ => UTF_8,
        };
        let decoder = encoding.unwrap_or(detected).new_decoder();
        Ok(Text { file: open()?, bar, decoder, raw: vec![], decoded: vec![], at: 0, end: None, previous: 0, line: 1 })
    }

    pub fn peek(&mut self) -> Result<Option<u8>, String> {
        while self.at == self.decoded.len() {
            match self.end {
                Some(End::Clean) => return Ok(None),
                Some(End::Malformed) => return Err(self.malformed()),
                None => self.fill().map_err(|why| why.to_string())?,
            }
        }
        Ok(Some(self.decoded[self.at]))
    }

    /// Returns the next byte, and moves past it.
    pub fn take(&mut self) -> Result<Option<u8>, String> {
        let Some(byte) = self.peek()? else { return Ok(None) };
        if byte == b'\r' || (byte == b'\n' && self.previous != b'\r') {
            self.line += 1;
        }
        (self.at, self.previous) = (self.at + 1, byte);
        Ok(Some(byte))
    }

    /// Moves past white space, and returns the byte after it.
    pub fn skip_space(&mut self) -> Result<Option<u8>, String> {
        while self.peek()?.is_some_and(|byte| byte.is_ascii_whitespace()) {
            self.take()?;
        }
        self.peek()
    }

    fn fill(&mut self) -> std::io::Result<()> {
        self.raw.clear();
        let read = self.file.by_ref().take(CHUNK_BYTES).read_to_end(&mut self.raw)?;
        self.bar.inc(read as u64);
        // No encoding grows more than threefold, and the decoder may hold a few bytes of the previous chunk.
        self.decoded.resize(3 * read + 64, 0);
        let (result, _, written) =
            self.decoder.decode_to_utf8_without_replacement(&self.raw, &mut self.decoded, read == 0);
        self.decoded.truncate(written);
        self.at = 0;
        self.end = match result {
            DecoderResult::InputEmpty => (read == 0).then_some(End::Clean),
            _ => Some(End::Malformed),
        };
        Ok(())
    }

    /// Returns the error for bytes that are invalid in the file's encoding. It suggests a detected encoding but does
    /// not apply it, because a wrong guess would silently store the wrong characters.
    fn malformed(&self) -> String {
        let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
        detector.feed(&self.raw, false);
        let (line, name) = (self.line, self.decoder.encoding().name());
        let guess = detector.guess(None, Utf8Detection::Deny).name();
        format!("line {line} is not {name}: save the file as UTF-8, or pass its encoding, such as --encoding {guess}")
    }
}
