//! Resolves and loads imports. A script can import only Node's modules, which are evaluated when it first does so.
//!
//! The name of each module that the host provides begins with [`OWN`], and continues with `node:NAME` or with a path
//! that [`prelude::source`] knows.

use super::prelude;
use service_support_guest::code::NODE_MODULES;
use std::borrow::Cow;

const OWN: &str = "commons:";
/// The folder of the prelude that has Node's modules.
const NODE_FOLDER: &str = "./node/";
/// The module that a script needs before it can read `RegExp.$1` and the like.
pub const RECORD_MATCHES: &str = r#"import { recordMatches } from "./builtins.js"; recordMatches();"#;

/// Returns the name of the module that `importer` means by `specifier`, or why there is none.
pub fn resolve(importer: &str, specifier: &str) -> Result<String, String> {
    let path = match (importer.strip_prefix(OWN), specifier.split_once('/')) {
        (None, _) => node_module(specifier.strip_prefix("node:").unwrap_or(specifier))?,
        (Some(own), Some((".", file))) if own.starts_with(NODE_FOLDER) => format!("{NODE_FOLDER}{file}"),
        (Some(own), Some(("..", file))) if own.starts_with(NODE_FOLDER) => format!("./{file}"),
        (Some(_), _) => specifier.into(),
    };
    Ok(format!("{OWN}{path}"))
}

/// Returns the specifier of one of Node's modules, or why scripts do not have it.
pub fn node_module(name: &str) -> Result<String, String> {
    if NODE_MODULES.contains(&name) {
        return Ok(format!("node:{name}"));
    }
    let known = NODE_MODULES.join(", ");
    Err(format!("a function is one file, so bundle its dependencies. Of Node's modules it has only these: {known}"))
}

/// Returns the source of a module that [`resolve`] has named.
pub fn source(module: &str) -> Option<Cow<'static, str>> {
    let path = module.strip_prefix(OWN)?;
    let Some(name) = path.strip_prefix("node:") else { return prelude::source(path).map(Cow::Borrowed) };
    Some(Cow::Owned(format!(
        r#"import * as all from "{NODE_FOLDER}{name}.js";
        import {{ register }} from "./require.js";
        export * from "{NODE_FOLDER}{name}.js";
        export default register("{name}", all);"#
    )))
}

/// Returns whether a script may read the properties of `RegExp` that describe the last match.
pub fn reads_last_match(script: &str) -> bool {
    let starts = [".$", ".input", ".lastMatch", ".lastParen", ".leftContext", ".rightContext", "["];
    script.split("RegExp").skip(1).any(|rest| starts.iter().any(|start| rest.starts_with(start)))
}
