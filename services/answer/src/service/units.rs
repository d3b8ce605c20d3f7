//! Conversions between common units, such as `5 miles in km`.

use rust_decimal::Decimal;

/// For each quantity, the names of its units and their exact size in a common unit. The first name is the symbol.
/// Gallons and pints are the US ones.
const UNITS: &[&[(&str, &str)]] = &[
    &[
        ("mm millimetre millimeter", "0.001"),
        ("cm centimetre centimeter", "0.01"),
        ("m metre meter", "1"),
        ("km kilometre kilometer", "1000"),
        ("in inch inches", "0.0254"),
        ("ft foot feet", "0.3048"),
        ("yd yard", "0.9144"),
        ("mi mile", "1609.344"),
    ],
    &[
        ("mg milligram", "0.001"),
        ("g gram", "1"),
        ("kg kilogram kilo", "1000"),
        ("t tonne", "1000000"),
        ("oz ounce", "28.349523125"),
        ("lb pound lbs", "453.59237"),
        ("st stone", "6350.29318"),
    ],
    &[
        ("ml millilitre milliliter", "0.001"),
        ("l litre liter", "1"),
        ("pt pint", "0.473176473"),
        ("gal gallon", "3.785411784"),
    ],
    &[("s second", "1"), ("min minute", "60"), ("h hour", "3600"), ("d day", "86400"), ("wk week", "604800")],
    &[("km/h kph", "1"), ("m/s", "3.6"), ("mph", "1.609344"), ("kn knot", "1.852")],
    &[("°C c °c celsius", "1.8"), ("°F f °f fahrenheit", "1"), ("K k kelvin", "1.8")],
];

/// Returns the converted amount with the symbol of its unit, if `text` asks for a conversion.
pub fn answer(text: &str) -> Option<String> {
    let (amount, rest) = text.split_at(text.find(|c: char| !c.is_ascii_digit() && !matches!(c, '.' | '-'))?);
    let words: Vec<&str> = rest.split_whitespace().filter(|word| *word != "degrees").collect();
    let [from, "in" | "to", to] = words[..] else { return None };
    let ((from, from_size), (to, to_size)) = UNITS.iter().find_map(|units| find(units, from).zip(find(units, to)))?;
    let common = amount.parse::<Decimal>().ok()?.checked_add(offset(from))?.checked_mul(from_size)?;
    let value = common.checked_div(to_size)?.checked_sub(offset(to))?;
    let rounded = if value.abs() < Decimal::ONE { value.round_dp(20).round_sf(6)? } else { value.round_dp(6) };
    Some(format!("{} {to}", rounded.normalize()))
}

/// Returns the symbol and the size of the unit with this name.
fn find(units: &[(&'static str, &str)], name: &str) -> Option<(&'static str, Decimal)> {
    // A short name with an `s`, such as `ms`, is another unit and not a plural.
    let singular = name.strip_suffix('s').filter(|singular| singular.len() > 2).unwrap_or(name);
    let (names, size) =
        units.iter().find(|(names, _)| names.split(' ').any(|known| known == name || known == singular))?;
    Some((names.split(' ').next()?, size.parse().ok()?))
}

/// Returns how far the zero of a temperature scale is above absolute zero.
fn offset(symbol: &str) -> Decimal {
    match symbol {
        "°C" => Decimal::new(27_315, 2),
        "°F" => Decimal::new(45_967, 2),
        _ => Decimal::ZERO,
    }
}
