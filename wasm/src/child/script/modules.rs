//! Resolves and loads imports. A script can import only Node's modules, which are evaluated when it first does so.
//!
//! The name of each module that the host provides begins with [`OWN`], and continues with `node:NAME` or with a path
//! that [`prelude::source`] knows.

use super::prelude;
use guest::code::IMPORTABLE;
use std::borrow::Cow;
use std::collections::BTreeSet;

const OWN: &str = "commons:";
/// The folder of the prelude that has Node's modules.
const NODE_FOLDER: &str = "./node/";
/// The folder of the modules that the prelude shares with the JavaScript client.
const CLIENT_FOLDER: &str = "../../client/typescript/";
/// See [`mark_assignments`]. It has more than 23 letters, because that length is encoded like a dot.
const MARKER: &str = "__member_that_the_script_assigns_";
/// The code that a script needs before it can read `RegExp.$1` and the like.
const RECORD_MATCHES: &str = r#"import { recordMatches } from "./builtins.js"; recordMatches();"#;

/// Returns the name of the module that `importer` means by `specifier`, or why there is none.
pub fn resolve(importer: &str, specifier: &str) -> Result<String, String> {
    let path = match (importer.strip_prefix(OWN), specifier.split_once('/')) {
        (None, _) => node_module(specifier.strip_prefix("node:").unwrap_or(specifier))?,
        (Some(own), Some((".", file))) if own.starts_with(NODE_FOLDER) => format!("{NODE_FOLDER}{file}"),
        (Some(own), Some(("..", file))) if own.starts_with(NODE_FOLDER) => format!("./{file}"),
        (Some(own), Some((".", file))) if own.starts_with(CLIENT_FOLDER) => format!("{CLIENT_FOLDER}{file}"),
        (Some(_), _) => specifier.into(),
    };
    Ok(format!("{OWN}{path}"))
}

/// Returns the specifier of one of Node's modules, or why scripts do not have it.
pub fn node_module(name: &str) -> Result<String, String> {
    if IMPORTABLE.contains(&name) {
        return Ok(format!("node:{name}"));
    }
    let known = IMPORTABLE.join(", ");
    Err(format!("a function is one file, so bundle its dependencies. Of Node's modules it has only these: {known}"))
}

/// Returns the source of a module that [`resolve`] has named.
pub fn source(module: &str) -> Option<Cow<'static, str>> {
    let path = module.strip_prefix(OWN)?;
    let Some(name) = path.strip_prefix("node:") else { return prelude::source(path).map(Cow::Borrowed) };
    let file = name.replace('/', "-");
    Some(Cow::Owned(format!(
        r#"import * as all from "{NODE_FOLDER}{file}.js";
        import {{ register }} from "./require.js";
        export * from "{NODE_FOLDER}{file}.js";
        export default register("{name}", all);"#
    )))
}

/// Returns the script with a marker in each place that looks like an assignment to a member of `commons`, if it has any.
///
/// Only a parser can tell whether such a place is code, so the result is compiled for [`preparation`], and never run.
/// In code, the marker is the name of a property, which the bytecode stores after its length. In a string, a comment or
/// a regular expression, it keeps the dot before it or disappears.
pub fn mark_assignments(script: &str) -> Option<String> {
    let (mut marked, mut copied) = (String::new(), 0);
    for (start, found) in script.match_indices("commons") {
        let is_suffix = script[..start].ends_with(|letter: char| letter.is_alphanumeric() || "_$#".contains(letter));
        let end = start + found.len();
        if let Some(name) = assigned_member(&script[end..]).filter(|_| !is_suffix) {
            marked.extend([&script[copied..end], ".", MARKER, name, "_"]);
            copied = end;
        }
    }
    (copied > 0).then(|| marked + &script[copied..])
}

/// Returns the module that must run before a script. It is empty for most scripts.
pub fn preparation(script: &str, marked_bytecode: &[u8]) -> String {
    let mut module = if reads_last_match(script) { RECORD_MATCHES.to_string() } else { String::new() };
    if script.contains("setImmediate") || script.contains("clearImmediate") {
        module += r#"import { defineImmediates } from "./immediate.js"; defineImmediates();"#;
    }
    let text = String::from_utf8_lossy(marked_bytecode);
    let in_code = text.match_indices(MARKER).filter(|(at, _)| !text[..*at].ends_with('.'));
    let names: BTreeSet<&str> = in_code.filter_map(|(at, _)| text[at + MARKER.len()..].split('_').next()).collect();
    if !names.is_empty() {
        let names = serde_json::json!(names);
        module += &format!(r#"import {{ leaveToScript }} from "./client.js"; leaveToScript({names});"#);
    }
    module
}

/// Returns `cache` for code that starts like `.cache = `, `["cache"] ||= ` or, after a type cast, `).cache ??= `.
fn assigned_member(code: &str) -> Option<&str> {
    let member = code.trim_start_matches([' ', ')']).strip_prefix(['.', '['])?.trim_start_matches(['"', '\'']);
    let (name, rest) = member.split_at(member.find(|letter: char| !letter.is_ascii_lowercase())?);
    let value =
        rest.trim_start_matches(['"', '\'', ']']).trim_start().trim_start_matches(['?', '|']).strip_prefix('=')?;
    (!value.starts_with('=')).then_some(name)
}

/// Returns whether a script may read the properties of `RegExp` that describe the last match.
fn reads_last_match(script: &str) -> bool {
    let starts = [".$", ".input", ".lastMatch", ".lastParen", ".leftContext", ".rightContext", "["];
    script.split("RegExp").skip(1).any(|rest| starts.iter().any(|start| rest.starts_with(start)))
}
