//! Reads numbers as spreadsheets write them, with either decimal mark and with groups of thousands.

use clap::ValueEnum;
use serde_json::Value;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
pub enum Mark {
    Point,
    Comma,
}

/// A double represents every integer below this limit exactly.
pub const EXACT_MAX: f64 = 9_007_199_254_740_992.0;

/// Returns the decimal mark that `text` must be using, if it is a valid number with only one of the two marks.
pub fn evidence(text: &str) -> Option<Mark> {
    match (as_json(text, Mark::Point), as_json(text, Mark::Comma)) {
        (Some(_), None) => Some(Mark::Point),
        (None, Some(_)) => Some(Mark::Comma),
        _ => None,
    }
}

/// Parses a number. `mark` is the decimal mark to assume for an ambiguous text such as `1,234`. If `mark` is `None` and
/// `prefers_point` is set, `1.234` is read as a fraction.
pub fn read(text: &str, mark: Option<Mark>, prefers_point: bool) -> Result<Value, String> {
    let json = match (as_json(text, Mark::Point), as_json(text, Mark::Comma), mark) {
        (None, None, _) => return Err("is not a number".into()),
        (Some(json), None, _) | (Some(json), _, Some(Mark::Point)) => json,
        (None, Some(json), _) | (_, Some(json), Some(Mark::Comma)) => json,
        (Some(point), Some(comma), None) if point == comma || (prefers_point && text.contains('.')) => point,
        (Some(point), Some(comma), None) => {
            return Err(format!("could be {point} or {comma}: pass --decimal point or --decimal comma"));
        }
    };
    wire::exact::parse(&json).map(whole).map_err(|_| "is too large a number".into())
}

/// Returns whether `number` has all the significant digits of `text`, from which it was read.
pub fn is_exact(text: &str, number: f64) -> bool {
    let digits = |text: &str| {
        let mantissa = text.chars().take_while(|sign| !"eE".contains(*sign));
        mantissa.filter(char::is_ascii_digit).collect::<String>().trim_matches('0').to_string()
    };
    (text.len() <= f64::DIGITS as usize && number.is_normal()) || digits(text) == digits(&format!("{number:e}"))
}

/// Turns a number such as 12.0 into an integer.
pub fn whole(value: Value) -> Value {
    match value.as_f64() {
        Some(number) if value.is_f64() && number.fract() == 0.0 && number.abs() < EXACT_MAX => (number as i64).into(),
        _ => value,
    }
}

/// Returns whether `text` can be stored as a number without loss. A ZIP code with a leading zero, for example, cannot.
pub fn is_plain(text: &str, allows_comma: bool) -> bool {
    let unsigned = text.strip_prefix('-').unwrap_or(text);
    let (whole, fraction) = unsigned.split_once(|mark| mark == '.' || (mark == ',' && allows_comma)).unzip();
    let whole = whole.unwrap_or(unsigned);
    let digits = whole.len() + fraction.map_or(0, str::len);
    let most = if fraction.is_some() { 20 } else { 15 };
    is_digits(whole) && fraction.is_none_or(is_digits) && (whole == "0" || !whole.starts_with('0')) && digits <= most
}

/// Returns whether `text` looks like `1.23457E+11`, which is how a spreadsheet saves a long id or phone number.
pub fn is_rounded(text: &str) -> bool {
    text.split_once("E+").is_some_and(|(mantissa, exponent)| {
        mantissa.contains(['.', ',']) && is_plain(mantissa, true) && exponent.parse().is_ok_and(|power: u8| power > 10)
    })
}

fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// Rewrites `text` as a JSON number, if it is a number with this decimal mark.
fn as_json(text: &str, mark: Mark) -> Option<String> {
    let (mark, other) = if mark == Mark::Point { ('.', ',') } else { (',', '.') };
    let (sign, text) =
        text.strip_prefix(['-', '−']).map_or(("", text.strip_prefix('+').unwrap_or(text)), |rest| ("-", rest));
    let (mantissa, exponent) = text.split_at(text.find(['e', 'E']).unwrap_or(text.len()));
    let (whole, fraction) = mantissa.split_once(mark).map_or((mantissa, None), |(whole, rest)| (whole, Some(rest)));
    let groups: Vec<&str> = whole.split([other, ' ', '\u{a0}', '\u{202f}', '\'', '’']).collect();
    let is_whole = match groups[..] {
        [only] => is_digits(only) || (only.is_empty() && fraction.is_some()),
        [first, ref rest @ ..] => {
            let are_thousands = rest.iter().all(|group| group.len() == 3 && is_digits(group));
            is_digits(first) && first.len() <= 3 && !first.starts_with('0') && are_thousands && exponent.is_empty()
        }
        [] => false,
    };
    let is_exponent = exponent.get(1..).is_none_or(|power| is_digits(power.strip_prefix(['+', '-']).unwrap_or(power)));
    (is_whole && fraction.is_none_or(is_digits) && is_exponent).then(|| {
        let digits = groups.concat();
        let digits = Some(digits.trim_start_matches('0')).filter(|digits| !digits.is_empty()).unwrap_or("0");
        format!("{sign}{digits}{}{exponent}", fraction.map(|fraction| format!(".{fraction}")).unwrap_or_default())
    })
}
