//! `cargo xtask dist`: Commons for those who compile nothing. A tarball with a Dockerfile, a Debian package, and their checksums,
//! of the files in `ops/package`. The program in them is the one that is tested, without its symbols.

mod notice;

use crate::{cargo, house, needs, passing};
use anyhow::{Context, Result, bail, ensure};
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

const VERSION: &str = env!("CARGO_PKG_VERSION");
const USAGE: &str = "cargo xtask dist [--out DIR] [--binary FILE] [--revision N] [--uncompressed]";
const PROGRAM_MIB_MAX: u64 = 60;
const DOCS: [&str; 4] = ["README.md", "CHANGELOG.md", "SECURITY.md", "LICENSE"];

struct Dist {
    out: PathBuf,
    binary: PathBuf,
    /// Of the Debian package: a higher one is an upgrade.
    revision: u32,
    compressed: bool,
    notice: String,
}

/// Prints the path of each file that it made.
pub fn run(args: &[String]) -> Result<()> {
    let dist = Dist::of(args)?;
    let stage = dist.out.join(format!(".stage-{}", std::process::id()));
    let made = dist.tarball(&stage).and_then(|tarball| Ok([tarball, dist.deb(&stage)?]));
    let (removed, made) = (fs::remove_dir_all(&stage), made?);
    removed?;
    fs::write(dist.out.join("SHA256SUMS"), said(Command::new("sha256sum").args(&made).current_dir(&dist.out))? + "\n")?;
    for name in made.iter().map(String::as_str).chain(["SHA256SUMS"]) {
        println!("{}", dist.out.join(name).display());
    }
    Ok(())
}

impl Dist {
    fn of(args: &[String]) -> Result<Dist> {
        let (mut out, mut binary, mut revision, mut compressed) = (house::target().join("dist"), None, 1, true);
        let mut args = args.iter();
        while let Some(flag) = args.next() {
            match flag.as_str() {
                "--out" => out = args.next().context(USAGE)?.into(),
                "--binary" => binary = Some(args.next().context(USAGE)?.into()),
                "--revision" => revision = args.next().context(USAGE)?.parse().context("--revision")?,
                "--uncompressed" => compressed = false,
                _ => bail!(USAGE),
            }
        }
        needs::install(&[needs::DPKG_DEV])?;
        let binary = std::path::absolute(binary.map_or_else(passing::build, Ok)?)?;
        Ok(Dist { out: std::path::absolute(out)?, binary, revision, compressed, notice: notice::whole()? })
    }

    /// Puts it there, and tells its size.
    fn program(&self, to: &Path) -> Result<u64> {
        copy(&self.binary, to, 0o755)?;
        said(Command::new("strip").arg(to))?;
        let bytes = fs::metadata(to)?.len();
        ensure!(
            bytes >> 20 < PROGRAM_MIB_MAX,
            "the program has {} MiB, and must stay below {PROGRAM_MIB_MAX}",
            bytes >> 20
        );
        Ok(bytes)
    }

    fn tarball(&self, stage: &Path) -> Result<String> {
        let name = format!("commons-{VERSION}-{}-{}", std::env::consts::ARCH, std::env::consts::OS);
        let top = stage.join(&name);
        self.program(&top.join("commons"))?;
        for file in ["Dockerfile", "commons.service"] {
            copy(&packaged(file), &top.join(file), 0o644)?;
        }
        self.docs(&top)?;
        settle(&top)?;
        let file = format!("{name}.tar{}", if self.compressed { ".gz" } else { "" });
        let mut tar = Command::new("tar");
        tar.args(["--create", "--auto-compress", "--sort=name", "--owner=0", "--group=0", "--file"]);
        said(tar.arg(self.out.join(&file)).arg(name).current_dir(stage))?;
        Ok(file)
    }

    fn deb(&self, stage: &Path) -> Result<String> {
        let top = stage.join("debian/commons");
        let bytes = self.program(&top.join("usr/bin/commons"))?;
        copy(&packaged("commons.service"), &top.join("usr/lib/systemd/system/commons.service"), 0o644)?;
        copy(&packaged("default"), &top.join("etc/default/commons"), 0o644)?;
        self.docs(&top.join("usr/share/doc/commons"))?;
        for script in ["postinst", "prerm", "postrm"] {
            copy(&packaged(script), &top.join("DEBIAN").join(script), 0o755)?;
        }
        let architecture = said(Command::new("dpkg").arg("--print-architecture"))?;
        let version = format!("{VERSION}-{}", self.revision);
        let control = [
            "Package: commons".into(),
            format!("Version: {version}"),
            format!("Architecture: {architecture}"),
            format!("Depends: passwd, {}", libraries(stage)?),
            format!("Installed-Size: {}", (bytes + self.notice.len() as u64) / 1024),
            "Section: net\nPriority: optional\nMaintainer: The Commons authors".into(),
            "Description: real-world micro services on a cluster that forms itself\n".into(),
        ];
        fs::write(top.join("DEBIAN/control"), control.join("\n"))?;
        fs::write(top.join("DEBIAN/conffiles"), "/etc/default/commons\n")?;
        settle(&top)?;
        let file = format!("commons_{version}_{architecture}.deb");
        let flags = ["--root-owner-group", if self.compressed { "-Zgzip" } else { "-Znone" }, "--build"];
        said(Command::new("dpkg-deb").args(flags).arg(top).arg(self.out.join(&file)))?;
        Ok(file)
    }

    fn docs(&self, to: &Path) -> Result<()> {
        DOCS.iter().try_for_each(|doc| copy(&house::root().join(doc), &to.join(doc), 0o644))?;
        Ok(fs::write(to.join("NOTICE"), &self.notice)?)
    }
}

/// The packages whose libraries the staged program needs, in the oldest versions that will do.
fn libraries(stage: &Path) -> Result<String> {
    // It insists on being in a source package.
    fs::write(stage.join("debian/control"), "Source: commons\n\nPackage: commons\nArchitecture: any\n")?;
    let found = said(Command::new("dpkg-shlibdeps").args(["-O", "debian/commons/usr/bin/commons"]).current_dir(stage))?;
    Ok(found.strip_prefix("shlibs:Depends=").with_context(|| format!("dpkg-shlibdeps said {found:?}"))?.into())
}

fn packaged(file: &str) -> PathBuf {
    house::root().join("ops/package").join(file)
}

fn copy(from: &Path, to: &Path, mode: u32) -> Result<()> {
    fs::create_dir_all(to.parent().context("a file lies in a folder")?)?;
    fs::copy(from, to).with_context(|| format!("cannot copy {}", from.display()))?;
    Ok(fs::set_permissions(to, fs::Permissions::from_mode(mode))?)
}

/// The same modes under any umask.
fn settle(top: &Path) -> Result<()> {
    cargo::run(Command::new("chmod").args(["-R", "u=rwX,go=rX"]).arg(top))
}

/// What a command prints.
fn said(command: &mut Command) -> Result<String> {
    let shown = cargo::shown(command);
    let output = command.stderr(Stdio::inherit()).output().with_context(|| format!("cannot start {shown}"))?;
    ensure!(output.status.success(), "{shown} ended with {}", output.status);
    Ok(String::from_utf8(output.stdout)?.trim_end().into())
}
