//! `commons add`, which needs no node.

use super::assert_has;
use anyhow::{Result, ensure};
use std::fs;
use std::path::PathBuf;
use std::process::Command;

/// A folder with the template's package in `rooms`, and a project in `app`.
struct Folder(tests::place::TempDir);

impl Folder {
    fn new(project: &str) -> Result<Folder> {
        let folder = Folder(tests::place::TempDir::new()?);
        let made = tests::cli::commons(["init", "--template", "service", &*folder.path("rooms").to_string_lossy()])?;
        ensure!(made.code == Some(0), "{made:?}");
        fs::create_dir(folder.path("app"))?;
        fs::write(folder.path("app/commons.toml"), project)?;
        Ok(folder)
    }

    fn path(&self, path: &str) -> PathBuf {
        self.0.path().join(path)
    }

    fn read(&self, path: &str) -> Result<String> {
        Ok(fs::read_to_string(self.path(path))?)
    }

    fn edit(&self, path: &str, old: &str, new: &str) -> Result<()> {
        Ok(fs::write(self.path(path), self.read(path)?.replace(old, new))?)
    }

    /// `ROOT` in the arguments stands for the folder. A failed command must leave the project as it was.
    fn add(&self, arguments: &str) -> Result<()> {
        let line = format!("add {arguments} ROOT/app").replace("ROOT", &self.0.path().to_string_lossy());
        let state = || {
            let texts = ["app/commons.toml", "app/services/a-b/api.js"].map(|path| self.read(path).ok());
            (texts, self.path("app").read_dir().map(Iterator::count).ok())
        };
        let (before, output) = (state(), tests::cli::commons(line.split(' '))?);
        assert!(output.code == Some(0) || state() == before, "{output:?}");
        ensure!(output.code == Some(0), "{}", output.err);
        Ok(())
    }

    #[track_caller]
    fn refuses(&self, arguments: &str, why: &str) {
        assert_has(&self.add(arguments).expect_err(why).to_string(), &[why]);
    }

    /// Commits the whole folder, and returns the commit.
    fn commit(&self, tag: &str) -> Result<String> {
        let commit = "git -c user.name=A -c user.email=a@example.com commit -qm Change";
        let script = format!("git init -q && git add -f rooms && {commit} && git tag {tag} && git rev-parse HEAD");
        let ran = Command::new("sh")
            .args(["-c", &script])
            .env("GIT_CONFIG_GLOBAL", "/dev/null")
            .current_dir(self.0.path())
            .output()?;
        ensure!(ran.status.success(), "{ran:?}");
        Ok(String::from_utf8(ran.stdout)?.trim().into())
    }
}

#[test]
fn an_upgrade_from_git_keeps_comments_grants_and_env_and_notices_local_edits() -> Result<()> {
    let folder = Folder::new("\u{feff}# Mine\r\nname = 'app'\r\n")?;
    folder.edit("rooms/commons.toml", "needs = []", "needs = ['event:Publish']")?;
    fs::write(folder.path("rooms/.env"), "KEY=private")?;
    let first = folder.commit("v1")?;
    folder.edit("rooms/api.js", "const table", "/* second */ const table")?;
    let second = folder.commit("v2")?;
    let (v1, v2) = ("file://ROOT#v1:rooms --as a-b", "file://ROOT#v2:rooms --as a-b");
    folder.refuses("ROOT/rooms", "--as");
    folder.refuses("ROOT/rooms --as ../a-b", "must start with a letter");
    folder.refuses("file://ROOT#v3 --as a-b", "no branch, tag or commit v3");
    folder.refuses(v1, "--grant event:Publish");
    folder.refuses(&format!("{v1} --grant secret:Get"), "cannot be granted");
    folder.add(&format!("{v1} --grant event:Publish"))?;
    assert!(
        !folder.read("app/services/a-b/api.js")?.contains("second") && !folder.path("app/services/a-b/.env").exists()
    );

    folder.edit("app/commons.toml", "Publish\"]", "Publish\", # Why\r\n]\r\nenv.PLACE = 'roof' # Where")?;
    let written = folder.read("app/commons.toml")?;
    assert_has(&written, &["\u{feff}# Mine\r\nname = 'app'\r\n\r\n[services.a-b]\r\nsource = ", &first]);
    folder.edit("app/services/a-b/api.js", "\n", "\r\n")?;
    folder.add(&format!("{v2} --grant db:Read"))?;
    let expected = written.replace(&first, &second).replace("#v1", "#v2").replace(", # Why", ", \"db:Read\", # Why");
    assert_eq!(folder.read("app/commons.toml")?, expected);

    folder.edit("app/services/a-b/api.js", "second", "mine")?;
    folder.refuses(v1, "local edits, such as in api.js");
    folder.add(&format!("file://ROOT#{second:.10}:rooms --as a-b --force"))?;
    assert_eq!(folder.read("app/services/a-b/api.js")?, folder.read("rooms/api.js")?);

    for entry in
        ["[services.a-b.env]\nA = 'kept'", "[services]\na-b = { env.A = 'kept' }", "services.a-b.env.A = 'kept'"]
    {
        fs::write(folder.path("app/commons.toml"), entry)?;
        folder.add("ROOT/rooms --as a-b --grant event:Publish")?;
        assert_has(&folder.read("app/commons.toml")?, &["A = 'kept'", "grants = [\"event:Publish\"]"]);
    }
    Ok(())
}

#[test]
fn an_upgrade_that_skips_a_declaration_names_the_version_to_install_first() -> Result<()> {
    let (folder, table) = (Folder::new("")?, "[databases.main.tables.slots]");
    let declarations = ["renamed.by = 'owner'", "backfill.size = 1", "dropped = ['note']"];
    folder.commit("v0")?;
    for (number, declaration) in declarations.into_iter().enumerate() {
        let declared = format!("{table}\n{declaration}");
        folder.edit("rooms/commons.toml", table, &declared)?;
        folder.commit(&format!("with{number}"))?;
        folder.edit("rooms/commons.toml", &declared, table)?;
        folder.commit(&format!("without{number}"))?;
    }
    let version = |tag: &str| format!("file://ROOT#{tag}:rooms --as a-b");
    folder.add(&version("v0"))?;
    for (number, change) in ["rename of by to owner", "backfill of size", "drop of note"].into_iter().enumerate() {
        folder.refuses(&version("without2"), &format!("skips the {change} in databases.main.tables.slots"));
        folder.refuses(&version(""), &format!("First add the version with{number},"));
        folder.add(&version(&format!("with{number}")))?;
    }
    folder.add(&version("without2"))?;

    folder.add(&version("v0"))?;
    folder.add(&format!("{} --force", version("without2")))
}

#[test]
fn a_bundle_is_refused_once_one_of_its_inputs_has_changed() -> Result<()> {
    let (folder, mut digests) = (Folder::new("")?, serde_json::Map::new());
    fs::create_dir(folder.path("rooms/bundles"))?;
    fs::copy(folder.path("rooms/api.js"), folder.path("rooms/bundles/api.js.js"))?;
    fs::copy(folder.path("rooms/api.js"), folder.path("rooms/slots.js"))?;
    fs::write(folder.path("rooms/api.js"), "export * from './slots.js'")?;
    for path in ["api.js", "slots.js", "bundles/api.js.js"] {
        let printed = Command::new("sha256sum").arg(folder.path("rooms").join(path)).output()?.stdout;
        digests.insert(path.into(), String::from_utf8_lossy(&printed[..64]).into());
    }
    fs::write(folder.path("rooms/bundles/digests.json"), serde_json::json!({ "api.js": digests }).to_string())?;
    folder.add("ROOT/rooms --as a-b")?;
    folder.edit("rooms/slots.js", "main/slots", "main/other")?;
    folder.refuses("ROOT/rooms --as a-b", "stale, because slots.js has changed");
    Ok(())
}

#[test]
fn a_package_that_reaches_outside_its_folder_or_is_malformed_is_refused() -> Result<()> {
    let folder = Folder::new("")?;
    fs::write(folder.path("outside.js"), "export const key = 1")?;
    let last = "[databases.main.tables.slots]";
    for (path, old, new, why) in [
        ("commons.toml", "\"api.js\"", "'../outside.js'", "outside the package's folder"),
        ("commons.toml", last, "[actors.a]\nfile = '/outside.js'", "outside the package's folder"),
        ("commons.toml", last, "[apps.site]\nfolder = '.'\nbuild = 'true'", "a package can have only"),
        ("commons.toml", last, "[services.other-one]", "a package can have only"),
        ("commons.toml", last, "[endpoints.A]\nread = true", "did you mean \"reads\""),
        (
            "commons.toml",
            last,
            "[service.schemas]\na.'$ref' = 'a'\n[endpoints.A]\nrequest.'$ref' = 'a'",
            "includes itself",
        ),
        ("api.js", "const table", "import '../outside.js'; const table", "commons bundle"),
    ] {
        folder.edit(&format!("rooms/{path}"), old, new)?;
        folder.refuses("ROOT/rooms --as a-b", why);
        folder.edit(&format!("rooms/{path}"), new, old)?;
    }
    std::os::unix::fs::symlink("../outside.js", folder.path("rooms/link.js"))?;
    folder.commit("v1")?;
    folder.refuses("ROOT/rooms --as a-b", "no symlinks");
    folder.refuses("file://ROOT#:rooms --as a-b", "no symlinks");
    Ok(())
}

#[test]
fn linked_documents_are_left_out_and_sha256_repositories_are_read() -> Result<()> {
    let folder = Folder::new("name = 'app'")?;
    fs::write(folder.path("private.md"), "private")?;
    for name in ["rooms/NOTES.md", "rooms/LICENSE"] {
        std::os::unix::fs::symlink("../private.md", folder.path(name))?;
    }
    ensure!(
        Command::new("git").args(["init", "-q", "--object-format=sha256"]).arg(folder.0.path()).status()?.success()
    );
    let commit = folder.commit("v1")?;
    for source in ["ROOT/rooms", "file://ROOT#v1:./rooms/"] {
        folder.add(&format!("{source} --as a-b"))?;
        assert!(folder.path("app/services/a-b/NOTES.md").symlink_metadata().is_err());
    }
    assert!(commit.len() == 64 && folder.read("app/commons.toml")?.contains(&commit));
    folder.refuses("file://ROOT#v1:../rooms --as a-b", "outside the repository");
    Ok(())
}

#[test]
fn the_installer_learns_what_a_grant_exposes_before_giving_it() -> Result<()> {
    let folder = Folder::new("name = 'app'")?;
    folder.edit("rooms/commons.toml", "needs = []", "needs = ['function:Describe', 'db:DropIndex']")?;
    folder.refuses("ROOT/rooms --as a-b", "can reveal credentials through function.Describe");
    folder.refuses("ROOT/rooms --as a-b", "can change definitions through db.DropIndex");
    Ok(())
}
