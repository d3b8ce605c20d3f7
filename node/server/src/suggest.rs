//! Suggests the name that a caller probably meant.

/// Returns a suffix such as `; did you mean "wallet"?`, or an empty string if no name is similar enough.
pub fn did_you_mean<'a>(given: &str, names: impl Iterator<Item = &'a str>) -> String {
    // A name that a caller supplies may be as long as a whole request, and computing the edit distance takes quadratic
    // time.
    if given.chars().count() > 64 {
        return String::new();
    }
    let lower = given.to_lowercase();
    let near = names.map(|name| (strsim::damerau_levenshtein(&lower, &name.to_lowercase()), name)).min();
    match near {
        Some((distance, name)) if distance <= 1 + lower.chars().count() / 3 => format!("; did you mean {name:?}?"),
        _ => String::new(),
    }
}
