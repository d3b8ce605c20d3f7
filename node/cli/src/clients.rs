//! `commons client` writes a client library, so that nobody needs the repository to get one.
//!
//! The binary holds the clients' sources and generators. Those of Python and JavaScript are written in that language,
//! so they need Python or Node.js. The client covers the services of this binary, including your own.

use crate::go_client;
use clap::{Args, ValueEnum};
use node_command::failure::Failure;
use node_command::{linked, output};
use std::path::{Path, PathBuf};
use std::process::Command;

macro_rules! embedded {
    ($($path:literal),* $(,)?) => { &[$(($path, include_str!(concat!("../../../", $path)))),*] };
}

/// The clients' source files, by their paths in the repository. A test checks that none is missing.
const SOURCES: &[(&str, &str)] = embedded![
    "LICENSE",
    "client/account.openapi.json",
    "client/python/README.md",
    "client/python/generate.py",
    "client/python/runtime/__init__.py",
    "client/python/runtime/actor.py",
    "client/python/runtime/client.py",
    "client/python/runtime/codec.py",
    "client/python/runtime/errors.py",
    "client/python/runtime/installation.py",
    "client/python/runtime/resume.py",
    "client/python/runtime/server.py",
    "client/python/runtime/stream.py",
    "client/python/runtime/transaction.py",
    "client/python/runtime/transport.py",
    "client/python/runtime/worker.py",
    "client/python/runtime/workflow.py",
    "client/typescript/README.md",
    "client/typescript/actor.js",
    "client/typescript/auth.js",
    "client/typescript/borrowed.js",
    "client/typescript/bytes.js",
    "client/typescript/client.js",
    "client/typescript/files.js",
    "client/typescript/generate.js",
    "client/typescript/ids.js",
    "client/typescript/installations.d.ts",
    "client/typescript/json.js",
    "client/typescript/live.js",
    "client/typescript/offline-delivery.js",
    "client/typescript/offline-merge.js",
    "client/typescript/offline-queue.js",
    "client/typescript/offline-rows.js",
    "client/typescript/offline-storage.js",
    "client/typescript/package.json",
    "client/typescript/positions.js",
    "client/typescript/react.d.ts",
    "client/typescript/react.js",
    "client/typescript/refine.js",
    "client/typescript/requests.js",
    "client/typescript/serve.js",
    "client/typescript/server.d.ts",
    "client/typescript/serving.d.ts",
    "client/typescript/sessions.js",
    "client/typescript/socket.js",
    "client/typescript/ssr.d.ts",
    "client/typescript/ssr.js",
    "client/typescript/streams.js",
    "client/typescript/tables.d.ts",
    "client/typescript/tanstack.d.ts",
    "client/typescript/tanstack.js",
    "client/typescript/test.d.ts",
    "client/typescript/transaction.js",
    "client/typescript/transport.d.ts",
    "client/typescript/transport.js",
    "client/typescript/types.d.ts",
    "client/typescript/uploads.js",
    "client/typescript/vite.d.ts",
    "client/typescript/vite.js",
    "client/typescript/watcher.js",
    "client/typescript/worker.js",
    "client/typescript/workflow.js",
];

#[derive(Clone, Copy, ValueEnum)]
enum Language {
    /// A wheel for `pip install`; needs python3
    Python,
    /// An npm package with TypeScript types; needs node
    #[value(alias = "typescript")]
    Javascript,
    /// A Go module that uses only the standard library
    Go,
}

#[derive(Args)]
pub struct Write {
    /// The client's language
    language: Language,
    /// Where to write it [default: the current folder for the wheel, and commons-client for the others]
    #[arg(value_name = "DIR")]
    folder: Option<PathBuf>,
}

/// Prints the path of the wheel, the package or the module.
pub fn run(asked: &Write) -> Result<(), Failure> {
    write(asked).map(|path| output::line(&path))
}

/// Writes the npm package to `folder`, and returns its path.
pub(crate) fn write_package(folder: PathBuf) -> Result<String, Failure> {
    write(&Write { language: Language::Javascript, folder: Some(folder) })
}

fn write(asked: &Write) -> Result<String, Failure> {
    let default = if let Language::Python = asked.language { "." } else { "commons-client" };
    let folder = asked.folder.as_deref().unwrap_or(Path::new(default));
    match asked.language {
        Language::Python => {
            return generate("python3", "client/python/generate.py", |services| [folder.into(), services]);
        }
        Language::Javascript => {
            check_replaceable(folder)?;
            generate("node", "client/typescript/generate.js", |services| [services, folder.into()])?;
        }
        Language::Go => go_client::write(folder)?,
    }
    Ok(folder.display().to_string())
}

fn unpack(folder: &Path) -> std::io::Result<()> {
    let document = sdk::describe::openapi::openapi(linked::services(), node_server::VERSION).to_string();
    for (path, content) in SOURCES.iter().chain(&[("openapi.json", document.as_str())]) {
        let path = folder.join(path);
        std::fs::create_dir_all(path.parent().unwrap_or(folder))?;
        std::fs::write(path, content)?;
    }
    Ok(())
}

/// Runs a generator, and returns what it prints. `arguments` gets the path of the services' OpenAPI document.
fn generate(program: &str, script: &str, arguments: impl FnOnce(PathBuf) -> [PathBuf; 2]) -> Result<String, Failure> {
    let sources = tempfile::tempdir().and_then(|sources| unpack(sources.path()).map(|()| sources));
    let sources = sources.map_err(|why| Failure::Run(format!("cannot write to the temporary folder: {why}")))?;
    let [script, services, account] =
        [script, "openapi.json", "client/account.openapi.json"].map(|path| sources.path().join(path));
    let ran = Command::new(program).arg(script).args(arguments(services)).arg(account).output();
    let ran = ran.map_err(|why| Failure::Usage(format!("cannot run {program}, which this client needs: {why}")))?;
    if !ran.status.success() {
        return Err(Failure::Run(format!("{program} failed: {}", String::from_utf8_lossy(&ran.stderr).trim())));
    }
    Ok(String::from_utf8_lossy(&ran.stdout).trim().into())
}

/// Fails unless `folder` is empty or holds an earlier copy of the npm package. The package's `index.js`, `package.json`
/// and `README.md` must not overwrite those of another project.
fn check_replaceable(folder: &Path) -> Result<(), Failure> {
    let is_empty = std::fs::read_dir(folder).map_or(true, |mut files| files.next().is_none());
    let package = charset::read(folder.join("package.json")).unwrap_or_default();
    if is_empty || serde_json::from_str::<serde_json::Value>(&package).is_ok_and(|is| is["name"] == "commons-client") {
        return Ok(());
    }
    Err(Failure::Usage(format!("{} holds other files: choose an empty folder", folder.display())))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_file_of_the_clients_is_embedded() {
        let root = Path::new(&std::env::var("CARGO_MANIFEST_DIR").unwrap()).join("../..");
        for folder in ["client/python", "client/python/runtime", "client/typescript"] {
            for file in std::fs::read_dir(root.join(folder)).unwrap().map(Result::unwrap) {
                let path = format!("{folder}/{}", file.file_name().display());
                assert!(
                    file.path().is_dir() || SOURCES.iter().any(|(known, _)| *known == path),
                    "list {path} in SOURCES"
                );
            }
        }
    }

    #[test]
    fn the_npm_package_overwrites_an_earlier_copy_but_no_other_package() {
        let folder = tempfile::tempdir().unwrap();
        assert!(check_replaceable(folder.path()).is_ok());
        for (name, is_allowed) in [("mine", false), ("commons-client", true)] {
            std::fs::write(folder.path().join("package.json"), format!(r#"{{"name": "{name}"}}"#)).unwrap();
            assert_eq!(check_replaceable(folder.path()).is_ok(), is_allowed);
        }
    }
}
