//! Finds the places in a statement that look like comparisons of a column with constants.
//!
//! This is a search of the tokens, which knows nothing of their context. [`needs`](super::needs) has SQLite decide
//! which of them restrict a table.

use super::tokens::{self, Token};
use serde_json::Value;
use wire::JsonObject;

/// Each candidate costs a compilation of the statement, so only the first ones are returned.
const CANDIDATES_MAX: usize = 16;
/// A comparison with more constants is left as it is.
const CONSTANTS_MAX: usize = 2000;
/// The most that literals may add to a statement.
const LITERAL_BYTES_MAX: usize = 128 << 10;

/// The way in which the guide passes a list, up to the parameter.
const LIST_QUERY: [&str; 5] = ["select", "value", "from", "json_each", "("];

#[derive(Clone, PartialEq)]
pub enum Constant {
    Text(String),
    Integer(i64),
}

/// `name = constant`, or `name IN (constants)`.
#[derive(PartialEq)]
pub struct Candidate {
    /// The name in lower case.
    pub name: String,
    pub constants: Vec<Constant>,
    is_list: bool,
}

impl Constant {
    fn of_parameter(value: &Value) -> Option<Constant> {
        match value {
            // A literal cannot have a zero byte.
            Value::String(text) if !text.contains('\0') => Some(Constant::Text(text.clone())),
            _ => value.as_i64().or(value.as_bool().map(i64::from)).map(Constant::Integer),
        }
    }

    fn literal(&self) -> String {
        match self {
            Constant::Text(text) => format!("'{}'", text.replace('\'', "''")),
            Constant::Integer(integer) => integer.to_string(),
        }
    }
}

impl Candidate {
    /// Returns the comparison as it follows the column's name.
    pub fn test(&self) -> String {
        let literals = literals(&self.constants);
        if self.is_list { format!("IN ({literals})") } else { format!("= {literals}") }
    }
}

fn literals(constants: &[Constant]) -> String {
    constants.iter().map(Constant::literal).collect::<Vec<_>>().join(", ")
}

/// Returns the distinct candidates, and the statement with literals in place of their parameters.
pub fn find(sql: &str, params: &JsonObject) -> (Vec<Candidate>, String) {
    let tokens = tokens::of(sql);
    let (mut candidates, mut rewritten, mut copied) = (vec![], String::new(), 0);
    for at in 0..tokens.len() {
        let Some((candidate, operands)) = candidate_at(&tokens[at..], params) else { continue };
        // The statement's own literals stay as they are, because a token can be a part of one, as in `1.5`.
        if operands.iter().any(|token| token.text.starts_with('$')) {
            let (first, last) = (&operands[0], &operands[operands.len() - 1]);
            let literals = literals(&candidate.constants);
            if first.start < copied || rewritten.len() + literals.len() > copied + LITERAL_BYTES_MAX {
                continue;
            }
            // Without the spaces, a minus sign before a negative number would begin a comment.
            rewritten.extend([&sql[copied..first.start], " ", &literals, " "]);
            copied = last.start + last.text.len();
        }
        if candidates.len() < CANDIDATES_MAX && !candidates.contains(&candidate) {
            candidates.push(candidate);
        }
    }
    (candidates, rewritten + &sql[copied..])
}

/// Returns the candidate with which the tokens begin, and the tokens of its constants.
fn candidate_at<'t>(tokens: &'t [Token<'t>], params: &JsonObject) -> Option<(Candidate, &'t [Token<'t>])> {
    let candidate = |name: &Token, constants: Vec<Constant>, is_list: bool| Candidate {
        name: name.name().to_ascii_lowercase(),
        constants,
        is_list,
    };
    if let Some((constant, length)) = constant(tokens, params) {
        let name = match after_equals(&tokens[length..])? {
            [_, dot, name, ..] if dot.is(".") => name,
            rest => rest.first()?,
        };
        return Some((candidate(name, vec![constant], false), &tokens[..length]));
    }
    let (name, rest) = tokens.split_first()?;
    if let Some(rest) = after_equals(rest) {
        let (constant, length) = constant(rest, params)?;
        return Some((candidate(name, vec![constant], false), &rest[..length]));
    }
    let [keyword, bracket, rest @ ..] = rest else { return None };
    if !keyword.is("in") || !bracket.is("(") {
        return None;
    }
    let (constants, length) = list_parameter(rest, params).or_else(|| list(rest, params))?;
    let is_whole = rest.get(length)?.is(")") && constants.len() <= CONSTANTS_MAX;
    is_whole.then(|| (candidate(name, constants, true), &rest[..length]))
}

fn after_equals<'t>(tokens: &'t [Token<'t>]) -> Option<&'t [Token<'t>]> {
    let signs = tokens.iter().take_while(|token| token.is("=")).count();
    (signs > 0).then(|| &tokens[signs..])
}

/// Returns the constant with which the tokens begin, and how many they are.
fn constant(tokens: &[Token], params: &JsonObject) -> Option<(Constant, usize)> {
    let text = tokens.first()?.text;
    if let Some(name) = text.strip_prefix('$') {
        return Some((Constant::of_parameter(params.0.get(name)?)?, 1));
    }
    if text == "-" {
        return Some((Constant::Integer(-tokens.get(1)?.text.parse::<i64>().ok()?), 2));
    }
    if !text.starts_with('\'') {
        return Some((Constant::Integer(text.parse().ok()?), 1));
    }
    // A doubled quote ends one token, and begins the next.
    let goes_on =
        |pair: &&[Token]| pair[1].start == pair[0].start + pair[0].text.len() && pair[1].text.starts_with('\'');
    let length = 1 + tokens.windows(2).take(CONSTANTS_MAX).take_while(goes_on).count();
    let pieces: Vec<&str> = tokens[..length].iter().map(|token| token.text.trim_matches('\'')).collect();
    Some((Constant::Text(pieces.join("'")), length))
}

fn list(tokens: &[Token], params: &JsonObject) -> Option<(Vec<Constant>, usize)> {
    let (mut constants, mut at) = (vec![], 0);
    while constants.len() <= CONSTANTS_MAX {
        let (constant, length) = constant(&tokens[at..], params)?;
        constants.push(constant);
        at += length;
        if !tokens.get(at)?.is(",") {
            return Some((constants, at));
        }
        at += 1;
    }
    None
}

/// Reads `SELECT value FROM json_each($name)`. A list of literals admits every row that this subquery admits.
fn list_parameter(tokens: &[Token], params: &JsonObject) -> Option<(Vec<Constant>, usize)> {
    let [start @ .., parameter, bracket] = tokens.get(..LIST_QUERY.len() + 2)? else { return None };
    if !start.iter().zip(LIST_QUERY).all(|(token, word)| token.is(word)) || !bracket.is(")") {
        return None;
    }
    let items = params.0.get(parameter.text.strip_prefix('$')?)?.as_array().filter(|it| it.len() <= CONSTANTS_MAX)?;
    let constants = match &items[..] {
        // SQLite would use no index for an empty list.
        [] => vec![Constant::Integer(0)],
        items => items.iter().map(Constant::of_parameter).collect::<Option<_>>()?,
    };
    Some((constants, LIST_QUERY.len() + 2))
}
