//! Reads the few parts of a definition that SQLite reports only as SQL. Anything but the simplest forms gives `None`.

use super::model::Test;
use service_support_sql::file::Cell;

#[derive(PartialEq)]
enum Token {
    /// A keyword, a number or a name without quotes, in lower case.
    Word(String),
    Name(String),
    Text(String),
    Sign(char),
}

impl Token {
    fn is(&self, keyword: &str) -> bool {
        matches!(self, Token::Word(word) if word == keyword)
    }

    fn name(&self) -> Option<String> {
        match self {
            Token::Word(name) | Token::Name(name) => Some(name.clone()),
            Token::Text(_) | Token::Sign(_) => None,
        }
    }
}

fn tokens(mut sql: &str) -> Vec<Token> {
    let is_in_word = |letter: char| letter.is_ascii_alphanumeric() || "_.$".contains(letter) || !letter.is_ascii();
    let mut tokens = vec![];
    while let Some(first) = sql.chars().next() {
        if let Some((_, end)) = [("--", "\n"), ("/*", "*/")].into_iter().find(|(start, _)| sql.starts_with(start)) {
            sql = sql[2..].split_once(end).unwrap_or_default().1;
        } else if is_in_word(first) {
            let (word, rest) = sql.split_at(sql.find(|letter| !is_in_word(letter)).unwrap_or(sql.len()));
            tokens.push(Token::Word(word.to_ascii_lowercase()));
            sql = rest;
        } else if "'\"`[".contains(first) {
            let content = unquote(&mut sql, if first == '[' { ']' } else { first });
            tokens.push(if first == '\'' { Token::Text(content) } else { Token::Name(content) });
        } else {
            tokens.extend((!first.is_whitespace()).then_some(Token::Sign(first)));
            sql = &sql[1..];
        }
    }
    tokens
}

/// Takes a quoted text from the start of `sql`. A doubled quote stands for itself.
fn unquote(sql: &mut &str, quote: char) -> String {
    let mut content = String::new();
    loop {
        let (part, rest) = sql[1..].split_once(quote).unwrap_or_default();
        content += part;
        *sql = rest;
        if !rest.starts_with(quote) {
            return content;
        }
        content.push(quote);
    }
}

pub fn has_keyword(sql: &str, keyword: &str) -> bool {
    tokens(sql).iter().any(|token| token.is(keyword))
}

/// Reads a column's default, in which a quoted name counts as text.
pub fn default(sql: &str) -> Option<Cell> {
    match &tokens(sql)[..] {
        [Token::Name(text)] => Some(Cell::Text(text.clone().into())),
        tokens => literal(tokens),
    }
}

fn literal(tokens: &[Token]) -> Option<Cell> {
    match tokens {
        [Token::Text(text)] => Some(Cell::Text(text.clone().into())),
        [word] if word.is("null") => Some(Cell::Null),
        [word] if word.is("true") || word.is("false") => Some(Cell::Integer(word.is("true").into())),
        [Token::Word(digits)] => number(digits),
        [Token::Sign('-'), Token::Word(digits)] => number(&format!("-{digits}")),
        _ => None,
    }
}

pub fn number(text: &str) -> Option<Cell> {
    let real = || text.parse().ok().filter(|number: &f64| number.is_finite()).map(Cell::Real);
    text.parse().ok().map(Cell::Integer).or_else(real)
}

/// Returns the column of the key at `position` in `CREATE INDEX`, if that key is `lower(COLUMN)`.
pub fn lowered_column(sql: &str, position: usize) -> Option<String> {
    let tokens = tokens(sql);
    let start = tokens.iter().position(|token| *token == Token::Sign('('))?;
    let end = tokens.iter().position(|token| token.is("where")).unwrap_or(tokens.len());
    match tokens.get(start + 1..end.checked_sub(1)?)?.split(|token| *token == Token::Sign(',')).nth(position)? {
        [function, Token::Sign('('), column, Token::Sign(')')] if function.is("lower") => column.name(),
        _ => None,
    }
}

/// Reads the condition of `CREATE INDEX`, if it joins comparisons of columns and literals with `AND`.
pub fn condition(sql: &str) -> Option<Vec<Test>> {
    let tokens = tokens(sql);
    let Some(start) = tokens.iter().position(|token| token.is("where")) else { return Some(vec![]) };
    tokens[start + 1..].split(|token| token.is("and")).map(test).collect()
}

fn test(tokens: &[Token]) -> Option<Test> {
    use Token::Sign;
    // In SQL, `= NULL` is never true.
    let value = |tokens| literal(tokens).filter(|value| *value != Cell::Null);
    let (column, operator, value) = match tokens {
        [Sign('('), inner @ .., Sign(')')] => return test(inner),
        [column, is, null] if is.is("is") && null.is("null") => (column, "==", Cell::Null),
        [column, is, not, null] if is.is("is") && not.is("not") && null.is("null") => (column, "!=", Cell::Null),
        [column, Sign('='), Sign('='), rest @ ..] | [column, Sign('='), rest @ ..] => (column, "==", value(rest)?),
        [column, Sign('!'), Sign('='), rest @ ..] | [column, Sign('<'), Sign('>'), rest @ ..] => {
            (column, "!=", value(rest)?)
        }
        [column] => (column, "!=", Cell::Integer(0)),
        [not, column] if not.is("not") => (column, "==", Cell::Integer(0)),
        _ => return None,
    };
    Some(Test { column: column.name()?, operator, value })
}
