//! System packages that a fresh Debian lacks. As root, xtask installs them; otherwise it prints the command to run.

use crate::process::on_path;
use anyhow::{Result, bail};
use std::path::Path;
use std::process::{Command, Stdio};

pub struct Package {
    name: &'static str,
    why: &'static str,
    present: fn() -> bool,
}

pub const CXX: Package =
    Package { name: "g++", why: "links and compiles RocksDB", present: || on_path("g++") || is_set("CXX") };
pub const CC: Package =
    Package { name: "gcc", why: "compiles the libraries that tests preload into nodes", present: || on_path("cc") };
pub const LIBCLANG: Package =
    Package { name: "libclang-dev", why: "reads RocksDB's header, so that Rust can call it", present: has_libclang };
pub const CURL: Package = Package { name: "curl", why: "makes the README's HTTP calls", present: || on_path("curl") };

pub const DPKG_DEV: Package =
    Package { name: "dpkg-dev", why: "finds what the .deb depends on", present: || on_path("dpkg-shlibdeps") };

pub const STRACE: Package =
    Package { name: "strace", why: "counts a node's fsyncs in the tests", present: || on_path("strace") };

pub const NFTABLES: Package =
    Package { name: "nftables", why: "cuts nodes off from each other in chaos runs", present: || on_path("nft") };

pub const PERF: Package =
    Package { name: "linux-perf", why: "samples and counts what a node does", present: || on_path("perf") };

pub const NODE: Package =
    Package { name: "nodejs", why: "runs JavaScript clients and browser tests", present: || on_path("node") };
pub const NPM: Package = Package { name: "npm", why: "installs those clients", present: || on_path("npm") };
pub const JQ: Package = Package { name: "jq", why: "is used by the manual's examples", present: || on_path("jq") };
pub const NGINX: Package = Package {
    name: "nginx-light",
    why: "is the proxy that streams are tested behind",
    present: || on_path("nginx") || Path::new("/usr/sbin/nginx").exists(),
};
pub const PIP: Package =
    Package { name: "python3-pip", why: "installs and runs the Python test tools", present: || on_path("pip3") };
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
    Package { name: "iproute2", why: "sets up the network namespace of Restate", present: || on_path("ip") };
pub const ETCD: Package = Package { name: "etcd-server", why: PEER, present: || on_path("etcd") };
pub const POSTGRESQL: Package =
    Package { name: "postgresql", why: PEER, present: || Path::new("/usr/bin/pg_ctlcluster").exists() };
pub const NATS: Package =
    Package { name: "nats-server", why: PEER, present: || Path::new("/usr/sbin/nats-server").exists() };

/// Installs the packages that are missing, or fails with the command that installs them.
pub fn install(packages: &[Package]) -> Result<()> {
    let missing: Vec<&Package> = packages.iter().filter(|package| !(package.present)()).collect();
    if missing.is_empty() {
        return Ok(());
    }
    for package in &missing {
        eprintln!("missing: {} ({})", package.name, package.why);
    }
    let packages: Vec<&str> = missing.iter().map(|package| package.name).collect();
    let line = format!("apt-get update && apt-get install -y {}", packages.join(" "));
    if !on_path("apt-get") {
        bail!(
            "this system has no apt-get: install the equivalents of {} with its package manager, then run this again",
            packages.join(", ")
        );
    }
    if !is_root() {
        bail!("only root may install packages: run `sudo sh -c '{line}'`, then this command again");
    }
    eprintln!("installing them with apt-get (about a minute)");
    apt(&["update"])?;
    apt(&[&["install", "-y", "--no-install-recommends"], packages.as_slice()].concat())?;
    match missing.iter().find(|package| !(package.present)()) {
        Some(package) => bail!("{} was installed and still cannot be found: is its folder on PATH?", package.name),
        None => Ok(()),
    }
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

/// The standard library cannot report the current user, but that user owns /proc/self.
pub fn is_root() -> bool {
    use std::os::unix::fs::MetadataExt;
    std::fs::metadata("/proc/self").is_ok_and(|own| own.uid() == 0)
}

/// Looks where bindgen looks: `LIBCLANG_PATH`, then the folders in which Debian and Fedora keep it.
fn has_libclang() -> bool {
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
