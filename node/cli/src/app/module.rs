//! Replaces an app's module with its bundle.

use guest::site::MODULES;
use node_command::output;
use std::collections::BTreeMap;
use std::path::{Component, Path, PathBuf};

const MANIFEST: &str = "app.toml";
const SHARING: &str = "To share it with the pages, move the module out of the static folder";
const SCRIPTS: [&str; 8] = ["js", "mjs", "cjs", "jsx", "ts", "mts", "cts", "tsx"];

/// Bundles the module among `contents`, if it has imports. `sources` says where each file is on the disk. Mistakes in
/// the manifest are left for the node to report.
pub fn bundle(contents: &mut BTreeMap<PathBuf, Vec<u8>>, sources: &BTreeMap<PathBuf, PathBuf>) -> Result<(), String> {
    let text = contents.get(Path::new(MANIFEST)).cloned().unwrap_or_default();
    let Ok(manifest) = charset::decode(&text, None).parse::<toml::Table>() else { return Ok(()) };
    if let Some(file) = script_outside(&manifest, sources) {
        let source = std::fs::read(&file).map_err(|why| format!("module: {}: {why}", file.display()))?;
        let (name, code) = match crate::bundle::bundle(&file, &source)? {
            Some(bundle) => (file.with_extension("js"), bundle),
            None => (file, source),
        };
        let mut name = name.file_name().unwrap_or_default().to_string_lossy().into_owned();
        while contents.contains_key(Path::new(&name)) {
            name.insert(0, '_');
        }
        set_module(contents, manifest, name, code);
        return Ok(());
    }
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
    set_module(contents, manifest, name, bundle);
    Ok(())
}

fn set_module(contents: &mut BTreeMap<PathBuf, Vec<u8>>, mut manifest: toml::Table, name: String, code: Vec<u8>) {
    contents.insert(PathBuf::from(&name), code);
    manifest.insert("module".into(), name.into());
    contents.insert(MANIFEST.into(), manifest.to_string().into_bytes());
}

/// Returns the module's file if it is a script outside the app's folder, such as one beside a build's output.
fn script_outside(manifest: &toml::Table, sources: &BTreeMap<PathBuf, PathBuf>) -> Option<PathBuf> {
    let path = relative(manifest.get("module")?.as_str()?);
    let folder = sources.get(Path::new(MANIFEST))?.parent()?;
    (path.starts_with("..") && is_script(&path)).then(|| folder.join(path))
}

fn is_script(path: &Path) -> bool {
    SCRIPTS.contains(&path.extension().unwrap_or_default().to_string_lossy().to_lowercase().as_str())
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
    (is_script(&path) && sources.contains_key(&path)).then_some(path)
}

fn relative(name: &str) -> PathBuf {
    Path::new(name).components().filter(|part| !matches!(part, Component::CurDir | Component::RootDir)).collect()
}
