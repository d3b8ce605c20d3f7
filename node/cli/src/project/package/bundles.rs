//! The bundles of a package's scripts.
//!
//! A bundler reads whatever a script imports, so an installer never runs one on a package. The author runs
//! `commons bundle`, which also records the digests of the files that went into each bundle.

use super::{Package, tree};
use crate::failure::Failure;
use crate::project::Result;
use crate::project::kinds::Files;
use crate::{bundle, output};
use clap::Args;
use serde_json::json;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

const FOLDER: &str = "bundles";
const INDEX: &str = "bundles/digests.json";
/// These files stand for the libraries in `node_modules`.
const LIBRARY_LISTS: [&str; 5] = ["package.json", "package-lock.json", "pnpm-lock.yaml", "yarn.lock", "bun.lock"];

/// For each bundled script, the digests of its inputs and of its bundle.
type Index = BTreeMap<PathBuf, BTreeMap<PathBuf, String>>;

#[derive(Args)]
pub struct Bundle {
    /// The package's folder
    #[arg(value_name = "DIR", default_value = ".")]
    folder: PathBuf,
}

fn path_of(script: &Path) -> PathBuf {
    format!("{FOLDER}/{}.js", script.display()).into()
}

fn index(files: &Files) -> Index {
    let text = files.get(Path::new(INDEX)).map(|text| wire::text_file::to_utf8(text));
    serde_json::from_slice(&text.unwrap_or_default()).unwrap_or_default()
}

fn is_script(path: &Path) -> bool {
    !["wasm", "wat"].iter().any(|known| path.extension().is_some_and(|is| is.eq_ignore_ascii_case(known)))
}

fn own(files: &Files, script: &str) -> Result<PathBuf, String> {
    let path = tree::inside(script).ok_or_else(|| format!("{script} is outside the package's folder"))?;
    files.contains_key(&path).then_some(path).ok_or_else(|| format!("{script} is not among the package's files"))
}

/// Returns the file to deploy for a script, which is the script itself or its bundle.
pub fn deployable(files: &Files, script: &str) -> Result<PathBuf, String> {
    let (path, advice) = (own(files, script)?, "The package's author must run `commons bundle`");
    let Some(mut digests) = index(files).remove(&path) else {
        if is_script(&path) && bundle::has_imports(&path, &files[&path]) {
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

pub fn run(asked: &Bundle) -> Result<()> {
    let package = Package::declared(&asked.folder)?;
    let folder = &package.file.folder;
    let (files, mut written, mut new) = (tree::read(folder)?, Files::new(), Index::new());
    for script in package.scripts(&files) {
        let path = own(&files, &script).map_err(Failure::Usage)?;
        if !is_script(&path) {
            continue;
        }
        match bundle::bundle(&folder.join(&path), &files[&path]).map_err(Failure::Usage)? {
            Some(code) => {
                let mut digests = inputs(folder, &files, &path)?;
                digests.insert(path_of(&path), tree::fingerprint(&code));
                written.insert(path_of(&path), code);
                new.insert(path, digests);
            }
            None if bundle::has_imports(&path, &files[&path]) => {
                return Err(Failure::Usage(format!("{script} could not be bundled, so nothing was written")));
            }
            None => {}
        }
    }
    if new.is_empty() {
        output::remark("no script imports more than types, so the package needs no bundles");
    } else {
        written.insert(INDEX.into(), format!("{:#}\n", json!(new)).into());
    }
    tree::write(folder, &written)?;
    written.keys().for_each(|path| output::line(&output::one_line(&format!("wrote {}", folder.join(path).display()))));
    let old = index(&files).into_keys().map(|script| path_of(&script)).chain([INDEX.into()]);
    for unused in old.filter(|path| files.contains_key(path) && !written.contains_key(path)) {
        std::fs::remove_file(folder.join(&unused))
            .map_err(|why| Failure::Run(format!("{}: {why}", unused.display())))?;
    }
    Ok(())
}

/// Returns the digests of the files that a script's bundle is made from.
fn inputs(folder: &Path, files: &Files, script: &Path) -> Result<BTreeMap<PathBuf, String>> {
    let failed = |why: std::io::Error| Failure::Usage(format!("{}: {why}", script.display()));
    let (root, mut paths) = (Path::new(".").join(folder).canonicalize().map_err(failed)?, vec![]);
    for input in bundle::inputs(&folder.join(script)).map_err(failed)? {
        match input.strip_prefix(&root) {
            Ok(path) if files.contains_key(path) => paths.push(path.to_path_buf()),
            _ if input.iter().any(|name| name == "node_modules") => paths.extend(LIBRARY_LISTS.map(PathBuf::from)),
            _ => {
                let why = "which is neither among the package's files nor in node_modules";
                return Err(Failure::Usage(format!("{} imports {}, {why}", script.display(), input.display())));
            }
        }
    }
    Ok(paths
        .into_iter()
        .filter_map(|path| files.get(&path).map(|content| (path, tree::fingerprint(content))))
        .collect())
}
