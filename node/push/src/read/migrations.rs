//! Lists the files in `migrations`, and finds out which kind of migration a file is.

use crate::engine::{Exports, LocalEngine};
use crate::error::{Error, Result, invalid};
use crate::model::kind::normal;
use crate::model::migration::{self, Converter, MigrationCode, MigrationFile, number};
use crate::model::notes::digest;
use crate::model::project::Script;
use crate::model::spec::Code;
use guest::engine::Language;
use std::path::Path;

pub fn list(project: &Path) -> Result<Vec<MigrationFile>> {
    let folder = project.join(migration::FOLDER);
    let listed = match std::fs::read_dir(&folder).and_then(Iterator::collect::<std::io::Result<Vec<_>>>) {
        Err(why) if why.kind() == std::io::ErrorKind::NotFound => vec![],
        listed => listed.map_err(|why| Error::Usage(format!("{}: {why}", folder.display())))?,
    };
    let stem = |path: &Path| path.file_stem().unwrap_or_default().to_string_lossy().into_owned();
    let mut files: Vec<_> = listed.iter().map(|file| file.path()).filter(|path| path.is_file()).collect();
    // Ignore files such as a README or an editor's backup. Keep scripts in unsupported languages, so that they are
    // reported as mistakes.
    files.retain(|path| {
        let is_script = migration::has_known_extension(path);
        let is_other_language =
            ["sql", "py", "sh", "cjs"].iter().any(|known| path.extension().is_some_and(|is| is == *known));
        (is_script || is_other_language) && !stem(path).starts_with('.')
    });
    if !files.is_empty() {
        actors::unbuilt::check("function").map_err(|error| Error::Run(format!("migrations: {}", error.detail)))?;
    }
    files.sort_by_key(|path| (number(&stem(path)), path.clone()));
    Ok(files.into_iter().map(|path| MigrationFile { name: stem(&path), digest: digest_of(&path), path }).collect())
}

fn digest_of(file: &Path) -> Result<String, String> {
    charset::read(file).map(|text| digest(text.replace("\r\n", "\n"))).map_err(|why| why.to_string())
}

pub fn load(script: Script, engine: &LocalEngine) -> Result<MigrationCode> {
    let Some(source) = script.source else { return invalid("a migration may be at most 2 MiB") };
    if source.contains("convert") {
        let language = if script.runtime == "ts" { Language::TypeScript } else { Language::JavaScript };
        let converter = Converter {
            table: String::new(),
            fills: vec![],
            source: with_handler(&source, include_str!("convert.js.txt")),
            language,
        };
        match engine.exports(&converter) {
            Ok(exports) if exports.table.is_given() => return conversion(converter, &exports),
            // A script does not depend on this machine's engine, and may make calls at its top level.
            Err(why) if !source.contains("migrate") => return Err(why),
            _ => {}
        }
    }
    let source = with_handler(&source, include_str!("migrate.js.txt")) + include_str!("versions.js.txt");
    Ok(MigrationCode::Script(Box::new(private_function(script.runtime, source))))
}

/// Returns the function that runs a seed script.
pub fn load_seed(script: Script) -> Result<Code> {
    let Some(source) = script.source else { return invalid("a seed script may be at most 2 MiB") };
    Ok(private_function(script.runtime, with_handler(&source, include_str!("seed.js.txt"))))
}

fn private_function(runtime: String, source: String) -> Code {
    Code {
        runtime: runtime.into(),
        source: source.into(),
        entrypoint: migration::ENTRYPOINT.to_string().into(),
        // Without scopes, it gets those of the token that pushes.
        scopes: vec![].into(),
        private: true.into(),
        ..Code::default()
    }
}

fn conversion(converter: Converter, exports: &Exports) -> Result<MigrationCode> {
    if !exports.table.contains('/') {
        return invalid("`convert` needs a table of a database, as in `export const table = \"shop/items\"`");
    }
    let is_field = |name: &String| !name.is_empty() && name != "id" && !name.contains('.');
    if !exports.fills.typed().is_some_and(|fills| fills.iter().all(is_field)) {
        return invalid("`fills` must be a list of top-level fields other than id");
    }
    Ok(MigrationCode::Conversion(Converter {
        table: normal(&exports.table),
        fills: exports.fills.cloned(),
        ..converter
    }))
}

/// Appends a handler to a migration. In the handler, a name such as `$migrate` stands for that export.
fn with_handler(source: &str, handler: &str) -> String {
    // A bundler may rename a function, and export it as in `migrate2 as migrate`.
    let is_letter = |letter: char| letter.is_alphanumeric() || "_$".contains(letter);
    let exports = source.rsplit_once("export {").and_then(|(_, rest)| rest.split('}').next()).unwrap_or_default();
    let mut handler = handler.to_string();
    for name in ["migrate", "convert", "table", "fills", "seed"] {
        let renamed = exports.split(',').find_map(|export| export.trim().strip_suffix(&format!(" as {name}")));
        handler = handler.replace(&format!("${name}"), renamed.filter(|it| it.chars().all(is_letter)).unwrap_or(name));
    }
    format!("{source}\n;\n{handler}")
}
