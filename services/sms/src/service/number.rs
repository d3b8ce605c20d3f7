//! Reads a phone number as people write it.

use crate::api::BAD_NUMBER;
use sdk::Result;

/// Country codes after which a zero can only be the trunk prefix for domestic calls. In some other countries, such as
/// Italy, the zero is part of the number.
const ZERO_IS_PREFIX: &str = "20 27 31 32 33 40 41 43 44 46 49 51 54 55 58 60 61 62 63 64 66 81 82 84 86 90 91 92 93 94 95 98 \
    212 213 233 234 254 255 256 353 355 358 359 380 381 382 385 386 387 389 421 880 886 961 962 963 964 966 971 972 977";

/// Returns the number in the E.164 form. It must have a country code, after `+` or `00`.
pub fn e164(written: &str) -> Result<String> {
    let bad = || {
        BAD_NUMBER.because(
            "invalid to field format: must be + and 7 to 15 digits that start with the country code, like +44 7700 900123",
        )
    };
    let compact: String = written.chars().map(ascii).filter(|c| !is_separator(*c)).collect();
    // The zero of `+44 (0)7700 900123` is dialled only within the country.
    let compact = compact.strip_prefix("tel:").unwrap_or(&compact).replacen("(0)", "", 1).replace(['(', ')'], "");
    // No number starts with +11, so `0011` must be Australia's international prefix. It is rejected instead of being
    // read as `00`.
    let after_zeros = || compact.strip_prefix("00").filter(|digits| !digits.starts_with("11"));
    let digits = compact.strip_prefix('+').or_else(after_zeros).ok_or_else(bad)?;
    let without_zero = |code| Some(format!("{code}{}", digits.strip_prefix(code)?.strip_prefix('0')?));
    let digits = ZERO_IS_PREFIX.split(' ').find_map(without_zero).unwrap_or_else(|| digits.into());
    if !(7..=15).contains(&digits.len()) || digits.starts_with('0') || !digits.bytes().all(|c| c.is_ascii_digit()) {
        return Err(bad());
    }
    Ok(format!("+{digits}"))
}

/// Converts the full-width characters and the Arabic and Persian digits that other keyboards type.
fn ascii(c: char) -> char {
    let from = |first: char, to: u8| char::from(to + (u32::from(c) - u32::from(first)) as u8);
    match c {
        '！'..='～' => from('！', b'!'),
        '\u{660}'..='\u{669}' => from('\u{660}', b'0'),
        '\u{6f0}'..='\u{6f9}' => from('\u{6f0}', b'0'),
        _ => c,
    }
}

/// Separators include the dashes and the invisible direction marks that come with a copied number.
fn is_separator(c: char) -> bool {
    c.is_whitespace()
        || matches!(c, '-' | '.' | '/' | '\u{200b}'..='\u{2015}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
        || matches!(c, '\u{2212}' | '\u{feff}')
}
