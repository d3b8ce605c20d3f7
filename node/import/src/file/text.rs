//! Reads a file of any size as UTF-8, one byte at a time, and counts its lines.

use charset::{Encoding, Reader};
use indicatif::{ProgressBar, ProgressBarIter};
use std::fs::File;
use std::io::{self, BufRead, ErrorKind, Read};
use std::path::Path;

pub struct Text {
    reader: Reader<ProgressBarIter<File>>,
    previous: u8,
    /// The line of the next byte.
    pub line: u64,
}

impl Text {
    /// Opens a file. A byte order mark wins over `encoding`, and the default is a guess.
    pub fn open(path: &Path, encoding: Option<&'static Encoding>, bar: ProgressBar) -> Result<Text, String> {
        let open = || File::open(path).map_err(|why| why.to_string());
        let mut head = vec![];
        open()?.take(8).read_to_end(&mut head).map_err(|why| why.to_string())?;
        match head[..] {
            [0x1f, 0x8b, ..] => Err("this file is compressed: unpack it with gunzip".into()),
            _ if encoding.is_none() && charset::is_binary(&head) => {
                Err("this is binary data, or UTF-16 without a byte order mark, which needs --encoding utf-16le".into())
            }
            _ => Ok(Text { reader: Reader::new(bar.wrap_read(open()?), encoding), previous: 0, line: 1 }),
        }
    }

    /// Returns the encoding of what has been read so far.
    pub fn encoding(&self) -> &'static Encoding {
        self.reader.encoding()
    }

    /// Returns the text that has not been read. Its lines are not counted.
    pub fn rest(&mut self) -> impl BufRead {
        &mut self.reader
    }

    pub fn peek(&mut self) -> Result<Option<u8>, String> {
        self.reader.fill_buf().map(|text| text.first().copied()).map_err(|why| unreadable(self.line, &why))
    }

    /// Returns the next byte, and moves past it.
    pub fn take(&mut self) -> Result<Option<u8>, String> {
        let Some(byte) = self.peek()? else { return Ok(None) };
        if byte == b'\r' || (byte == b'\n' && self.previous != b'\r') {
            self.line += 1;
        }
        self.reader.consume(1);
        self.previous = byte;
        Ok(Some(byte))
    }

    /// Moves past white space, and returns the byte after it.
    pub fn skip_space(&mut self) -> Result<Option<u8>, String> {
        while self.peek()?.is_some_and(|byte| byte.is_ascii_whitespace()) {
            self.take()?;
        }
        self.peek()
    }
}

pub fn unreadable(line: u64, why: &io::Error) -> String {
    match why.kind() {
        ErrorKind::InvalidData => format!("line {line}: {why}: save the file as UTF-8, or pass its --encoding"),
        _ => why.to_string(),
    }
}
