//! `commons bundle` writes the [bundles](node_push::read::bundles) of a package's scripts.

use super::Result;
use super::adapters::TOOLS;
use crate::bundle;
use clap::Args;
use node_command::failure::Failure;
use node_command::output;
use node_push::model::archive::Files;
use node_push::model::package::Package;
use node_push::read::bundles::{Digests, INDEX, index, is_script, own, path_of};
use node_push::read::tree;
use serde_json::json;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// These files stand for the libraries in `node_modules`.
const LIBRARY_LISTS: [&str; 5] = ["package.json", "package-lock.json", "pnpm-lock.yaml", "yarn.lock", "bun.lock"];

#[derive(Args)]
pub struct Bundle {
    /// The package's folder
    #[arg(value_name = "DIR", default_value = ".")]
    folder: PathBuf,
}

pub fn run(asked: &Bundle) -> Result<()> {
    let package = Package::read(&TOOLS, &asked.folder)?;
    let folder = &package.file.folder;
    let (files, mut written, mut new) = (tree::read(folder)?, Files::new(), Digests::new());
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
