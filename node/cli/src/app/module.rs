//! Replaces an app's module with its bundle.

use crate::output;
use service_support_guest::site::MODULES;
use std::collections::BTreeMap;
use std::path::{Component, Path, PathBuf};

const MANIFEST: &str = "app.toml";
const SHARING: &str = "To share it with the pages, move the module out of the static folder";
const SCRIPTS: [&str; 8] = ["js", "mjs", "cjs", "jsx", "ts", "mts", "cts", "tsx"];

/// Bundles the module among `contents`, if it has imports. `sources` says where each file is on the disk. Mistakes in
/// the manifest are left for the node to report.
pub fn bundle(contents: &mut BTreeMap<PathBuf, Vec<u8>>, sources: &BTreeMap<PathBuf, PathBuf>) -> Result<(), String> {
    let text = contents.get(Path::new(MANIFEST)).cloned().unwrap_or_default();
    let Ok(mut manifest) = toml::from_slice::<toml::Table>(&wire::text_file::to_utf8(&text)) else { return Ok(()) };
    let Some(module) = find_script(&manifest, sources) else { return Ok(()) };
    let Some(bundle) = crate::bundle::bundle(&sources[&module], &contents[&module])? else { return Ok(()) };
    // The source must not stay, because it would be served if it is in the static folder.
    contents.remove(&module);
    // A module outside the static folder imports from it only what it shares with the pages.
    let site = manifest.get("static").and_then(toml::Value::as_str).map(relative);
    if let Some(site) = site.filter(|site| module.starts_with(site)) {
        let file = &sources[&module];
        let inputs = crate::bundle::inputs(file).map_err(|why| format!("{}: {why}", file.display()))?;
        for (name, source) in sources.iter().filter(|(name, _)| name.starts_with(&site)) {
            if source.canonicalize().is_ok_and(|source| inputs.contains(&source)) && contents.remove(name).is_some() {
                output::remark(&format!("{} is not served, because the module imports it. {SHARING}", name.display()));
            }
        }
    }
    let mut name = module.with_extension("js").to_string_lossy().into_owned();
    while contents.contains_key(Path::new(&name)) {
        name += ".js";
    }
    contents.insert(PathBuf::from(&name), bundle);
    manifest.insert("module".into(), name.into());
    contents.insert(MANIFEST.into(), manifest.to_string().into_bytes());
    Ok(())
}

/// Returns the module that a node would choose, if it is a script.
fn find_script(manifest: &toml::Table, sources: &BTreeMap<PathBuf, PathBuf>) -> Option<PathBuf> {
    let has = |name: &str| sources.contains_key(Path::new(name));
    let name = match manifest.get("module") {
        Some(name) => name.as_str()?,
        None if manifest.contains_key("static") || has("index.html") => return None,
        None => MODULES.into_iter().find(|name| has(name))?,
    };
    let path = relative(name);
    let is_script = SCRIPTS.contains(&path.extension()?.to_string_lossy().to_lowercase().as_str());
    (is_script && sources.contains_key(&path)).then_some(path)
}

fn relative(name: &str) -> PathBuf {
    Path::new(name).components().filter(|part| !matches!(part, Component::CurDir | Component::RootDir)).collect()
}
