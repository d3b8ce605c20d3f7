//! Random codes. Every code of a given size and alphabet is equally likely.

use sdk::Tx;

/// The decimal digits.
pub const DIGITS: &[u8] = b"0123456789";
pub const LETTERS: &[u8] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZ";
/// Crockford's alphabet, which has no characters that look alike.
pub const BASE32: &[u8] = b"0123456789ABCDEFGHJKMNPQRSTVWXYZ";

pub fn alphabet(name: &str) -> Option<&'static [u8]> {
    match name {
        "" | "digits" => Some(DIGITS),
        "letters" => Some(LETTERS),
        "base32" => Some(BASE32),
        _ => None,
    }
}

pub fn code(tx: &mut Tx, alphabet: &[u8], size: usize) -> String {
    signs(alphabet, size, |bytes| tx.fill(bytes))
}

/// Returns `size` random characters from `alphabet`, which has at most 256 characters. Random bytes beyond the largest
/// multiple of the alphabet's length are discarded, because they would make its first characters more likely.
pub fn signs(alphabet: &[u8], size: usize, mut fill: impl FnMut(&mut [u8])) -> String {
    let fair = 256 / alphabet.len() * alphabet.len();
    let mut drawn = String::with_capacity(size);
    while drawn.len() < size {
        let mut byte = [0];
        fill(&mut byte);
        if usize::from(byte[0]) < fair {
            drawn.push(char::from(alphabet[usize::from(byte[0]) % alphabet.len()]));
        }
    }
    drawn
}
