//! This module prints results as JSON or YAML for programs, and as text for people. Text is coloured only on a
//! terminal.

use super::env::env;
use super::failure::Failure;
use anstyle::{AnsiColor, Style};
use clap::ValueEnum;
use serde::Serialize;
use serde_json::Value;
use std::io::{IsTerminal, Write};
use wire::exact;

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Format {
    Table,
    Json,
    Yaml,
}

/// Prints a result as JSON or YAML, or for [`Format::Table`] as `text` renders it.
pub fn show<T: Serialize>(format: Format, told: &T, text: impl FnOnce(&T) -> String) -> Result<(), Failure> {
    line(&match format {
        Format::Table => text(told),
        _ => structured(format, serde_json::to_value(told)).map_err(Failure::Run)?,
    });
    Ok(())
}

/// Prints one item of a sequence, as a line of JSON or a YAML document.
pub fn show_item<T: Serialize>(format: Format, told: &T, text: impl FnOnce(&T) -> String) -> Result<(), Failure> {
    if format == Format::Yaml {
        line("---");
    }
    show(format, told, text)
}

/// Serialises `value` as YAML if that is the format, and otherwise as JSON.
pub fn structured(format: Format, value: serde_json::Result<Value>) -> Result<String, String> {
    let mut value = value.map_err(|why| why.to_string())?;
    if format != Format::Yaml {
        return Ok(exact::print(value.to_string()));
    }
    spell_big_integers(&mut value);
    let yaml = serde_saphyr::to_string(&value).map_err(|why| why.to_string())?;
    Ok(yaml.strip_suffix('\n').unwrap_or(&yaml).into())
}

/// Replaces big integers by strings of their digits, because the YAML writer has no number type that holds them.
fn spell_big_integers(value: &mut Value) {
    if let Some(digits) = exact::digits(value) {
        *value = digits.into();
    }
    match value {
        Value::Array(items) => items.iter_mut().for_each(spell_big_integers),
        Value::Object(fields) => fields.values_mut().for_each(spell_big_integers),
        _ => {}
    }
}

/// Prints a line on stdout. If the reader has gone, as with `| head`, the program exits quietly.
pub fn line(text: &str) {
    let mut out = std::io::stdout().lock();
    if writeln!(out, "{text}").and_then(|()| out.flush()).is_err() {
        std::process::exit(0);
    }
}

/// Prints a line on stderr. Unlike `eprintln!`, it does not panic if stderr is closed.
pub fn remark(text: &str) {
    let _ = writeln!(std::io::stderr(), "{text}");
}

/// Prints the texts in a reply's `warnings` on standard error.
pub fn warnings(reply: &Value) {
    for warning in reply["warnings"].as_array().into_iter().flatten().filter_map(Value::as_str) {
        remark(&one_line(&format!("warning: {warning}")));
    }
}

/// Makes a name or a heading bold on a terminal.
pub fn bold(text: &str) -> String {
    styled(Style::new().bold(), text)
}

/// Colours errors red and warnings yellow on a terminal. The text must be clear without the colour.
pub fn by_severity(severity: &str, text: &str) -> String {
    match severity {
        "error" => styled(AnsiColor::Red.on_default(), text),
        "warn" | "warning" => styled(AnsiColor::Yellow.on_default(), text),
        _ => text.into(),
    }
}

fn styled(style: Style, text: &str) -> String {
    if takes_colour(&std::io::stdout()) { format!("{style}{text}{style:#}") } else { text.to_string() }
}

/// Returns whether `stream` is a terminal and the environment allows colour.
pub fn takes_colour(stream: &impl IsTerminal) -> bool {
    stream.is_terminal() && env("NO_COLOR").is_none() && env("TERM").as_deref() != Some("dumb")
}

/// Replaces control characters by spaces, so that text from a service cannot control the terminal or span lines.
pub fn one_line(text: &str) -> String {
    text.chars().map(|letter| if letter.is_control() { ' ' } else { letter }).collect()
}

/// Keeps the line breaks of a log, but no other control character.
pub fn printable(text: &str) -> String {
    text.lines().map(one_line).collect::<Vec<_>>().join("\n")
}

/// Returns a field of a reply as text: a string as it is, and any other value as JSON.
pub fn text(object: &Value, field: &str) -> String {
    object[field].as_str().map_or_else(|| object[field].to_string(), String::from)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn big_integers_keep_their_digits() {
        let text = r#"{"a":[-25000000000000000001]}"#;
        assert_eq!(structured(Format::Json, exact::parse(text)).unwrap(), text);
        let yaml = structured(Format::Yaml, exact::parse(text)).unwrap();
        assert!(yaml.contains("-25000000000000000001") && !yaml.contains("commons"), "{yaml}");
    }
}
