//! Locations of the checkout and of the files that xtask keeps outside it.

use std::env;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

/// The root of the checkout that cargo runs xtask in, or else of the one that xtask was built from.
pub fn root() -> &'static Path {
    static ROOT: OnceLock<PathBuf> = OnceLock::new();
    ROOT.get_or_init(|| {
        let xtask = env::var_os("CARGO_MANIFEST_DIR").unwrap_or_else(|| env!("CARGO_MANIFEST_DIR").into());
        Path::new(&xtask).parent().expect("xtask is inside the checkout").to_path_buf()
    })
}

/// The directory for everything that outlives a checkout: RocksDB, compiled crates and tools.
pub fn cache() -> PathBuf {
    let home = env::var_os("HOME").filter(|home| !home.is_empty()).unwrap_or_else(|| "/root".into());
    Path::new(&home).join(".cache/commons")
}

/// Cargo's target directory. All checkouts share it, so that dependencies are compiled once.
pub fn target() -> PathBuf {
    match env::var_os("CARGO_TARGET_DIR").filter(|dir| !dir.is_empty()) {
        Some(dir) => root().join(dir),
        None => cache().join("target"),
    }
}

/// The directory of compiled code that the nodes of all tests share.
pub fn wasm_cache() -> PathBuf {
    target().join("debug/wasm-cache")
}
