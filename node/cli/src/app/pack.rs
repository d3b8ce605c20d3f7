//! Packs a folder or a file into the archive that `app.Upload` takes.

use super::module;
use flate2::Compression;
use flate2::write::GzEncoder;
use guest::site::{BYTES_MAX, FILES_MAX};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::{fs, io};

/// The only folder below Cargo's `target` whose files are packed.
const CARGO_OUTPUT: &str = "target/wasm32-wasip2/release";

/// The files to pack, by their paths in the archive.
#[derive(Default)]
struct Selection {
    files: BTreeMap<PathBuf, PathBuf>,
    bytes: u64,
}

pub fn archive(source: &Path) -> Result<Vec<u8>, String> {
    let at_source = |why: io::Error| format!("{}: {why}", source.display());
    let mut selection = Selection::default();
    if fs::metadata(source).map_err(at_source)?.is_dir() {
        selection.add_folder(source, Path::new(""))?;
    } else {
        let name = match source.extension().unwrap_or_default().to_string_lossy().to_lowercase().as_str() {
            "html" | "htm" => "index.html",
            "js" | "mjs" | "cjs" | "jsx" | "tsx" => "app.js",
            "ts" | "mts" | "cts" => "app.ts",
            "wasm" => "app.wasm",
            "tar" | "gz" | "tgz" => {
                return selection.add(source, Path::new("")).and_then(|()| fs::read(source).map_err(at_source));
            }
            _ => {
                return Err(format!(
                    "{}: expected a folder, .tar, .tar.gz, .html, .js, .ts or .wasm",
                    source.display()
                ));
            }
        };
        selection.add(source, Path::new(name))?;
    }
    if selection.files.is_empty() {
        return Err(format!("{}: the folder has no files to deploy", source.display()));
    }
    let mut contents = BTreeMap::new();
    for (name, file) in &selection.files {
        contents.insert(name.clone(), fs::read(file).map_err(|why| format!("{}: {why}", file.display()))?);
    }
    module::bundle(&mut contents, &selection.files)?;
    let mut builder = tar::Builder::new(GzEncoder::new(vec![], Compression::fast()));
    for (name, content) in contents {
        let mut header = tar::Header::new_gnu();
        header.set_size(content.len() as u64);
        // The node strips a top-level directory that holds all files. Add such a directory here, so that the node never
        // strips one of the user's directories.
        builder.append_data(&mut header, Path::new("app").join(name), &*content).map_err(at_source)?;
    }
    builder.into_inner().and_then(GzEncoder::finish).map_err(at_source)
}

impl Selection {
    fn add_folder(&mut self, folder: &Path, inside: &Path) -> Result<(), String> {
        let entries = fs::read_dir(folder).and_then(Iterator::collect::<io::Result<Vec<_>>>);
        for entry in entries.map_err(|why| format!("{}: {why}", folder.display()))? {
            let (path, name) = (entry.path(), entry.file_name().to_string_lossy().into_owned());
            let is_hidden = name.starts_with('.') && name != ".well-known";
            let is_build_file = inside == Path::new(CARGO_OUTPUT) && !name.ends_with(".wasm");
            if is_hidden || is_build_file || name == "node_modules" {
                continue;
            }
            if name == "target" && folder.join("Cargo.toml").exists() {
                if inside.as_os_str().is_empty() && folder.join(CARGO_OUTPUT).is_dir() {
                    self.add_folder(&folder.join(CARGO_OUTPUT), Path::new(CARGO_OUTPUT))?;
                }
                continue;
            }
            match entry.file_type() {
                Ok(kind) if kind.is_dir() => self.add_folder(&path, &inside.join(entry.file_name()))?,
                Ok(kind) if kind.is_file() => self.add(&path, &inside.join(entry.file_name()))?,
                _ => return Err(format!("{}: links and special files cannot be deployed", path.display())),
            }
        }
        Ok(())
    }

    fn add(&mut self, file: &Path, name: &Path) -> Result<(), String> {
        self.bytes += fs::metadata(file).map_err(|why| format!("{}: {why}", file.display()))?.len();
        self.files.insert(name.into(), file.into());
        if self.files.len() > FILES_MAX || self.bytes > BYTES_MAX {
            return Err(format!(
                "{}: an app may have at most {FILES_MAX} files and {} MiB",
                file.display(),
                BYTES_MAX >> 20
            ));
        }
        Ok(())
    }
}
