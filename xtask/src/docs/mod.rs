//! `cargo xtask docs [DIR]`: renders the manual as a searchable site with mdBook.
//!
//! The site holds `docs/README.md` and every file that its links lead to, directly or not. Each file keeps its path in
//! the repository, so links work unchanged, even those that leave `docs/`.

#[path = "../../../node/server/src/manual/visible.rs"]
mod visible;

use crate::tidy::links::linked_paths;
use crate::{paths, process, tools};
use anyhow::{Context, Result, bail};
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

const MDBOOK_VERSION: &str = "0.5.2";
const CONTENTS: &str = "docs/README.md";
/// mdBook's default preprocessors would rename each `README.md`, and so break the links to it.
const CONFIG: &str = r#"
book.title = "Commons"
build.use-default-preprocessors = false

[output.html]
no-section-label = true
fold.enable = true
playground.runnable = false
print.enable = false
"#;
/// Replaces mdBook's copy of the first page, whose relative links do not work from the site's root.
const INDEX: &str = r#"<!doctype html><meta http-equiv="refresh" content="0; url=docs/README.html">"#;

/// The text of each Markdown page, by its path in the repository.
type Pages = BTreeMap<String, String>;

pub fn run(args: &[String]) -> Result<()> {
    let dir = match args {
        [] => paths::root().join("target/docs"),
        [dir] if !dir.starts_with('-') => PathBuf::from(dir),
        _ => bail!("cargo xtask docs [DIR]"),
    };
    let mdbook = tools::cargo_subcommand("mdbook", MDBOOK_VERSION)?.join("mdbook");
    let book = tempfile::tempdir()?;
    let pages = copy_linked_files(&book.path().join("src"))?;
    write(&book.path().join("src/SUMMARY.md"), summary(&pages))?;
    write(&book.path().join("book.toml"), CONFIG)?;
    // mdBook empties the directory that it writes to, so it must not be given the user's.
    process::run(Command::new(mdbook).arg("build").arg(book.path()))?;
    fs::create_dir_all(&dir).with_context(|| format!("cannot create {}", dir.display()))?;
    process::run(Command::new("cp").arg("-R").arg(book.path().join("book/.")).arg(&dir))?;
    write(&dir.join("index.html"), INDEX)?;
    println!("{}", dir.join("index.html").display());
    Ok(())
}

/// Copies the table of contents and all files that its links lead to, and returns the pages among them.
fn copy_linked_files(to: &Path) -> Result<Pages> {
    let (mut pages, mut seen) = (Pages::new(), BTreeSet::new());
    let mut waiting = vec![CONTENTS.to_string()];
    while let Some(path) = waiting.pop() {
        if !seen.insert(path.clone()) {
            continue;
        }
        let source = paths::root().join(&path);
        let unreadable = || format!("cannot read {path}; `cargo xtask tidy` finds broken links");
        if source.is_dir() {
            let mut names = Vec::new();
            for entry in fs::read_dir(&source)? {
                names.push(entry?.file_name().to_string_lossy().into_owned());
            }
            names.sort();
            write(&to.join(&path).join("index.html"), format!("<h1>{path}</h1><pre>{}</pre>", names.join("\n")))?;
        } else if path.ends_with(".md") {
            let text = visible::text(&fs::read_to_string(&source).with_context(unreadable)?);
            write(&to.join(&path), &text)?;
            waiting.extend(linked_paths(&path, &text));
            pages.insert(path, text);
        } else {
            write(&to.join(&path), fs::read(&source).with_context(unreadable)?)?;
        }
    }
    Ok(pages)
}

/// Returns mdBook's list of chapters, with the sections and the order of the table of contents.
fn summary(pages: &Pages) -> String {
    let chapter = |path: &str| {
        let title = pages[path].lines().find_map(|line| line.strip_prefix("# "));
        format!("- [{}]({path})\n", title.unwrap_or(path))
    };
    let mut unlisted: BTreeSet<&str> = pages.keys().map(String::as_str).filter(|path| *path != CONTENTS).collect();
    let mut summary = chapter(CONTENTS);
    for line in pages[CONTENTS].lines() {
        if let Some(heading) = line.strip_prefix("## ") {
            summary.push_str(&format!("\n# {heading}\n\n"));
        }
        for path in linked_paths(CONTENTS, line) {
            if !unlisted.remove(path.as_str()) {
                continue;
            }
            summary.push_str(&chapter(&path));
            // The pages of a folder go below the page that introduces it: `services.md` or `internals/README.md`.
            let folder = format!("{}/", path.trim_end_matches("/README.md").trim_end_matches(".md"));
            for inner in unlisted.extract_if(.., |inner| inner.starts_with(&folder)) {
                summary.push_str(&format!("  {}", chapter(inner)));
            }
        }
    }
    summary.push_str("\n# Appendix\n\n- [Other pages of the repository]()\n");
    summary.extend(unlisted.into_iter().map(|path| format!("  {}", chapter(path))));
    summary
}

fn write(path: &Path, content: impl AsRef<[u8]>) -> Result<()> {
    fs::create_dir_all(path.parent().unwrap_or(path))?;
    fs::write(path, content).with_context(|| format!("cannot write {}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_page_is_listed_once_in_the_order_of_the_contents() {
        let pages = [
            (CONTENTS, "# Manual\n[b](b.md#part)\n## More\n[a](a.md), [b](b.md) and [a picture](c.png)\n"),
            ("docs/a.md", "# A"),
            ("docs/b.md", "# B"),
            ("docs/b/c.md", "# C"),
            ("SECURITY.md", "# Security"),
        ];
        let pages = Pages::from(pages.map(|(path, text)| (path.to_string(), text.to_string())));
        let expected = "- [Manual](docs/README.md)\n- [B](docs/b.md)\n  - [C](docs/b/c.md)\n\n# More\n\n- [A](docs/a.md)\n\n\
                        # Appendix\n\n- [Other pages of the repository]()\n  - [Security](SECURITY.md)\n";
        assert_eq!(summary(&pages), expected);
    }
}
