//! Decimal amounts, read from a provider's JSON without passing through a float.

pub use rust_decimal::Decimal;
use serde::de::{Deserialize, Deserializer, Error};
use serde_json::value::RawValue;

/// The number of significant digits in a calculated rate or price. No data source is this precise.
const RATIO_DIGITS: u32 = 10;

/// A decimal that is parsed from a JSON number, or from a string that holds one. It cannot be used inside a type with
/// serde's `untagged` or `flatten`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Exact(pub Decimal);

impl<'de> Deserialize<'de> for Exact {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Exact, D::Error> {
        let raw = Box::<RawValue>::deserialize(deserializer)?;
        let number = raw.get().trim_matches('"');
        // Providers print floats, which can have more than the 28 digits that a `Decimal` holds. Only the excess digits
        // are rounded.
        let parsed = if number.contains(['e', 'E']) { Decimal::from_scientific_lossy(number) } else { number.parse() };
        parsed.map(Exact).map_err(|_| D::Error::custom("expected a decimal number"))
    }
}

impl Exact {
    /// See [`float`].
    pub fn float(self) -> f64 {
        float(self.0)
    }

    /// See [`text`].
    pub fn text(self) -> String {
        text(self.0)
    }
}

/// Returns the nearest float. It formats the amount and parses the text, which rounds correctly, whereas `Decimal`'s
/// own conversion may not.
pub fn float(amount: Decimal) -> f64 {
    text(amount).parse().expect("a decimal is a valid float")
}

/// Formats an amount without trailing zeros or an exponent.
pub fn text(amount: Decimal) -> String {
    amount.normalize().to_string()
}

/// Reads an amount that a request gives as a number or as text. Returns `None` if the text is no decimal number, if the
/// two disagree, or if digits would be lost.
pub fn from_request(number: f64, text: &str) -> Option<Decimal> {
    match text.trim() {
        // The shortest text that parses to the same float is taken to be what the sender typed.
        "" => Decimal::from_str_exact(&number.to_string()).ok(),
        text => Decimal::from_str_exact(text).ok().filter(|exact| number == 0.0 || float(*exact) == number),
    }
}

/// Divides two positive amounts, and rounds the result to ten significant digits.
pub fn ratio(dividend: Decimal, divisor: Decimal) -> Option<Decimal> {
    let quotient = dividend.checked_div(divisor).filter(|quotient| *quotient > Decimal::ZERO)?;
    let digits = quotient.mantissa().ilog10() + 1;
    Some(if digits > RATIO_DIGITS { quotient.round_sf(RATIO_DIGITS)? } else { quotient }.normalize())
}
