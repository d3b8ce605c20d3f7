//! Adds numbers as the decimals that people wrote, so that 0.1 and 0.2 make 0.3.

/// Adds the shortest decimal forms of two numbers exactly, and returns the double that is nearest to the sum. A sum of
/// up to 15 significant digits is therefore exact, however many additions led to it.
pub fn add(a: f64, b: f64) -> f64 {
    if a.fract() == 0.0 && b.fract() == 0.0 {
        return a + b;
    }
    // The digits overflow only if one number is too small to change the other.
    add_short(a, b).or_else(|| add_digits(a, b)).unwrap_or(a + b)
}

/// Adds numbers of at most eight digits before the point and six after it, without printing them.
fn add_short(a: f64, b: f64) -> Option<f64> {
    const SCALE: f64 = 1e6;
    let scaled = |number: f64| Some((number * SCALE).round()).filter(|it| it.abs() < 1e14 && it / SCALE == number);
    Some((scaled(a)? + scaled(b)?) / SCALE)
}

fn add_digits(a: f64, b: f64) -> Option<f64> {
    let (a, b) = (digits(a)?, digits(b)?);
    let least = a.1.min(b.1);
    let scaled = |(digits, exponent): (i128, i32)| digits.checked_mul(10_i128.checked_pow(exponent.abs_diff(least))?);
    format!("{}e{least}", scaled(a)?.checked_add(scaled(b)?)?).parse().ok()
}

/// Returns a finite number as an integer and the power of ten by which that is multiplied.
fn digits(number: f64) -> Option<(i128, i32)> {
    let text = format!("{number:e}");
    let (mantissa, exponent) = text.split_once('e')?;
    let places = mantissa.split_once('.').map_or(0, |(_, fraction)| fraction.len() as i32);
    Some((mantissa.replace('.', "").parse().ok()?, exponent.parse::<i32>().ok()? - places))
}
