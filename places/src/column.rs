//! Reads and writes the columns of the packed file. The data is stored by column because similar values compress better
//! together.

use thiserror::Error;

/// The error for a packed file that is damaged or has another format.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("the packed places are damaged: {0}")]
pub struct Damaged(pub &'static str);

#[derive(Default)]
pub struct Writer(pub Vec<u8>);

impl Writer {
    /// Writes a varint with seven bits per byte, starting with the lowest bits.
    pub fn number(&mut self, mut n: u32) {
        while n >= 0x80 {
            self.0.push(n as u8 | 0x80);
            n >>= 7;
        }
        self.0.push(n as u8);
    }

    pub fn text(&mut self, text: &str) {
        self.number(u32::try_from(text.len()).expect("a name's length fits in 32 bits"));
        self.0.extend_from_slice(text.as_bytes());
    }

    /// Writes the lowest byte of every value, then the second byte of every value, and so on. The high bytes hardly
    /// differ, so they compress well.
    pub fn planes(&mut self, values: &[u32], bytes: usize) {
        for byte in 0..bytes {
            self.0.extend(values.iter().map(|value| value.to_le_bytes()[byte]));
        }
        assert!(values.iter().all(|value| bytes == 4 || *value >> (8 * bytes) == 0));
    }
}

pub struct Reader<'a> {
    left: &'a [u8],
}

impl<'a> Reader<'a> {
    pub fn new(bytes: &'a [u8]) -> Reader<'a> {
        Reader { left: bytes }
    }

    pub fn bytes(&mut self, count: usize) -> Result<&'a [u8], Damaged> {
        let (taken, left) = self.left.split_at_checked(count).ok_or(Damaged("it ends early"))?;
        self.left = left;
        Ok(taken)
    }

    pub fn number(&mut self) -> Result<u32, Damaged> {
        let mut n = 0_u64;
        for shift in (0..35).step_by(7) {
            let byte = self.bytes(1)?[0];
            n |= u64::from(byte & 0x7f) << shift;
            if byte & 0x80 == 0 {
                return u32::try_from(n).map_err(|_| Damaged("a number over 32 bits"));
            }
        }
        Err(Damaged("a number over 32 bits"))
    }

    /// Reads the number of items that follow. Each takes at least one byte, so a count above the remaining length is
    /// rejected, which bounds allocations.
    pub fn count(&mut self) -> Result<usize, Damaged> {
        let count = self.number()? as usize;
        if count > self.left.len() { Err(Damaged("a count exceeds the remaining data")) } else { Ok(count) }
    }

    pub fn text(&mut self) -> Result<&'a str, Damaged> {
        let length = self.number()? as usize;
        str::from_utf8(self.bytes(length)?).map_err(|_| Damaged("a name is not valid UTF-8"))
    }

    pub fn planes(&mut self, count: usize, bytes: usize) -> Result<Vec<u32>, Damaged> {
        let mut values = vec![0; count];
        for byte in 0..bytes {
            for (value, part) in values.iter_mut().zip(self.bytes(count)?) {
                *value |= u32::from(*part) << (8 * byte);
            }
        }
        Ok(values)
    }

    pub fn is_empty(&self) -> bool {
        self.left.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn written_columns_are_read_back_unchanged() {
        let (numbers, values) = ([0, 1, 127, 128, 300, u32::MAX], [0, 255, 256, 0xff_ffff]);
        let mut writer = Writer::default();
        numbers.iter().for_each(|n| writer.number(*n));
        writer.text("Ünï");
        writer.planes(&values, 3);
        let mut reader = Reader::new(&writer.0);
        for n in numbers {
            assert_eq!(reader.number(), Ok(n));
        }
        assert_eq!(reader.text(), Ok("Ünï"));
        assert_eq!(reader.planes(values.len(), 3).unwrap(), values);
        assert!(reader.is_empty() && reader.bytes(1).is_err());
    }

    #[test]
    fn malformed_numbers_and_strings_are_reported_as_damaged() {
        assert_eq!(Reader::new(&[0xff; 5]).number(), Err(Damaged("a number over 32 bits")));
        assert_eq!(Reader::new(&[0xff, 0xff, 0xff, 0xff, 0x1f]).number(), Err(Damaged("a number over 32 bits")));
        assert_eq!(Reader::new(&[0x80]).number(), Err(Damaged("it ends early")));
        assert_eq!(Reader::new(&[2, 0xff, 0xff]).text(), Err(Damaged("a name is not valid UTF-8")));
        assert_eq!(Reader::new(&[9, 0]).count(), Err(Damaged("a count exceeds the remaining data")));
    }
}
