//! Splits a statement that SQLite has accepted into words, quoted texts and single signs.

const COMMENTS: [(&str, &str); 2] = [("--", "\n"), ("/*", "*/")];
const QUOTES: [(&str, &str); 4] = [("\"", "\""), ("`", "`"), ("[", "]"), ("'", "'")];

pub struct Token<'a> {
    /// The offset in the statement, in bytes.
    pub start: usize,
    pub text: &'a str,
}

impl Token<'_> {
    pub fn is(&self, keyword: &str) -> bool {
        self.text.eq_ignore_ascii_case(keyword)
    }

    /// Returns the text without the quotes of a name.
    pub fn name(&self) -> &str {
        let inner = self.text.strip_prefix(['"', '`', '[']).and_then(|rest| rest.strip_suffix(['"', '`', ']']));
        inner.unwrap_or(self.text)
    }
}

/// Returns the tokens of a statement, without white space and comments.
pub fn of(sql: &str) -> Vec<Token<'_>> {
    let ends_word = |letter: char| letter.is_ascii() && !letter.is_ascii_alphanumeric() && !"_$".contains(letter);
    let (mut tokens, mut start) = (vec![], 0);
    while start < sql.len() {
        let rest = &sql[start..];
        if let Some(length) = enclosed_length(rest, &COMMENTS) {
            start += length;
            continue;
        }
        let word_length = || rest.find(ends_word).unwrap_or(rest.len()).max(1);
        let text = &rest[..enclosed_length(rest, &QUOTES).unwrap_or_else(word_length)];
        if !text.trim_ascii().is_empty() {
            tokens.push(Token { start, text });
        }
        start += text.len();
    }
    tokens
}

/// If `text` begins with one of these opening signs, returns its length up to and including the closing one.
fn enclosed_length(text: &str, pairs: &[(&str, &str)]) -> Option<usize> {
    let (open, close) = pairs.iter().find(|(open, _)| text.starts_with(open))?;
    Some(text[open.len()..].find(close).map_or(text.len(), |inner| open.len() + inner + close.len()))
}
