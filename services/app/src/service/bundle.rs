//! Chooses which of an archive's files to serve, and concatenates them into the content of a version.

use super::manifest::{MANIFEST, Manifest, invalid};
use crate::api::*;
use flate2::Compression;
use flate2::write::GzEncoder;
use guest::code::digest;
use guest::site::{BYTES_MAX, MODULES};
use sdk::prelude::*;
use service_support_common::media;
use service_support_source::archive::{self, Files};
use std::io::Write;

const MODULE_FOLDERS: [&str; 2] = ["dist/", "target/wasm32-wasip2/release/"];
const SITE_FOLDERS: [&str; 2] = ["dist", "public"];
/// The folders into which the build of a JavaScript project writes a site.
const BUILD_FOLDERS: [&str; 3] = ["dist", "build", "out"];
/// A file is compressed if its media type contains one of these.
const COMPRESSED: [&str; 8] = ["text/", "json", "xml", "wasm", "ttf", "otf", "sfnt", "icon"];
/// A smaller file fits into one packet without compression.
const COMPRESSED_BYTES_MIN: usize = 1024;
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
    /// Builds the bundle from an archive's files.
    pub fn of(mut files: Files) -> Result<Bundle> {
        let mut manifest: Manifest = archive::take_manifest(&mut files, MANIFEST)?.unwrap_or_default();
        if manifest.module.is_none() && manifest.site.is_none() {
            (manifest.module, manifest.site) = detect(&files)?;
        }
        let mut bundle = Bundle { layout: manifest.layout()?, ..Bundle::default() };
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
        // The compressed copies may use only the space that the uncompressed files leave within a version's size limit.
        let plain_bytes = self.content.len() + files.values().map(Vec::len).sum::<usize>();
        let mut room = (BYTES_MAX as usize).saturating_sub(plain_bytes);
        let is_hidden = |path: &str| path.split('/').any(|name| name.starts_with('.') && name != ".well-known");
        for (path, content) in files.into_iter().filter(|(path, _)| !is_hidden(path)) {
            let kind = media::by_name(&path).unwrap_or_else(|| media::sniff(&content, &path, ""));
            let is_utf8_text = kind.starts_with("text/") && str::from_utf8(&content).is_ok();
            let media_type = if is_utf8_text { format!("{kind}; charset=utf-8") } else { kind.into() };
            let (at, bytes) = (self.content.len() as u64, content.len() as u64);
            let copy = compressed(&content, kind, room).unwrap_or_default();
            room -= copy.len();
            let (digest, gzip_bytes) = (digest(&content)[..32].into(), copy.len() as u64);
            self.files.push(File { path, at, bytes, media_type, digest, gzip_bytes });
            self.content.extend(content);
            self.content.extend(copy);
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
    let has_page = |folder: &&&str| files.contains_key(&format!("{folder}/index.html"));
    let is_project = files.get("package.json").is_some_and(|package| has_build_script(package));
    let built = BUILD_FOLDERS.iter().find(has_page).filter(|_| is_project);
    // The page in `public` of a Create React App is a template for its build.
    let is_template = |page: &Vec<u8>| String::from_utf8_lossy(page).contains("%PUBLIC_URL%");
    let has_module = MODULES.iter().any(|path| files.contains_key(*path));
    let has_template = is_project && !has_module && files.get("public/index.html").is_some_and(is_template);
    if files.contains_key("index.html") || has_template {
        return match built {
            Some(folder) => site(folder),
            None if is_project => Err(BAD_ARCHIVE.because(
                "this folder holds a project's sources, because its package.json has a build script, and there is no \
                 dist/index.html. Run the build (npm run build) and deploy again, or set static in app.toml to the \
                 folder that may be public",
            )),
            None => site(""),
        };
    }
    if let Some(module) = MODULES.iter().find(|path| files.contains_key(**path)) {
        return Ok((Some(module.to_string()), None));
    }
    if let Some(folder) = built.or_else(|| SITE_FOLDERS.iter().find(has_page)) {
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

fn has_build_script(package: &[u8]) -> bool {
    let text = charset::decode(package, None);
    // Malformed JSON is searched as text, so that a damaged package.json does not cause the sources to be published.
    serde_json::from_str::<serde_json::Value>(&text)
        .map_or_else(|_| text.contains("\"build\""), |package| package["scripts"]["build"].is_string())
}

/// Returns a gzip copy of a file, if it saves at least a tenth and fits into `room`.
fn compressed(content: &[u8], media_type: &str, room: usize) -> Option<Vec<u8>> {
    if room == 0 || content.len() < COMPRESSED_BYTES_MIN || !COMPRESSED.iter().any(|word| media_type.contains(word)) {
        return None;
    }
    let mut encoder = GzEncoder::new(vec![], Compression::default());
    encoder.write_all(content).ok()?;
    encoder.finish().ok().filter(|copy| copy.len() <= room.min(content.len() / 10 * 9))
}

fn extension(path: &str) -> String {
    path.rsplit_once('.').map_or("", |(_, extension)| extension).to_ascii_lowercase()
}
