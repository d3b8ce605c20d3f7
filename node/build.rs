//! Records the commit for `commons version`, and lists the pages of the manual. Also adds linker flags that make the
//! release binary smaller and the development binary start faster, if this machine's linker and C library support them.

#[path = "src/commit.rs"]
mod commit;

use std::path::{Path, PathBuf};
use std::process::Command;

/// The first flag merges functions with identical code, of which generics produce many (lld). The second packs
/// relocations (glibc 2.36). Development builds omit both, because linking is most of a build after an edit.
const RELEASE_FLAGS: &[&str] = &["-Wl,--icf=all", "-Wl,-z,pack-relative-relocs"];

/// Links at a fixed address. Otherwise the loader would relocate 900,000 pointers whenever a test or script runs a
/// command. The release binary keeps its randomised address.
const DEVELOPMENT_FLAGS: &[&str] = &["-no-pie"];

/// Makes a static RocksDB call `node/src/crc32c.rs` for its checksums. Every linker for Linux has this option.
const FAST_CRC_FLAG: &str = "-Wl,--wrap=_ZN7rocksdb6crc32c6ExtendEjPKcm";

fn main() -> Result<(), Box<dyn std::error::Error>> {
    println!("cargo::rerun-if-changed=build.rs");
    let commit = commit::find(Path::new("..")).unwrap_or_default();
    println!("cargo::rustc-env=COMMONS_COMMIT={}", commit.name);
    for input in commit.inputs {
        println!("cargo::rerun-if-changed={}", input.display());
    }
    let out = PathBuf::from(std::env::var("OUT_DIR")?);
    println!("cargo::rerun-if-changed=../docs");
    std::fs::write(out.join("manual.rs"), format!("&[\n{}{}]\n", list_pages("")?, list_other_pages()))?;
    let is_release = std::env::var("PROFILE")? == "release";
    println!("cargo::rerun-if-env-changed=ROCKSDB_LIB_DIR");
    if is_release && std::env::var("ROCKSDB_LIB_DIR").is_ok_and(|dir| dir.contains("/commons/tools/")) {
        println!("cargo::warning=this build links the development copy of RocksDB; ship `cargo xtask build` instead");
    }
    if std::env::var("CARGO_CFG_TARGET_OS")? == "linux" && std::env::var("CARGO_CFG_TARGET_ARCH")? == "x86_64" {
        println!("cargo::rustc-link-arg-bins={FAST_CRC_FLAG}");
    }
    // The test link below proves nothing when cross-compiling, or when the Rust flags select another linker.
    let flags = std::env::var("CARGO_ENCODED_RUSTFLAGS")?;
    let sets_linker = flags.split('\x1f').any(|flag| flag.trim_start_matches("-C").starts_with("link"));
    if std::env::var("HOST")? != std::env::var("TARGET")? || sets_linker {
        return Ok(());
    }
    let rustc = std::env::var("RUSTC")?;
    std::fs::write(out.join("probe.rs"), "fn main() {}")?;
    let works = |command: &mut Command| command.current_dir(&out).output().is_ok_and(|ended| ended.status.success());
    for flag in if is_release { RELEASE_FLAGS } else { DEVELOPMENT_FLAGS } {
        if works(Command::new(&rustc).args(["probe.rs", &format!("-Clink-arg={flag}")]))
            && works(&mut Command::new(out.join("probe")))
        {
            println!("cargo::rustc-link-arg-bins={flag}");
        }
    }
    Ok(())
}

/// Returns a Rust expression and a comma for each Markdown file below a folder of `docs/`, sorted by path. `folder` is
/// empty or ends with a slash.
fn list_pages(folder: &str) -> std::io::Result<String> {
    let mut entries = std::fs::read_dir(Path::new("../docs").join(folder))?.collect::<Result<Vec<_>, _>>()?;
    entries.sort_by_key(std::fs::DirEntry::file_name);
    let mut list = String::new();
    for entry in entries {
        let path = format!("{folder}{}", entry.file_name().to_string_lossy());
        let kind = entry.file_type()?;
        if kind.is_dir() {
            list.push_str(&list_pages(&format!("{path}/"))?);
        } else if kind.is_file() && path.ends_with(".md") {
            list.push_str(&page("docs/", &path));
        }
    }
    Ok(list)
}

/// Lists the pages outside `docs/`: the changelog, and the manuals of the clients, which lie beside their code.
fn list_other_pages() -> String {
    let clients = ["go", "python", "typescript"].map(|language| page("", &format!("client/{language}/README.md")));
    page("", "CHANGELOG.md") + &clients.concat()
}

fn page(folder: &str, path: &str) -> String {
    let file = format!("concat!(env!(\"CARGO_MANIFEST_DIR\"), \"/../{folder}\", {path:?})");
    format!("Page {{ path: {path:?}, source: include_str!({file}) }},\n")
}
