//! Profile-guided optimisation, with a profile that is checked in, as Go has it: every build gets it, and none is made twice for it.
//!
//! A profile only tells the compiler what is hot; what it does not fit is compiled as without it. It fits a function by name and
//! shape, and names hash the compiler's version and the crate's dependencies: so behind a change of those, `cargo xtask pgo`.

use crate::{cargo, house, needs};
use anyhow::{Context, Result, ensure};
use std::fs;
use std::hash::{DefaultHasher, Hasher};
use std::path::{Path, PathBuf};
use std::process::Command;

/// What the node does while it counts: cases of `cargo xtask bench`, with this program on both sides.
const TRAINING: &str = "w1s w1 w3s w3 r1 r3 mix large h1r t1 e1 hot --busy --rounds 2 --seconds 1";
/// Functions that ran less are left out. So pictures and passwords are unknown to the compiler and not cold, which would make them slow.
const COUNT_MIN: u64 = 1000;
/// How much LLVM inlines before it counts or reads counts: a profile fits only what it was made under. Lowered from 75 for a smaller
/// program, without a gain, so it can go with the next profile.
const PREINLINE: &str = "-Cllvm-args=-preinline-threshold=40";
/// Else each function that has changed since the profile is a warning, at every build.
const QUIET: &str = "-Cllvm-args=-no-pgo-warn-mismatch";

/// `cargo xtask pgo`: builds a node that counts, puts it under load, and writes the profile anew.
pub fn run(args: &[String]) -> Result<()> {
    ensure!(args.is_empty(), "cargo xtask pgo");
    let (merger, target) = (llvm_profdata()?, house::target().join("pgo"));
    eprintln!("pgo: building a node that counts (a quarter of an hour on two cores)");
    let mut build = cargo::building(&["build", "--release", "--workspace", "--bin", "commons", "--bin", "benchmarks"])?;
    // Build scripts count too, and would leave their files all over the sources.
    let flags = format!("{PREINLINE}\x1f-Cprofile-generate={}", target.join("scripts").display());
    cargo::run(build.env("CARGO_TARGET_DIR", &target).env("CARGO_ENCODED_RUSTFLAGS", flags))?;
    let counts = train(&target)?;
    let (text, profile) = (target.join("counts.txt"), checked_in()?);
    cargo::run(Command::new(&merger).args(["merge", "--sparse", "--text", "--output"]).arg(&text).arg(&counts))?;
    fs::write(&text, busy_functions(&fs::read_to_string(&text)?))?;
    emptied(profile.parent().context("it lies in a folder")?)?;
    cargo::run(Command::new(&merger).args(["merge", "--output"]).arg(&profile).arg(&text))?;
    fs::remove_dir_all(counts)?;
    println!("{}", profile.display());
    Ok(())
}

/// The folder with what the nodes have counted.
fn train(target: &Path) -> Result<PathBuf> {
    let (node, counts) = (target.join("release/commons"), target.join("counts"));
    emptied(&counts)?;
    let mut load = Command::new(target.join("release/benchmarks"));
    load.args(TRAINING.split(' ')).arg("--before").arg(&node).arg("--data").arg(house::target().join("bench"));
    let mut load = load.env("COMMONS_BIN", node).env("LLVM_PROFILE_FILE", counts.join("%p.profraw")).spawn()?;
    ensure!(load.wait()?.success(), "the load has failed: its words are above");
    // Nobody's client is built with our profile, so the benchmarks' is not tuned by it either.
    fs::remove_file(counts.join(format!("{}.profraw", load.id())))?;
    Ok(counts)
}

/// Of a profile as `llvm-profdata` prints it: a head, then a paragraph a function.
fn busy_functions(text: &str) -> String {
    let (head, functions) = text.split_at(text.find(":ir\n").map_or(0, |at| at + 4));
    let is_busy = |function: &&str| {
        let counts = function.lines().skip_while(|line| *line != "# Counter Values:").skip(1);
        counts.map_while(|count| count.parse::<u64>().ok()).any(|count| count >= COUNT_MIN)
    };
    std::iter::once(head).chain(functions.split_inclusive("\n\n").filter(is_busy)).collect()
}

/// For rustc, if there is a profile for it: under a path that is the same for all clones, or each would compile all anew.
pub fn flags() -> Result<Vec<String>> {
    let Ok(profile) = fs::read(checked_in()?) else { return Ok(Vec::new()) };
    let mut hash = DefaultHasher::new();
    hash.write(&profile);
    let shelf = house::cache().join("pgo");
    let kept = shelf.join(format!("{:016x}.profdata", hash.finish()));
    if kept.to_string_lossy().contains(char::is_whitespace) {
        eprintln!("xtask: building without the compiler's profile: cargo would split {kept:?} at its blank");
        return Ok(Vec::new());
    }
    if !kept.is_file() {
        fs::create_dir_all(&shelf).with_context(|| format!("cannot make {}", shelf.display()))?;
        let making = shelf.join(format!("making-{}", std::process::id()));
        fs::write(&making, profile)?;
        fs::rename(making, &kept)?;
    }
    Ok(vec![PREINLINE.into(), QUIET.into(), format!("-Cprofile-use={}", kept.display())])
}

/// Why this program is slower than it could be, if it is. `node` stands on all other crates: if its names fit, theirs do.
pub fn amiss(node: &Path) -> Result<Option<String>> {
    let shares_a_name = r#"grep -aoE '_ZN4node[A-Za-z0-9_]+17h[0-9a-f]{16}E' "$0" | grep -aqFf - "$1""#;
    let fits = Command::new("sh").args(["-c", shares_a_name]).arg(checked_in()?).arg(node).output()?.status.success();
    Ok((!fits).then(|| "no profile fits this compiler and these dependencies: `cargo xtask pgo` makes one".into()))
}

/// Where the profile for this compiler is, or would be.
fn checked_in() -> Result<PathBuf> {
    let told = rustc(&["--version", "--verbose"])?;
    let field = |name| told.lines().find_map(|line| line.strip_prefix(name)).context("rustc tells no version");
    Ok(house::root().join(format!("xtask/pgo/{}-{}.profdata", field("release: ")?, field("host: ")?)))
}

/// The compiler's own: another version may not read its counts.
fn llvm_profdata() -> Result<PathBuf> {
    let tool = Path::new(rustc(&["--print", "target-libdir"])?.trim_end()).with_file_name("bin/llvm-profdata");
    if !tool.is_file() && needs::on_path("rustup") {
        cargo::run(Command::new("rustup").args(["component", "add", "llvm-tools"]))?;
    }
    ensure!(tool.is_file(), "there is no {}: it comes with Rust's llvm-tools", tool.display());
    Ok(tool)
}

fn rustc(args: &[&str]) -> Result<String> {
    let mut rustc = Command::new(std::env::var_os("RUSTC").unwrap_or_else(|| "rustc".into()));
    Ok(String::from_utf8(rustc.args(args).output().context("cannot start rustc")?.stdout)?)
}

fn emptied(folder: &Path) -> Result<()> {
    if folder.exists() {
        fs::remove_dir_all(folder)?;
    }
    fs::create_dir_all(folder).with_context(|| format!("cannot make {}", folder.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_function_stays_for_its_counts_and_not_for_other_numbers() {
        let function = |name: &str, count: u64| {
            format!(
                "{name}\n# Func Hash:\n99999\n# Num Counters:\n2\n# Counter Values:\n0\n{count}\n# ValueKind:\n5000\n\n"
            )
        };
        let (head, seldom, busy) = ("# IR level Instrumentation Flag\n:ir\n", function("a", 999), function("b", 1000));
        assert_eq!(busy_functions(&format!("{head}{seldom}{busy}{seldom}")), format!("{head}{busy}"));
    }
}
