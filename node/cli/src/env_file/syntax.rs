//! Reads a `.env` file. The format has no standard, so what its common readers disagree on is refused.
//!
//! The `dotenvy` crate would replace `$NAME` in a password with a variable of this process. No error quotes a value.

use service_secret::{KEY_BYTES_MAX, VALUE_BYTES_MAX};

const ADVICE: &str = "put the value in single quotes";

#[derive(Debug, PartialEq)]
pub struct Variable {
    pub name: String,
    pub value: String,
    line: usize,
}

pub fn parse(text: &str) -> Result<Vec<Variable>, String> {
    let text = text.replace("\r\n", "\n").replace('\r', "\n");
    let (mut rest, mut line, mut variables) = (text.as_str(), 1, Vec::<Variable>::new());
    while !rest.is_empty() {
        let before = rest;
        if let Some((name, value)) = entry(&mut rest).map_err(|why| format!("line {line}: {why}"))? {
            match variables.iter().find(|earlier| earlier.name == name) {
                Some(earlier) if earlier.value == value => {}
                Some(earlier) => return Err(format!("line {line}: line {} gives {name} another value", earlier.line)),
                None => variables.push(Variable { name: name.into(), value, line }),
            }
        }
        line += before[..before.len() - rest.len()].matches('\n').count();
    }
    if variables.is_empty() { Err("the file sets no variable".into()) } else { Ok(variables) }
}

/// Takes a blank line, a comment or a variable from the start of `rest`.
fn entry<'a>(rest: &mut &'a str) -> Result<Option<(&'a str, String)>, String> {
    let whole = *rest;
    let first = take_line(rest);
    if is_blank(first) {
        return Ok(None);
    }
    let expected = "expected NAME=VALUE. A value of several lines needs quotes";
    let (left, right) = first.split_once('=').ok_or(expected)?;
    let name = left.trim().strip_prefix("export ").unwrap_or(left).trim();
    let is_name = name.chars().all(|sign| sign.is_ascii_alphanumeric() || "_.-".contains(sign));
    if !is_name || !name.starts_with(|sign: char| sign.is_ascii_alphabetic() || sign == '_') {
        return Err(expected.into());
    }
    let value = match right.trim_start().chars().next() {
        Some(quote @ ('\'' | '"')) => {
            *rest = &whole[first.len() - right.trim_start().len() + 1..];
            quoted(rest, quote)
        }
        _ => bare(right),
    };
    let value = value.map_err(|why| format!("{name:.64} {why}"))?;
    if name.len() > KEY_BYTES_MAX || value.len() > VALUE_BYTES_MAX {
        return Err(format!(
            "a secret has a key of up to {KEY_BYTES_MAX} bytes, and a value of up to {VALUE_BYTES_MAX}"
        ));
    }
    Ok(Some((name, value)))
}

fn take_line<'a>(rest: &mut &'a str) -> &'a str {
    let line;
    (line, *rest) = rest.split_once('\n').unwrap_or((rest, ""));
    line
}

fn is_blank(line: &str) -> bool {
    line.trim().chars().next().is_none_or(|first| first == '#')
}

fn bare(text: &str) -> Result<String, String> {
    let (value, comment) = text.split_once('#').map_or((text, None), |(value, comment)| (value, Some(comment)));
    if comment.is_some() && !value.ends_with([' ', '\t']) {
        return Err(format!("has a # that may or may not begin a comment: {ADVICE}"));
    }
    if value.trim_start().starts_with(['“', '„', '‘', '`']) {
        return Err("begins with a typographic quote or a backtick: use straight quotes".into());
    }
    value.match_indices('$').try_for_each(|(at, _)| check_dollar(&value[at + 1..]))?;
    Ok(value.trim().into())
}

/// `rest` begins after the opening quote.
fn quoted(rest: &mut &str, quote: char) -> Result<String, String> {
    let (mut signs, mut value) = (rest.chars(), String::new());
    loop {
        match signs.next().ok_or("has a quote that is never closed")? {
            sign if sign == quote => break,
            '\\' if quote == '"' => value.push(match signs.next() {
                Some('n') => '\n',
                Some('r') => '\r',
                Some(sign @ ('"' | '\\' | '$')) => sign,
                _ => return Err(format!("has a backslash that may or may not be an escape: {ADVICE}")),
            }),
            '$' if quote == '"' => check_dollar(signs.as_str()).map(|()| value.push('$'))?,
            sign => value.push(sign),
        }
    }
    *rest = signs.as_str();
    if is_blank(take_line(rest)) { Ok(value) } else { Err("has text after its closing quote".into()) }
}

fn check_dollar(after: &str) -> Result<(), String> {
    match after.starts_with(|sign: char| sign.is_ascii_alphabetic() || "_{(".contains(sign)) {
        true => Err(format!("has a $ that may or may not name a variable: write out its value, or {ADVICE}")),
        false => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_usual_forms_give_their_values() {
        for (text, value) in [
            ("A=b", "b"),
            ("# A=no\r\n\r\n  export A = b c  # note\r\n", "b c"),
            ("A= # note", ""),
            ("A=C:\\new=5$", "C:\\new=5$"),
            ("A='$2b$10$abc#\\n' # note", "$2b$10$abc#\\n"),
            ("A=\"x\\ny \\\"z\\\" \\$a #\"", "x\ny \"z\" $a #"),
            ("A=\"-----\r\nB=key==\r\n-----\"\nA='-----\nB=key==\n-----'", "-----\nB=key==\n-----"),
        ] {
            let variables = parse(text).unwrap();
            assert_eq!((variables.len(), &*variables[0].name, &*variables[0].value), (1, "A", value), "{text}");
        }
    }

    #[test]
    fn a_refusal_names_the_line_and_the_cause_but_no_value() {
        for (text, cause) in [
            ("A=hidden#1", "A has a #"),
            ("A=hidden$word", "A has a $"),
            ("A=\"${hidden}\"", "A has a $"),
            ("A=\"hidden\\t\"", "A has a backslash"),
            ("A='hidden\nB=1", "A has a quote that is never closed"),
            ("A='hidden' more", "A has text after"),
            ("A=“hidden”", "A begins with a typographic quote"),
            ("A: hidden", "expected NAME=VALUE"),
            ("hidden/key==", "expected NAME=VALUE"),
            ("Z=hidden", "line 1 gives Z another value"),
        ] {
            let why = parse(&format!("Z='a\nb'\n{text}")).unwrap_err();
            assert!(why.starts_with(&format!("line 3: {cause}")) && !why.contains("hidden"), "{why}");
        }
    }
}
