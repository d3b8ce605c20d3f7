//! Printing: JSON or YAML for programs, words for people, colour only on a terminal.

use super::connect::env;
use super::failure::Failure;
use clap::ValueEnum;
use serde::Serialize;
use serde_json::Value;
use std::io::{IsTerminal, Write};

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Format {
    Table,
    Json,
    Yaml,
}

/// Prints an answer: as it is for programs, as `text` says it for people.
pub fn show<T: Serialize>(format: Format, told: &T, text: impl FnOnce(&T) -> String) -> Result<(), Failure> {
    line(&match format {
        Format::Table => text(told),
        _ => structured(format, serde_json::to_value(told)).map_err(Failure::Run)?,
    });
    Ok(())
}

/// Prints one answer of many: a line of JSON, a document of YAML.
pub fn show_item<T: Serialize>(format: Format, told: &T, text: impl FnOnce(&T) -> String) -> Result<(), Failure> {
    if format == Format::Yaml {
        line("---");
    }
    show(format, told, text)
}

/// As YAML if that is the format, else as JSON.
pub fn structured(format: Format, value: serde_json::Result<Value>) -> Result<String, String> {
    let value = value.map_err(|why| why.to_string())?;
    if format != Format::Yaml {
        return Ok(value.to_string());
    }
    let yaml = serde_saphyr::to_string(&value).map_err(|why| why.to_string())?;
    Ok(yaml.strip_suffix('\n').unwrap_or(&yaml).into())
}

/// A line on stdout. A reader that went away (`| head`) ends the program quietly.
pub fn line(text: &str) {
    let mut out = std::io::stdout().lock();
    if writeln!(out, "{text}").and_then(|()| out.flush()).is_err() {
        std::process::exit(0);
    }
}

/// A line on stderr. Nobody there to read it is no reason to stop, and `eprintln!` would panic.
pub fn remark(text: &str) {
    let _ = writeln!(std::io::stderr(), "{text}");
}

/// For names and headings.
pub fn bold(text: &str) -> String {
    styled("1", text)
}

/// Errors in red, warnings in yellow. The words must say the same without.
pub fn by_severity(severity: &str, text: &str) -> String {
    match severity {
        "error" => styled("31", text),
        "warn" | "warning" => styled("33", text),
        _ => text.into(),
    }
}

fn styled(style: &str, text: &str) -> String {
    if takes_colour(&std::io::stdout()) { format!("\x1b[{style}m{text}\x1b[0m") } else { text.to_string() }
}

/// Is it a terminal, and has nobody asked for plain text?
pub fn takes_colour(stream: &impl IsTerminal) -> bool {
    stream.is_terminal() && env("NO_COLOR").is_none() && env("TERM").as_deref() != Some("dumb")
}

/// No service's text may take over the terminal or pretend to be several lines.
pub fn one_line(text: &str) -> String {
    text.chars().map(|letter| if letter.is_control() { ' ' } else { letter }).collect()
}
