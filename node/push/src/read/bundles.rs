//! The bundles of a package's scripts.
//!
//! A bundler reads whatever a script imports, so an installer never runs one on a package. The author runs
//! `commons bundle`, which also records the digests of the files that went into each bundle.

use super::tree;
use crate::error::Result;
use crate::model::archive::Files;
use crate::tools::Tools;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

const FOLDER: &str = "bundles";
pub const INDEX: &str = "bundles/digests.json";

/// For each bundled script, the digests of its inputs and of its bundle.
pub type Digests = BTreeMap<PathBuf, BTreeMap<PathBuf, String>>;

pub fn path_of(script: &Path) -> PathBuf {
    format!("{FOLDER}/{}.js", script.display()).into()
}

pub fn index(files: &Files) -> Digests {
    let text = files.get(Path::new(INDEX)).map(|text| charset::decode(text, None));
    serde_json::from_str(&text.unwrap_or_default()).unwrap_or_default()
}

pub fn is_script(path: &Path) -> bool {
    !["wasm", "wat"].iter().any(|known| path.extension().is_some_and(|is| is.eq_ignore_ascii_case(known)))
}

pub fn own(files: &Files, script: &str) -> Result<PathBuf, String> {
    let path = tree::inside(script).ok_or_else(|| format!("{script} is outside the package's folder"))?;
    files.contains_key(&path).then_some(path).ok_or_else(|| format!("{script} is not among the package's files"))
}

/// Returns the file to deploy for a script, which is the script itself or its bundle.
pub(crate) fn deployable(tools: &Tools, files: &Files, script: &str) -> Result<PathBuf, String> {
    let (path, advice) = (own(files, script)?, "The package's author must run `commons bundle`");
    let Some(mut digests) = index(files).remove(&path) else {
        if is_script(&path) && tools.chain.has_imports(&path, &files[&path]) {
            return Err(format!("{script} imports more than types, but has no bundle. {advice}"));
        }
        return Ok(path);
    };
    for needed in [path_of(&path), path.clone()] {
        digests.entry(needed).or_default();
    }
    match digests.iter().find(|(input, digest)| files.get(*input).is_none_or(|it| tree::fingerprint(it) != **digest)) {
        Some((input, _)) => Err(format!(
            "the bundle of {script} is stale, because {} has changed or is missing. {advice}",
            input.display()
        )),
        None => Ok(path_of(&path)),
    }
}
