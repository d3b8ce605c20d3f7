//! System packages that a fresh Debian lacks. As root, xtask installs them; otherwise it prints the command to run.

use crate::process::{on_path, output};
use anyhow::{Result, bail};
use std::collections::BTreeSet;
use std::path::Path;
use std::process::{Command, Stdio};

#[derive(Clone, Copy)]
pub struct Package {
    name: &'static str,
    why: &'static str,
    present: fn() -> bool,
}

/// Everything that `cargo xtask dev` and `cargo xtask test` need, so that one installation covers both.
pub const BUILD: &[Package] = &[CXX, LIBCLANG, PIP, CURL, JQ, GIT, PROCPS];
/// The part of [`BUILD`] that a release build needs.
pub const COMPILER: &[Package] = &[CXX, LIBCLANG];

pub const CXX: Package =
    Package { name: "g++", why: "links and compiles RocksDB", present: || on_path("g++") || is_set("CXX") };
pub const CC: Package =
    Package { name: "gcc", why: "compiles the libraries that tests preload into nodes", present: || on_path("cc") };
pub const LIBCLANG: Package =
    Package { name: "libclang-dev", why: "reads RocksDB's header, so that Rust can call it", present: has_libclang };
pub const CURL: Package = Package { name: "curl", why: "makes the README's HTTP calls", present: || on_path("curl") };
pub const GIT: Package =
    Package { name: "git", why: "reads the checkout's files and commits", present: || on_path("git") };
pub const PROCPS: Package =
    Package { name: "procps", why: "provides `kill`, which signals nodes", present: || on_path("kill") };

pub const DPKG_DEV: Package =
    Package { name: "dpkg-dev", why: "finds what the .deb depends on", present: || on_path("dpkg-shlibdeps") };

pub const STRACE: Package =
    Package { name: "strace", why: "counts a node's fsyncs in the tests", present: || on_path("strace") };

pub const NFTABLES: Package =
    Package { name: "nftables", why: "cuts nodes off from each other in chaos runs", present: || on_root_path("nft") };

pub const PERF: Package =
    Package { name: "linux-perf", why: "samples and counts what a node does", present: || on_path("perf") };

pub const NODE: Package =
    Package { name: "nodejs", why: "runs JavaScript clients and browser tests", present: || on_path("node") };
pub const NPM: Package = Package { name: "npm", why: "installs those clients", present: || on_path("npm") };
pub const JQ: Package = Package { name: "jq", why: "is used by the manual's examples", present: || on_path("jq") };
pub const NGINX: Package = Package {
    name: "nginx-light",
    why: "is the proxy that streams are tested behind, and is benchmarked against Commons",
    present: || on_root_path("nginx"),
};
pub const PIP: Package = Package {
    name: "python3-pip",
    why: "installs the prebuilt RocksDB and the test tools",
    present: || on_path("pip3"),
};
pub const CHROMIUM: Package = Package {
    name: "chromium",
    why: "takes the screenshots of the service `thumbnail`",
    present: || on_path("chromium") || is_set("CHROMIUM"),
};
/// Without Debian's packages, the console's tests use the full browser, which is slower.
pub const HEADLESS_SHELL: Package = Package {
    name: "chromium-headless-shell",
    why: "is the browser of the console's tests, unless CHROMIUM names another",
    present: || on_path("chromium-headless-shell") || is_set("CHROMIUM") || !on_path("apt-get"),
};

const PEER: &str = "is benchmarked against Commons; the instance that Debian starts on its usual port is left alone";
pub const REDIS: Package = Package { name: "redis-server", why: PEER, present: || on_path("redis-server") };
pub const IPROUTE: Package =
    Package { name: "iproute2", why: "sets up the network namespace of Restate", present: || on_root_path("ip") };
pub const ETCD: Package = Package { name: "etcd-server", why: PEER, present: || on_path("etcd") };
pub const POSTGRESQL: Package =
    Package { name: "postgresql", why: PEER, present: || Path::new("/usr/bin/pg_ctlcluster").exists() };
pub const NATS: Package =
    Package { name: "nats-server", why: PEER, present: || Path::new("/usr/sbin/nats-server").exists() };
pub const SQLITE: Package =
    Package { name: "sqlite3", why: "is benchmarked against Commons", present: || on_path("sqlite3") };
pub const WORDNET: Package = Package {
    name: "wordnet-base",
    why: "has the texts whose embeddings the benchmarks search",
    present: || Path::new("/usr/share/wordnet/data.noun").exists(),
};

/// Installs the packages that are missing, or fails with the command that installs them.
pub fn install(packages: &[Package]) -> Result<()> {
    let missing = missing(packages);
    if missing.is_empty() {
        return Ok(());
    }
    for package in &missing {
        eprintln!("missing: {} ({})", package.name, package.why);
    }
    let packages: Vec<&str> = missing.iter().map(|package| package.name).collect();
    if cfg!(target_os = "macos") {
        bail!(macos_advice(&packages));
    }
    if !on_path("apt-get") {
        bail!(
            "this system has no apt-get: install the equivalents of {} with its package manager, then run this again",
            packages.join(", ")
        );
    }
    let install = [&["install", "-y", "--no-install-recommends"], packages.as_slice()].concat();
    if !is_root() {
        bail!(advice(&format!("sudo apt-get update && sudo apt-get {}", install.join(" "))));
    }
    eprintln!("installing them with apt-get (about a minute)");
    apt(&["update"])?;
    apt(&install)?;
    match missing.iter().find(|package| !(package.present)()) {
        Some(package) => bail!("{} was installed and still cannot be found: is its folder on PATH?", package.name),
        None => Ok(()),
    }
}

/// Returns each missing package once, since the lists of several steps may overlap.
fn missing(packages: &[Package]) -> Vec<&Package> {
    let mut seen = BTreeSet::new();
    packages.iter().filter(|package| seen.insert(package.name) && !(package.present)()).collect()
}

fn advice(line: &str) -> String {
    format!("install what is missing with this line, then run the command again:\n\n    {line}\n")
}

/// Translates Debian's packages to Homebrew's formulae and Apple's command line tools.
fn macos_advice(packages: &[&str]) -> String {
    let mut commands = BTreeSet::new();
    for package in packages {
        commands.insert(match *package {
            "g++" | "gcc" | "libclang-dev" | "git" | "python3-pip" => "xcode-select --install".into(),
            "curl" | "jq" => format!("brew install {package}"),
            "nodejs" | "npm" => "brew install node".into(),
            _ => return format!("this command needs Debian's {package}, so run it on Linux"),
        });
    }
    advice(&Vec::from_iter(commands).join(" && "))
}

/// Also looks in the directories that Debian leaves out of an ordinary user's PATH.
fn on_root_path(program: &str) -> bool {
    on_path(program) || ["/usr/sbin", "/sbin"].iter().any(|dir| Path::new(dir).join(program).is_file())
}

fn apt(args: &[&str]) -> Result<()> {
    let mut command = Command::new("apt-get");
    command.arg("-q").args(args).env("DEBIAN_FRONTEND", "noninteractive").stdin(Stdio::null());
    let output = command.output()?;
    if !output.status.success() {
        bail!("apt-get {} failed:\n{}", args.join(" "), String::from_utf8_lossy(&output.stderr).trim_end());
    }
    Ok(())
}

fn is_set(name: &str) -> bool {
    std::env::var_os(name).is_some_and(|value| !value.is_empty())
}

/// Asks `id`, because the standard library cannot report the current user.
pub fn is_root() -> bool {
    output(Command::new("id").arg("-u")).is_ok_and(|user| user == "0")
}

/// Looks where bindgen looks: `LIBCLANG_PATH`, then Apple's developer tools or the folders of Debian and Fedora.
fn has_libclang() -> bool {
    if cfg!(target_os = "macos") {
        return is_set("LIBCLANG_PATH") || output(Command::new("xcode-select").arg("--print-path")).is_ok();
    }
    let in_dir = |dir: &Path| {
        let entries = std::fs::read_dir(dir).into_iter().flatten().flatten();
        entries.map(|entry| entry.file_name()).any(|name| is_libclang(&name.to_string_lossy()))
    };
    let llvm = std::fs::read_dir("/usr/lib").into_iter().flatten().flatten();
    let llvm = llvm.filter(|entry| entry.file_name().to_string_lossy().starts_with("llvm-"));
    is_set("LIBCLANG_PATH")
        || llvm.map(|entry| entry.path().join("lib")).any(|dir| in_dir(&dir))
        || ["/usr/lib64", "/usr/lib", "/usr/lib/x86_64-linux-gnu", "/usr/lib/aarch64-linux-gnu"]
            .iter()
            .any(|dir| in_dir(Path::new(dir)))
}

/// `libclang-cpp.so.14` has a similar name but is a different library.
fn is_libclang(file: &str) -> bool {
    let versioned = file.strip_prefix("libclang-").is_some_and(|rest| rest.starts_with(|c: char| c.is_ascii_digit()));
    file.starts_with("libclang.so") || versioned && file.contains(".so")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missing_package_is_named_once() {
        let (absent, present) = (Package { present: || false, ..JQ }, Package { present: || true, ..CURL });
        let names: Vec<&str> = missing(&[absent, present, absent]).iter().map(|package| package.name).collect();
        assert_eq!(names, ["jq"]);
    }

    #[test]
    fn macos_gets_one_line_unless_a_package_needs_linux() {
        assert_eq!(macos_advice(&["g++", "libclang-dev", "jq"]), advice("brew install jq && xcode-select --install"));
        assert_eq!(macos_advice(&["jq", "strace"]), "this command needs Debian's strace, so run it on Linux");
    }

    #[test]
    fn only_the_libclang_file_names_that_bindgen_accepts_are_recognised() {
        for (file, is_it) in [
            ("libclang.so", true),
            ("libclang.so.1", true),
            ("libclang-14.so.1", true),
            ("libclang-14.so.14.0.6", true),
            ("libclang-cpp.so.14", false),
            ("libclang-cpp14.so", false),
            ("libclang_rt.so", false),
        ] {
            assert_eq!(is_libclang(file), is_it, "{file}");
        }
    }
}
