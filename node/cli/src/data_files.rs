//! Opens the paths that `commons data add` is given: files, directories, and zip, tar and gzip archives.

use flate2::read::MultiGzDecoder;
use indicatif::ProgressBar;
use node_command::linked;
use service_support_data::{Files, Visit, has_extension};
use std::fs::{self, File};
use std::io::{BufReader, Read};
use std::path::{Path, PathBuf};

/// The files under the given paths, with a progress bar that shows how much of them the current pass has read.
pub struct DataFiles {
    /// Each file with the name that importers see, which is relative to the parent of the given path.
    files: Vec<(PathBuf, String)>,
    bar: ProgressBar,
}

impl DataFiles {
    pub fn new(paths: &[PathBuf], bar: ProgressBar) -> Result<DataFiles, String> {
        let mut files = vec![];
        let bytes = paths.iter().map(|path| list(path, file_name(path), &mut files)).sum::<Result<u64, String>>()?;
        bar.set_length(bytes);
        Ok(DataFiles { files, bar })
    }
}

pub fn file_name(path: &Path) -> String {
    path.file_name().unwrap_or(path.as_os_str()).to_string_lossy().into_owned()
}

/// Returns whether a path is metadata of an editor, of Git or of macOS.
fn is_hidden(path: &str) -> bool {
    path.split('/').any(|part| part == "__MACOSX" || part.starts_with('.') && !matches!(part, "." | ".."))
}

/// Adds the files under `path`, and returns their size.
fn list(path: &Path, name: String, files: &mut Vec<(PathBuf, String)>) -> Result<u64, String> {
    let failed = |why: std::io::Error| format!("{}: {why}", path.display());
    let metadata = fs::metadata(path).map_err(failed)?;
    if !metadata.is_dir() {
        files.push((path.into(), name));
        return Ok(metadata.len());
    }
    let entries = fs::read_dir(path).and_then(|entries| entries.map(|entry| Ok(entry?.path())).collect());
    let mut entries: Vec<PathBuf> = entries.map_err(failed)?;
    entries.retain(|entry| !is_hidden(&file_name(entry)));
    entries.sort();
    entries.iter().map(|entry| list(entry, format!("{name}/{}", file_name(entry)), files)).sum()
}

impl Files for DataFiles {
    fn each(&mut self, is_wanted: &dyn Fn(&str) -> bool, visit: Visit) -> Result<(), String> {
        let mut position = 0;
        for (path, name) in &self.files {
            let file = File::open(path).map_err(|why| format!("{}: {why}", path.display()))?;
            self.bar.set_position(position);
            position += file.metadata().map_or(0, |metadata| metadata.len());
            let mut file = BufReader::new(self.bar.wrap_read(file));
            let result = if has_extension(name, &["zip"]) {
                let unzip = linked::unzip().ok_or("unpacking it needs the whole binary, which is still being built")?;
                unzip(&mut file, &|name| is_wanted(name) && !is_hidden(name), visit)
            } else {
                stream(name, &mut file, is_wanted, visit)
            };
            result.map_err(|why| format!("{name}: {why}"))?;
        }
        Ok(())
    }
}

/// Visits a plain file, or the contents of a gzip or tar file.
fn stream(name: &str, file: &mut dyn Read, is_wanted: &dyn Fn(&str) -> bool, visit: Visit) -> Result<(), String> {
    let stem = name.rsplit_once('.').map_or(name, |(stem, _)| stem);
    if has_extension(name, &["gz", "tgz"]) {
        let inner = if has_extension(name, &["tgz"]) { format!("{stem}.tar") } else { stem.into() };
        let mut decoder = MultiGzDecoder::new(file);
        stream(&inner, &mut decoder, is_wanted, visit)?;
        // The tar archive ends before the gzip checksum, which must still be read to detect an incomplete download.
        if has_extension(&inner, &["tar"]) {
            std::io::copy(&mut decoder, &mut std::io::sink()).map_err(|why| why.to_string())?;
        }
    } else if has_extension(name, &["tar"]) {
        for member in tar::Archive::new(file).entries().map_err(|why| why.to_string())? {
            let mut member = member.map_err(|why| why.to_string())?;
            let name = String::from_utf8_lossy(&member.path_bytes()).into_owned();
            if member.header().entry_type().is_file() && is_wanted(&name) && !is_hidden(&name) {
                visit(&name, &mut member).map_err(|why| format!("{name}: {why}"))?;
            }
        }
    } else if is_wanted(name) {
        visit(name, file)?;
    }
    Ok(())
}
