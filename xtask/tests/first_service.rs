//! Carries out the walk-through of `docs/writing-a-service.md` in a copy of the repository: it runs the commands and puts each code
//! block where the text says.
//!
//! It does not start the node of the last paragraph, because that would compile the whole node a second time.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

const SECTION: &str = "## A first service in ten minutes";

/// The action that a code block of the walk-through asks for.
#[derive(Debug, PartialEq)]
enum Step {
    Run(String),
    /// Inserts a block into a file. The fields are the file, the line below which the block goes, and the block.
    Below(String, String, String),
    InsteadOf(String, String, String),
    AtTheEnd(String, String),
}

#[test]
fn the_first_service_walk_through_works_as_written() {
    // Read the variable at run time, because checkouts share a target directory and another one may have built this
    // test.
    let xtask = std::env::var("CARGO_MANIFEST_DIR").unwrap();
    let root = Path::new(&xtask).parent().unwrap();
    let steps = steps(&fs::read_to_string(root.join("docs/writing-a-service.md")).unwrap());
    assert_eq!(steps.len(), 11, "{steps:#?}");
    let copy = Copy::of(root);
    for step in steps {
        match step {
            Step::Run(command) => copy.run(&command),
            Step::Below(file, line, block) => copy.edit(&file, |text| below(text, &line, &block)),
            Step::InsteadOf(file, line, block) => copy.edit(&file, |text| {
                assert!(text.contains(&line), "{file} has no {line:?}");
                text.replacen(&line, block.trim(), 1)
            }),
            Step::AtTheEnd(file, block) => copy.edit(&file, |text| format!("{text}\n{block}")),
        }
    }
}

/// Parses the section into steps, from each indented code block and the text before it.
fn steps(text: &str) -> Vec<Step> {
    let section = text.split(SECTION).nth(1).expect("the page has the section").split("\n## ").next().unwrap();
    let (mut steps, mut said, mut block) = (Vec::new(), String::new(), String::new());
    for line in section.lines().chain(["end"]) {
        // Inside the list, text is indented by three spaces and code blocks by seven. Outside it, text is not indented
        // and code blocks are indented by four.
        let code = line.strip_prefix("       ").or_else(|| line.strip_prefix("    "));
        match code {
            Some(code) => block += &format!("{code}\n"),
            None if line.is_empty() && !block.is_empty() => block.push('\n'),
            None => {
                if !block.trim().is_empty() {
                    steps.extend(meant(&said, block.trim_end()));
                    said.clear();
                }
                block.clear();
                said += &format!(" {}", line.trim());
            }
        }
    }
    steps
}

fn meant(said: &str, block: &str) -> Vec<Step> {
    let said = said.trim_end();
    let (block, quoted): (String, Vec<String>) =
        (format!("{block}\n"), said.split('`').skip(1).step_by(2).map(str::to_string).collect());
    let last = |n: usize| quoted[quoted.len() - n].clone();
    if said.ends_with("`:") && said.contains("below `") && said.rfind("below `") > said.rfind("instead of `") {
        vec![Step::Below(last(2), last(1), block)]
    } else if said.ends_with("`:") && said.contains("instead of `") {
        vec![Step::InsteadOf(last(2), last(1), block)]
    } else if said.contains("At the end of `") {
        vec![Step::AtTheEnd(last(1), block)]
    } else {
        block.lines().map(|line| Step::Run(line.to_string())).collect()
    }
}

/// Inserts `block` after the line that contains `anchor`, with the same indentation as that line.
fn below(text: &str, anchor: &str, block: &str) -> String {
    let (at, line) = text.lines().enumerate().find(|(_, line)| line.trim() == anchor).expect(anchor);
    let depth = " ".repeat(line.len() - line.trim_start().len());
    let mut lines: Vec<String> = text.lines().map(str::to_string).collect();
    lines.splice(at + 1..at + 1, block.lines().map(|line| format!("{depth}{line}")));
    lines.join("\n") + "\n"
}

/// A copy of the checkout's files, which is deleted when the test ends.
struct Copy {
    root: PathBuf,
    target: PathBuf,
}

impl Copy {
    fn of(from: &Path) -> Copy {
        let root = std::env::temp_dir().join(format!("commons-first-service-{}", std::process::id()));
        let files =
            Command::new("git").args(["ls-files", "-co", "--exclude-standard"]).current_dir(from).output().unwrap();
        assert!(files.status.success(), "{}", String::from_utf8_lossy(&files.stderr));
        for file in String::from_utf8(files.stdout).unwrap().lines() {
            let to = root.join(file);
            fs::create_dir_all(to.parent().unwrap()).unwrap();
            // A file that git tracks may have been deleted from the working tree.
            if from.join(file).is_file() {
                fs::copy(from.join(file), to).unwrap();
            }
        }
        // Cargo would confuse the crates of two checkouts in one target folder, so the copy has its own.
        let built = Path::new(env!("CARGO_BIN_EXE_xtask")).parent().unwrap().parent().unwrap();
        let target = built.join("first-service");
        if !target.exists() {
            reuse_dependencies(&workspace_crates(from), &built.join("debug"), &target.join("debug"));
        }
        Copy { root, target }
    }

    fn edit(&self, file: &str, change: impl FnOnce(&str) -> String) {
        let path = self.root.join(file);
        let text = fs::read_to_string(&path).unwrap_or_else(|why| panic!("{file}: {why}"));
        fs::write(path, change(&text)).unwrap();
    }

    fn run(&self, command: &str) {
        let words: Vec<&str> = command.split_whitespace().collect();
        let (program, args) = match words[..] {
            ["cargo", "xtask", ..] => (env!("CARGO_BIN_EXE_xtask"), &words[2..]),
            ["cargo", ..] => ("cargo", &words[1..]),
            _ => panic!("the walk-through has a command that is not a cargo command: {command:?}"),
        };
        let mut command = Command::new(program);
        command.args(args).current_dir(&self.root).env("CARGO_TARGET_DIR", &self.target);
        command.env("COMMONS_TEST_LOOPBACK_ONLY", "1");
        // Build scripts such as ring's watch these variables, so inheriting them would cause a rebuild.
        for (name, _) in std::env::vars_os() {
            if ["CARGO_PKG_", "CARGO_MANIFEST_"].iter().any(|prefix| name.to_string_lossy().starts_with(prefix)) {
                command.env_remove(name);
            }
        }
        // Set `CARGO_MANIFEST_DIR` as cargo does for `cargo xtask`.
        if program != "cargo" {
            command.env("CARGO_MANIFEST_DIR", self.root.join("xtask"));
        }
        let ran = command.output().unwrap();
        let said = [ran.stdout, ran.stderr].concat();
        assert!(ran.status.success(), "{words:?}: {}", String::from_utf8_lossy(&said));
    }
}

/// Returns the names of the workspace's own packages, with underscores for hyphens.
fn workspace_crates(root: &Path) -> Vec<String> {
    let args = ["metadata", "--no-deps", "--format-version", "1"];
    let output = Command::new("cargo").args(args).current_dir(root).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let metadata: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
    let packages = metadata["packages"].as_array().unwrap();
    packages.iter().map(|package| package["name"].as_str().unwrap().replace('-', "_")).collect()
}

/// Copies the compiled third-party crates to a new target folder. Cargo reuses those whose features and flags match.
fn reuse_dependencies(own: &[String], from: &Path, to: &Path) {
    // Fingerprints come last, so that an interrupted copy never marks a partial file as up to date.
    for folder in ["deps", "build", ".fingerprint"] {
        let Ok(entries) = fs::read_dir(from.join(folder)) else { continue };
        fs::create_dir_all(to.join(folder)).unwrap();
        for entry in entries {
            let entry = entry.unwrap();
            let file = entry.file_name().into_string().unwrap();
            let name = file.rsplit_once('-').map_or(file.as_str(), |(name, _hash)| name).replace('-', "_");
            let is_own = own.iter().any(|own| name == *own || name == format!("lib{own}"));
            let is_program = folder == "deps" && !file.contains('.');
            // No service links RocksDB, and it is large.
            if !is_own && !is_program && !name.contains("rocksdb") {
                copy_with_times(&entry.path(), &to.join(folder).join(file));
            }
        }
    }
}

/// Copies a file or folder. Modification times are kept, because cargo compares them.
fn copy_with_times(from: &Path, to: &Path) {
    if from.is_dir() {
        fs::create_dir_all(to).unwrap();
        for entry in fs::read_dir(from).unwrap() {
            let name = entry.unwrap().file_name();
            copy_with_times(&from.join(&name), &to.join(&name));
        }
    } else if from.is_file() {
        fs::copy(from, to).unwrap();
        fs::File::open(to).unwrap().set_modified(fs::metadata(from).unwrap().modified().unwrap()).unwrap();
    }
}

impl Drop for Copy {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.root);
    }
}
