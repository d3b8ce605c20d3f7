//! Matching a typed phone number against a stored one, in international or national form.
//!
//! `+49 30 5550 1234` is a country code followed by a national number. Within the country, people write a trunk prefix
//! instead of the code: `030 5550 1234`. Two numbers match if their national numbers do and their country codes, where
//! both have one, are equal.

/// The country codes of two digits (ITU-T E.164). Codes 1 and 7 have one digit, and all others have three.
const TWO_DIGIT_CODES: &str = "20 27 30 31 32 33 34 36 39 40 41 43 44 45 46 47 48 49 51 52 53 54 55 56 57 58 \
    60 61 62 63 64 65 66 81 82 84 86 90 91 92 93 94 95 98";
/// The country codes whose trunk prefix is not 0, with that prefix.
const TRUNK_PREFIXES: [(&str, &str); 5] = [("1", "1"), ("7", "8"), ("36", "06"), ("370", "8"), ("375", "8")];
/// A query of this many digits also matches the end of a number, so that the area code can be left out.
const LOCAL_DIGITS_MIN: usize = 7;

/// Returns whether `query` is a prefix of the `stored` number in its international or national form.
pub fn matches(stored: &str, query: &str) -> bool {
    let (stored_digits, query_digits) = (digits(stored), digits(query));
    if query_digits.is_empty() {
        return false;
    }
    if stored_digits.starts_with(&query_digits) {
        return true;
    }
    if !query.contains('+') && query_digits.len() >= LOCAL_DIGITS_MIN && stored_digits.ends_with(&query_digits) {
        return true;
    }
    let queries = readings(query, &query_digits);
    readings(stored, &stored_digits).iter().any(|(stored_code, stored)| {
        queries.iter().any(|(query_code, query)| {
            let is_same_country = stored_code.is_none() || query_code.is_none() || stored_code == query_code;
            is_same_country && !query.is_empty() && stored.starts_with(query)
        })
    })
}

fn digits(text: &str) -> String {
    text.chars().filter(char::is_ascii_digit).collect()
}

/// Returns each country code and national number that `text` can stand for.
fn readings<'a>(text: &str, digits: &'a str) -> Vec<(Option<&'a str>, &'a str)> {
    if text.chars().take_while(|c| !c.is_ascii_digit()).any(|c| c == '+') {
        return international(digits).into_iter().collect();
    }
    if let Some(rest) = digits.strip_prefix("00") {
        return international(rest).into_iter().collect();
    }
    let mut readings = vec![(None, digits.trim_start_matches('0'))];
    // 011 starts an international call in North America, and an area code elsewhere.
    readings.extend(digits.strip_prefix("011").and_then(international));
    readings.extend(TRUNK_PREFIXES.iter().filter_map(|(code, trunk)| Some((Some(*code), digits.strip_prefix(trunk)?))));
    readings
}

fn international(digits: &str) -> Option<(Option<&str>, &str)> {
    let length = match digits.get(..2)? {
        start if start.starts_with(['1', '7']) => 1,
        start if TWO_DIGIT_CODES.contains(start) => 2,
        _ => 3,
    };
    let (code, national) = digits.split_at_checked(length)?;
    // The trunk prefix is often written too, as in `+44 (0)20`.
    Some((Some(code), national.trim_start_matches('0')))
}
