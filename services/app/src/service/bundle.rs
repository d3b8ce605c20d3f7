//! Chooses what to serve from an archive's files, and joins it into the content of a version.

use crate::api::*;
use sdk::prelude::*;
use service_support_common::media;
use service_support_guest::code::digest;
use service_support_source::archive::{self, Files};

const MANIFEST: &str = "app.toml";
const MODULES: [&str; 6] = ["app.wasm", "app.js", "app.mjs", "app.ts", "index.js", "index.ts"];
const MODULE_FOLDERS: [&str; 2] = ["dist/", "target/wasm32-wasip2/release/"];
const SITE_FOLDERS: [&str; 2] = ["dist", "public"];
const HEALTH_BYTES_MAX: usize = 256;
/// Content types that are chosen by file name alone. Browsers require exactly these types, and the files may be in any
/// encoding.
const TYPES: [(&str, &str); 11] = [
    ("css", "text/css"),
    ("htm", "text/html"),
    ("html", "text/html"),
    ("js", "text/javascript"),
    ("map", "application/json"),
    ("mjs", "text/javascript"),
    ("ttf", "font/ttf"),
    ("wasm", "application/wasm"),
    ("webmanifest", "application/manifest+json"),
    ("woff", "font/woff"),
    ("woff2", "font/woff2"),
];

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Manifest {
    module: Option<String>,
    #[serde(rename = "static")]
    site: Option<String>,
    spa: bool,
    health: Option<String>,
}

/// A version's content before it is stored.
#[derive(Default)]
pub struct Bundle {
    pub layout: Layout,
    pub content: Vec<u8>,
    pub files: Vec<File>,
    /// Notes for the build log that describe which files were chosen.
    pub notes: Vec<String>,
}

impl Bundle {
    pub fn of(mut files: Files) -> Result<Bundle> {
        let mut manifest: Manifest = archive::take_manifest(&mut files, MANIFEST)?.unwrap_or_default();
        if manifest.module.is_none() && manifest.site.is_none() {
            (manifest.module, manifest.site) = detect(&files)?;
        }
        let health = manifest.health.unwrap_or_else(|| "/".into());
        if !health.starts_with('/') || health.len() > HEALTH_BYTES_MAX || !health.bytes().all(|c| c.is_ascii_graphic())
        {
            return Err(invalid("health must be a path such as /healthz"));
        }
        let mut bundle = Bundle { layout: Layout::default().health(health).is_spa(manifest.spa), ..Bundle::default() };
        if let Some(module) = manifest.module {
            // Removing the module keeps it from being served as a file.
            let code = archive::relative(&module).and_then(|path| files.remove(&path));
            let code = code.ok_or_else(|| invalid(&format!("the module {module:.200} does not exist")))?;
            bundle.add_module(&module, code)?;
        }
        if let Some(folder) = manifest.site {
            let inside = archive::relative(&folder).ok_or_else(|| invalid("static must be a folder of the app"))?;
            bundle.add_files(&inside, archive::below(files, &inside))?;
        }
        Ok(bundle)
    }

    fn add_module(&mut self, path: &str, code: Vec<u8>) -> Result<()> {
        let runtime = match extension(path).as_str() {
            "js" | "mjs" | "cjs" => "js",
            "ts" | "mts" | "cts" => "ts",
            "wasm" | "wat" => "wasm",
            _ => return Err(invalid("the module must be a .js, .ts or .wasm file")),
        };
        let layout = &mut self.layout;
        (layout.runtime, layout.code_digest, layout.code_bytes) = (runtime.into(), digest(&code), code.len() as u64);
        self.notes.push(format!("running {path}, which has {} bytes", code.len()));
        self.content = code;
        Ok(())
    }

    fn add_files(&mut self, folder: &str, files: Files) -> Result<()> {
        let is_hidden = |path: &str| path.split('/').any(|name| name.starts_with('.') && name != ".well-known");
        for (path, content) in files.into_iter().filter(|(path, _)| !is_hidden(path)) {
            let by_name = TYPES.iter().find(|(known, _)| *known == extension(&path)).map(|(_, kind)| *kind);
            let kind = by_name.unwrap_or_else(|| media::sniff(&content, &path, ""));
            let is_utf8_text = kind.starts_with("text/") && str::from_utf8(&content).is_ok();
            let media_type = if is_utf8_text { format!("{kind}; charset=utf-8") } else { kind.into() };
            let (at, bytes) = (self.content.len() as u64, content.len() as u64);
            self.files.push(File { path, at, bytes, media_type, digest: digest(&content)[..32].into() });
            self.content.extend(content);
        }
        if self.files.is_empty() {
            return Err(invalid(&format!("the static folder /{folder:.200} has no files")));
        }
        self.layout.has_files = true;
        self.notes.push(format!("serving the files in /{folder}: {}", self.files.len()));
        Ok(())
    }
}

/// Detects the module or the static folder of an app without a manifest. An HTML page takes precedence, because the
/// scripts and WebAssembly next to it are meant for browsers.
fn detect(files: &Files) -> Result<(Option<String>, Option<String>)> {
    let site = |folder: &str| Ok((None, Some(folder.into())));
    if files.contains_key("index.html") {
        return site("");
    }
    if let Some(module) = MODULES.iter().find(|path| files.contains_key(**path)) {
        return Ok((Some(module.to_string()), None));
    }
    if let Some(folder) = SITE_FOLDERS.iter().find(|folder| files.contains_key(&format!("{folder}/index.html"))) {
        return site(folder);
    }
    let is_in = |path: &str, folder: &str| path.strip_prefix(folder).is_some_and(|name| !name.contains('/'));
    let is_built = |path: &&String| path.ends_with(".wasm") && MODULE_FOLDERS.iter().any(|folder| is_in(path, folder));
    match files.keys().filter(is_built).collect::<Vec<_>>()[..] {
        [only] => Ok((Some(only.clone()), None)),
        _ => Err(BAD_ARCHIVE.because(
            "No module found: the app needs index.html, app.js, app.ts, app.wasm, or an app.toml that sets module or \
             static. Nodes run no compilers, so build other languages to a wasi:http component first",
        )),
    }
}

fn extension(path: &str) -> String {
    path.rsplit_once('.').map_or("", |(_, extension)| extension).to_ascii_lowercase()
}

fn invalid(why: &str) -> Error {
    BAD_ARCHIVE.because(format!("{MANIFEST}: {why}"))
}
