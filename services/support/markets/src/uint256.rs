//! Conversions of Ethereum's 256-bit numbers between hex and decimal text.

/// Converts hex digits without `0x` to decimal digits. Returns `None` for other text or more than 256 bits.
pub fn to_decimal(hex: &str) -> Option<String> {
    (hex.len() <= 64).then(|| convert(hex, 16, 10))?
}

/// Converts decimal digits to 64 hex digits. Returns `None` for other text or more than 256 bits.
pub fn to_word(decimal: &str) -> Option<String> {
    let hex = (decimal.len() <= 78).then(|| convert(decimal, 10, 16))??;
    (hex.len() <= 64).then(|| format!("{hex:0>64}"))
}

fn convert(text: &str, from: u32, to: u32) -> Option<String> {
    // The least significant digit is first.
    let mut digits = vec![0];
    for character in text.chars() {
        let mut carry = character.to_digit(from)?;
        for digit in &mut digits {
            carry += *digit * from;
            (*digit, carry) = (carry % to, carry / to);
        }
        while carry > 0 {
            digits.push(carry % to);
            carry /= to;
        }
    }
    (!text.is_empty()).then(|| digits.iter().rev().map(|digit| char::from_digit(*digit, to)).collect())?
}
