//! Bundles a script with the files and packages that it imports, using the project's esbuild.

use guest::code::{CODE_BYTES_MAX, IMPORTABLE};
use node_command::output;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};

const INSTALL: &str = "install esbuild in its project with `npm install --save-dev esbuild`";
/// Gives the CommonJS packages in an ES bundle a `require` for Node's modules.
const REQUIRE: &str = r#"--banner:js=import { createRequire as __commonsRequire } from "node:module"; const require = __commonsRequire();"#;
const NOT_UTF_8: &str = "must be saved as UTF-8, because esbuild reads no other encoding";
const ERRORS_SHOWN: usize = 3;
/// The token for a string that names a module of the engine, whose import needs no bundling.
const BUILT_IN: &str = "'";

/// The options for esbuild. They select each package's build for web workers, because functions run in that kind of
/// environment. The node uses the source map to show source lines in stack traces.
const OPTIONS: [&str; 12] = [
    "--bundle",
    "--platform=browser",
    "--conditions=worker,module",
    "--target=es2023",
    "--jsx=automatic",
    "--define:process.env.NODE_ENV=\"production\"",
    "--define:global=globalThis",
    "--sourcemap=inline",
    "--sources-content=false",
    "--log-level=error",
    "--log-limit=0",
    "--color=false",
];

/// Returns the JavaScript bundle of `file`, whose content is `code`, or `None` if the script is to be deployed as it is.
pub fn bundle(file: &Path, code: &[u8]) -> Result<Option<Vec<u8>>, String> {
    let extension = file.extension().unwrap_or_default().to_string_lossy().to_lowercase();
    let syntax = Syntax::of(&charset::decode(code, None));
    // TypeScript may import only types, and a finished bundle may have a `require` that never runs. Both work unbundled.
    let is_needed = extension.ends_with('x') || (syntax.imports && !extension.ends_with("ts"));
    if !is_needed && !syntax.imports && !syntax.requires {
        return Ok(None);
    }
    let refuse = |why: String| format!("{}: {why}", file.display());
    let mut esbuild = command(file).map_err(|why| refuse(why.to_string()))?;
    // An ES bundle of a CommonJS script would have only a default export.
    let is_module = syntax.imports || syntax.exports;
    let (why, is_fatal) = match run(&mut esbuild, is_module) {
        Ok(ran) if ran.stdout.len() as u64 > CODE_BYTES_MAX => {
            (format!("the bundle is over the limit of {} MiB", CODE_BYTES_MAX >> 20), true)
        }
        Ok(ran) if ran.status.success() => match misread_input(file, &ran.stdout) {
            Ok(None) => return Ok(Some(ran.stdout)),
            Ok(Some(input)) => (format!("{} {NOT_UTF_8}", input.display()), true),
            Err(why) => (why.to_string(), true),
        },
        Ok(_) if !is_utf_8(file) => (format!("it {NOT_UTF_8}"), is_needed || syntax.imports),
        Ok(ran) => (errors(&String::from_utf8_lossy(&ran.stderr)), is_needed || syntax.imports),
        Err(why) if why.kind() == std::io::ErrorKind::NotFound => (format!("to bundle it, {INSTALL}"), is_needed),
        Err(why) => (format!("cannot run esbuild: {why}"), is_needed),
    };
    if is_fatal {
        return Err(refuse(why));
    }
    output::remark(&output::one_line(&format!("{} is deployed without its imports: {why}", file.display())));
    Ok(None)
}

/// Finds a file of the project in which esbuild has replaced characters, which it does without a warning.
fn misread_input(file: &Path, bundle: &[u8]) -> std::io::Result<Option<PathBuf>> {
    if !String::from_utf8_lossy(bundle).contains("\\uFFFD") {
        return Ok(None);
    }
    let is_own = |input: &PathBuf| !input.iter().any(|part| part == "node_modules");
    Ok(inputs(file)?.into_iter().filter(is_own).find(|input| !is_utf_8(input)))
}

fn is_utf_8(file: &Path) -> bool {
    std::fs::read_to_string(file).is_ok()
}

/// Returns whether a script cannot run without a bundler.
pub fn has_imports(file: &Path, code: &[u8]) -> bool {
    let has_markup = file.extension().unwrap_or_default().to_string_lossy().ends_with(['x', 'X']);
    has_markup || Syntax::of(&charset::decode(code, None)).imports
}

/// Returns the canonical paths of the files that [`bundle`] has read for `file`.
pub fn inputs(file: &Path) -> std::io::Result<Vec<PathBuf>> {
    // esbuild lists its inputs only if it writes the bundle to a file.
    let (mut esbuild, folder) = (command(file)?, tempfile::tempdir()?);
    let list = folder.path().join("inputs.json");
    esbuild.arg(format!("--metafile={}", list.display())).arg(format!("--outdir={}", folder.path().display()));
    let syntax = Syntax::of(&charset::decode(&std::fs::read(file)?, None));
    let ran = run(&mut esbuild, syntax.imports || syntax.exports)?;
    if !ran.status.success() {
        return Err(std::io::Error::other(errors(&String::from_utf8_lossy(&ran.stderr))));
    }
    let listed: serde_json::Value = serde_json::from_slice(&std::fs::read(list)?)?;
    let names = listed["inputs"].as_object().into_iter().flat_map(serde_json::Map::keys);
    // The attributes of an import may follow the name.
    let names = names.filter_map(|name| name.split(" with {").next());
    Ok(names.filter_map(|name| esbuild.get_current_dir()?.join(name).canonicalize().ok()).collect())
}

fn command(file: &Path) -> std::io::Result<Command> {
    let path = std::path::absolute(file)?;
    let project = path.ancestors().find(|dir| dir.join("node_modules/.bin/esbuild").exists());
    let program = project.map_or(PathBuf::from("esbuild"), |dir| dir.join("node_modules/.bin/esbuild"));
    let mut esbuild = Command::new(program);
    esbuild.current_dir(project.or(path.parent()).unwrap_or(&path)).stdin(Stdio::null()).arg(&path).args(OPTIONS);
    Ok(esbuild)
}

/// Runs esbuild, and leaves to the engine those of Node's modules that it cannot resolve. An installed package such as
/// `buffer` therefore takes precedence.
fn run(esbuild: &mut Command, is_module: bool) -> std::io::Result<Output> {
    let ran = esbuild.arg(if is_module { "--format=esm" } else { "--format=cjs" }).output()?;
    let report = String::from_utf8_lossy(&ran.stderr).into_owned();
    let names = IMPORTABLE.iter().flat_map(|name| [format!("node:{name}"), name.to_string()]);
    let unresolved = names.filter(|name| report.contains(&format!("Could not resolve {name:?}")));
    let external: Vec<String> = unresolved.map(|name| format!("--external:{name}")).collect();
    if external.is_empty() { Ok(ran) } else { esbuild.args(external).args(is_module.then_some(REQUIRE)).output() }
}

/// Shortens esbuild's report to its first errors and their places.
fn errors(report: &str) -> String {
    let mut found: Vec<String> = vec![];
    for line in report.lines().map(str::trim) {
        let place = line.strip_suffix(':').filter(|place| place.ends_with(|last: char| last.is_ascii_digit()));
        match (line.split_once("[ERROR] "), place, found.last_mut()) {
            (Some((_, error)), ..) => found.push(error.into()),
            (_, Some(place), Some(error)) => *error += &format!(" at {place}"),
            (_, _, Some(error)) if line.contains("is built into node") => {
                *error += " (functions lack this module of Node)"
            }
            _ => {}
        }
    }
    found.truncate(ERRORS_SHOWN);
    format!("esbuild failed: {}", if found.is_empty() { report.trim().into() } else { found.join("; ") })
}

/// The kinds of module syntax in a script.
#[derive(Debug, Default, PartialEq)]
struct Syntax {
    /// `import … from` or `export … from`.
    imports: bool,
    /// `require("…")` or `import("…")`.
    requires: bool,
    exports: bool,
}

impl Syntax {
    fn of(script: &str) -> Syntax {
        let (tokens, mut syntax) = (tokens(script), Syntax::default());
        let mut is_type = false;
        for at in (0..tokens.len()).filter(|at| *at == 0 || tokens[at - 1] != ".") {
            match tokens[at..] {
                ["require" | "import", "(", "\"", ")", ..] => syntax.requires = true,
                ["import", "\"", ..] => syntax.imports = true,
                ["from", "\"", ..] => syntax.imports |= !is_type,
                [keyword @ ("import" | "export"), next, ..] if ![":", "(", "."].contains(&next) => {
                    is_type = next == "type";
                    syntax.exports |= keyword == "export";
                }
                _ => {}
            }
        }
        syntax
    }
}

/// Splits a script into words and punctuation. Comments are left out, and a string, a template or a regular expression
/// becomes its opening character, so that their text is never taken for code.
fn tokens(script: &str) -> Vec<&str> {
    let is_word = |letter: char| letter.is_alphanumeric() || "_$".contains(letter);
    let (mut tokens, mut rest): (Vec<&str>, _) = (vec![], script.trim_start());
    // There is one entry for each open brace. It is true if the brace starts a `${…}` in a template literal.
    let mut braces = vec![];
    while let Some(first) = rest.chars().next() {
        let until = |end: &str| rest[2..].find(end).map_or(rest.len(), |at| 2 + at + end.len());
        let follows_value = tokens.last().is_some_and(|last| {
            *last != "return" && last.ends_with(|letter| is_word(letter) || ")]\"'`".contains(letter))
        });
        let (token, length) = match first {
            '/' if rest.starts_with("//") => ("", until("\n")),
            '/' if rest.starts_with("/*") => ("", until("*/")),
            '/' if !follows_value => ("/", literal_length(rest, &["/", "\n"])),
            '"' | '\'' => {
                let length = literal_length(rest, &[&rest[..1], "\n"]);
                let text = rest[..length].trim_matches(first);
                // The other names without the prefix may be installed packages.
                let is_built_in =
                    text == "crypto" || text.strip_prefix("node:").is_some_and(|name| IMPORTABLE.contains(&name));
                (if is_built_in { BUILT_IN } else { "\"" }, length)
            }
            '`' | '}' if first == '`' || braces.pop() == Some(true) => {
                let length = literal_length(rest, &["`", "${"]);
                braces.extend(rest[..length].ends_with("${").then_some(true));
                ("`", length)
            }
            _ => {
                braces.extend((first == '{').then_some(false));
                let length = rest.find(|letter| !is_word(letter)).unwrap_or(rest.len()).max(first.len_utf8());
                (&rest[..length], length)
            }
        };
        tokens.extend(Some(token).filter(|token| !token.is_empty()));
        rest = rest[length..].trim_start();
    }
    tokens
}

/// Returns the length of the literal at the start of `text`, up to and with the first of `ends` that is not escaped.
fn literal_length(text: &str, ends: &[&str]) -> usize {
    let mut letters = text.char_indices().skip(1);
    while let Some((at, letter)) = letters.next() {
        if let Some(end) = ends.iter().find(|end| text[at..].starts_with(**end)) {
            return at + end.len();
        }
        if letter == '\\' {
            letters.next();
        }
    }
    text.len()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn imports_and_exports_are_detected_in_code_but_not_in_comments_or_strings() {
        for (script, imports, requires, exports) in [
            ("import { Hono } from 'hono'\nexport default new Hono()", true, false, true),
            ("import{a}from\"./a.js\";", true, false, false),
            ("import './polyfill.js'", true, false, false),
            ("export * from \"./é.js\"", true, false, true),
            ("import type { A } from './a'\nexport const a = 1", false, false, true),
            ("const z = require('zod'); exports.a = 1", false, true, false),
            ("export default async () => await import('./a.js')", false, true, true),
            ("// import a from 'a'\n/* require('b') */ exports.a = \"import 'c'\"", false, false, false),
            ("exports.a = `<script>${{ a: `x` }.a}\nimport a from 'a'</script>`", false, false, false),
            ("const quote = /[`']/; import a from 'a'", true, false, false),
            ("exports.a = { export: Array.from('a'), b: a.require('b'), c: 1 / 2 }", false, false, false),
            ("import { hash } from 'node:crypto'\nexport default hash", false, false, true),
            ("import fs from 'node:fs'; require('buffer')", true, true, false),
            ("`${", false, false, false),
        ] {
            assert_eq!(Syntax::of(script), Syntax { imports, requires, exports }, "{script}");
        }
    }

    #[test]
    fn an_esbuild_report_is_shortened_to_its_errors_and_their_locations() {
        let report = "✘ [ERROR] Could not resolve \"fs\"\n\n    a.js:1:15:\n      1 │ import fs from \"fs\"\n\n  \
            The package \"fs\" wasn't found on the file system but is built into node. Are you trying\n\n1 error\n";
        let expected = "esbuild failed: Could not resolve \"fs\" at a.js:1:15 (functions lack this module of Node)";
        assert_eq!(errors(report), expected);
    }
}
