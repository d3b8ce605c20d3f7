//! The engine that runs users' code: scripts in QuickJS, WASI commands and `wasi:http` components, all on wasmtime.
//!
//! The node itself never compiles or runs a guest. It starts copies of its own program for that:
//!
//! ```text
//! node (supervisor) ──► compiler   one process for each module; its output goes to the node's cache directory
//!                   ──► worker     one process, started on first use; runs each call in a clean instance
//! ```
//!
//! Both get an empty environment and talk to the node only through their standard input and output. `docs/functions.md`
//! describes the limits.

mod child;
mod protocol;
mod supervisor;

use guest::engine::SharedEngine;
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// QuickJS, compiled to WebAssembly. See `data/NOTICE`.
const QUICKJS: &[u8] = include_bytes!("../data/quickjs.wasm");
/// The script that strips TypeScript's types.
const SUCRASE: &str = include_str!("../data/sucrase.bundle");
/// The npm packages that the prelude imports.
const PACKAGES: &str = include_str!("../data/packages.bundle");
/// The npm packages behind Node's modules, with the names by which the prelude imports them.
static NODE_BUNDLES: [(&str, &str); 5] = [
    ("bundle:events", include_str!("../data/events.bundle")),
    ("bundle:hashes", include_str!("../data/hashes.bundle")),
    ("bundle:stream", include_str!("../data/stream.bundle")),
    ("bundle:util", include_str!("../data/util.bundle")),
    ("bundle:path", include_str!("../data/path.bundle")),
];
/// The locale data of `Intl`.
const LOCALES: &[u8] = include_bytes!("../data/locales.bin");

/// Returns an engine that keeps compiled code in `cache`. It starts no process and creates no file until it is used.
/// The program must call [`run_child`] at the start of `main`.
pub fn engine(cache: PathBuf) -> SharedEngine {
    SharedEngine(Arc::new(supervisor::Supervisor::new(cache)))
}

/// Does the work of a child process if this process was started as one, and otherwise returns `None`.
pub fn run_child() -> Option<ExitCode> {
    let mut args = std::env::args_os().skip(1);
    let done = match args.next()?.to_str()? {
        protocol::WORKER => child::worker::main(args.next()?.into()),
        protocol::COMPILER => child::compiler::main(),
        _ => return None,
    };
    Some(done.map_or_else(
        |error| {
            eprintln!("{error:#}");
            ExitCode::FAILURE
        },
        |()| ExitCode::SUCCESS,
    ))
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

fn sha256(bytes: &[u8]) -> String {
    data_encoding::HEXLOWER.encode(ring::digest::digest(&ring::digest::SHA256, bytes).as_ref())
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    #[test]
    fn the_embedded_files_have_their_pinned_checksums() {
        let files = [
            ("locales.bin", LOCALES),
            ("packages.bundle", PACKAGES.as_bytes()),
            ("quickjs.wasm", QUICKJS),
            ("sucrase.bundle", SUCRASE.as_bytes()),
            ("events.bundle", NODE_BUNDLES[0].1.as_bytes()),
            ("hashes.bundle", NODE_BUNDLES[1].1.as_bytes()),
            ("stream.bundle", NODE_BUNDLES[2].1.as_bytes()),
            ("util.bundle", NODE_BUNDLES[3].1.as_bytes()),
            ("path.bundle", NODE_BUNDLES[4].1.as_bytes()),
        ];
        let sums = files.map(|(name, bytes)| format!("{}  {name}\n", sha256(bytes))).concat();
        assert_eq!(sums, include_str!("../data/SHA256SUMS"));
    }

    #[test]
    fn a_confined_thread_can_only_read_the_cache() {
        let data = tempfile::tempdir().unwrap();
        let (cache, secret) = (data.path().join("cache"), data.path().join("secret"));
        fs::create_dir(&cache).unwrap();
        fs::write(cache.join("code"), "code").unwrap();
        fs::write(&secret, "secret").unwrap();
        // Landlock restricts the thread that asks for it, so the other tests are not affected.
        let confined = std::thread::spawn(move || {
            let is_enforced = confine::landlock(Some(&cache)).unwrap();
            assert_eq!(fs::read(cache.join("code")).unwrap(), b"code");
            assert_eq!(fs::read(secret).is_err(), is_enforced);
            assert_eq!(fs::write(cache.join("code"), "other").is_err(), is_enforced);
        });
        confined.join().unwrap();
    }
}
