//! Folds names for comparison, so that case, accents and punctuation are ignored.

use unicode_normalization::UnicodeNormalization;

/// Normalises a name, so that `São Paulo` and `sao-paulo` are equal. It lowers the case, strips accents, spells out
/// letters that have no unaccented form, drops dots and apostrophes, and turns all other punctuation into a single
/// space. The names in the packed file were folded by this same function.
pub fn fold(name: &str) -> String {
    let mut folded = String::with_capacity(name.len());
    let mut gap = false;
    for c in name.nfkd().flat_map(char::to_lowercase).nfkd() {
        // Only the accents of Latin, Greek and Cyrillic are dropped. The combining marks of other scripts are vowels
        // and are kept.
        if ('\u{300}'..='\u{36f}').contains(&c) || is_dropped(c) {
            continue;
        }
        if !c.is_alphanumeric() && c.is_ascii() || c.is_whitespace() || is_dash_or_comma(c) {
            gap = true;
            continue;
        }
        if gap && !folded.is_empty() {
            folded.push(' ');
        }
        gap = false;
        match spelled_out(c) {
            Some(letters) => folded.push_str(letters),
            None => folded.push(c),
        }
    }
    folded
}

fn is_dropped(c: char) -> bool {
    matches!(
        c,
        '.' | '\''
            | '`'
            | '\u{2018}'
            | '\u{2019}'
            | '\u{2bb}'
            | '\u{2bc}'
            | '\u{b4}'
            | '\u{b7}'
            | '\u{200c}'
            | '\u{200d}'
    )
}

fn is_dash_or_comma(c: char) -> bool {
    ('\u{2010}'..='\u{2015}').contains(&c) || matches!(c, '،' | '、' | '，')
}

fn spelled_out(c: char) -> Option<&'static str> {
    Some(match c {
        'ß' => "ss",
        'æ' => "ae",
        'œ' => "oe",
        'þ' => "th",
        'ø' => "o",
        'đ' | 'ð' => "d",
        'ł' => "l",
        'ħ' => "h",
        'ı' => "i",
        'ə' => "e",
        'ς' => "σ",
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn case_accents_and_punctuation_are_ignored() {
        let rows = [
            ("London", "london"),
            ("  São-Paulo ", "sao paulo"),
            ("İstanbul", "istanbul"),
            ("ISTANBUL", "istanbul"),
            ("Łódź", "lodz"),
            ("Ærøskøbing", "aeroskobing"),
            ("St. John's", "st johns"),
            ("Washington, D.C.", "washington dc"),
            ("Ha\u{2019}il", "hail"),
            ("New_York", "new york"),
            ("Ａｔｈｅｎｓ", "athens"),
            ("ΑΘΗΝΑΣ", "αθηνασ"),
            ("Αθήνας", "αθηνασ"),
            ("東京", "東京"),
            ("", ""),
            (" -,. ", ""),
        ];
        for (name, folded) in rows {
            assert_eq!(fold(name), folded, "{name}");
        }
    }

    /// Otherwise a search for a folded name from the packed file would not find that name.
    #[test]
    fn folding_twice_changes_nothing() {
        for code in 0..0x1_1000_u32 {
            let Some(c) = char::from_u32(code) else { continue };
            let once = fold(&format!("a{c}b"));
            assert_eq!(fold(&once), once, "U+{code:04X}");
        }
    }
}
