//! Declares the global client of deployed code. TypeScript refuses a second declaration, so a project keeps its own.

use node_command::output;
use node_push::model::file::File;
use std::fs;
use std::path::{Path, PathBuf};

/// The first line of the output of `commons types`.
pub const GENERATED: &str = "// Written by `commons types` from commons.toml. Do not edit.";
/// The name, the type and the description of each global.
const GLOBALS: [(&str, &str, &str); 2] = [
    (
        "commons",
        r#"import("commons-client").ServerClient"#,
        "The client of functions, apps, steps, migrations and tests. A page imports its own.",
    ),
    (
        "CommonsError",
        r#"abstract new () => import("commons-client").ServerError"#,
        "What a failed call of that client throws.",
    ),
];

/// Deployed code reads its settings from `process.env`. In this form, the declaration merges with that of `@types/node`.
const PROCESS: &str = "  namespace NodeJS {
    interface ProcessEnv extends globalThis.Record<string, string | undefined> {}
    interface Process { env: ProcessEnv }
  }
  var process: NodeJS.Process;
";

/// Returns the declarations of the globals that no file of the project declares.
pub fn declarations(project: &File) -> String {
    let (mut out, sources) = (String::new(), sources(&Path::new(".").join(&project.folder)));
    for (name, type_name, description) in GLOBALS {
        match sources.iter().find(|(_, text)| declares(text, name)) {
            Some((file, _)) => {
                output::remark(&format!("the global `{name}` is left out, because {} declares it", file.display()))
            }
            None => out += &format!("  /** {description} */\n  const {name}: {type_name};\n"),
        }
    }
    if !sources.iter().any(|(_, text)| declares(text, "process")) {
        out += PROCESS;
    }
    out
}

/// Returns the project's own TypeScript files with their text.
fn sources(folder: &Path) -> Vec<(PathBuf, String)> {
    let mut found = vec![];
    for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
        let (path, name) = (entry.path(), entry.file_name().to_string_lossy().into_owned());
        if name.starts_with('.') || ["node_modules", "target"].contains(&name.as_str()) {
            continue;
        }
        // An installed package is compiled on its own.
        if folder.ends_with("services") && path.join("commons.toml").exists() {
            continue;
        }
        if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
            found.extend(sources(&path));
        } else if [".ts", ".mts", ".cts", ".tsx"].iter().any(|end| name.ends_with(end)) {
            let text = charset::read(&path).ok().filter(|text| !text.contains(GENERATED));
            found.extend(text.map(|text| (path, text)));
        }
    }
    found
}

/// In a module, only a declaration after `declare global` is global.
fn declares(text: &str, name: &str) -> bool {
    let is_module = text.lines().any(|line| line.starts_with("import ") || line.starts_with("export "));
    let code = text.lines().filter(|line| !line.trim_start().starts_with(['/', '*']));
    let words = code.flat_map(|line| line.split(|letter: char| !letter.is_alphanumeric() && letter != '_'));
    let words: Vec<&str> = words.filter(|word| !word.is_empty()).collect();
    let mut is_global = false;
    words.windows(3).any(|three| {
        is_global |= three.starts_with(&["declare", "global"]);
        let is_declaration = ["const", "let", "var", "class", "namespace"].contains(&three[1]) && three[2] == name;
        is_declaration && (is_global || !is_module && three[0] == "declare")
    })
}
