//! Follows a page from top to bottom, as a reader would.

use crate::diff;
use crate::page::{Edit, Page, Step};
use crate::scripts::Scripts;
use crate::shell::Shell;
use anyhow::{Context, Result, ensure};
use std::fs;
use std::path::{Path, PathBuf};

struct Reader<'a> {
    name: &'a str,
    /// Node.js starts at the first script, so a page without scripts does not need it.
    scripts: Option<Scripts>,
    shell: Shell,
    edits: usize,
}

/// Takes the steps of the page `name`. Returns a report for each that failed, which begins with the page and the line.
pub async fn follow(commons: &Path, name: &str, page: &Page) -> Result<Vec<String>> {
    let shell = Shell::start(commons, page.nodes).await.with_context(|| format!("{name}: starting the nodes"))?;
    let mut reader = Reader { name, scripts: None, shell, edits: 0 };
    let mut failures = Vec::new();
    for step in &page.steps {
        let (at, expected) = match step {
            Step::Command(example) => (format!("{name}:{}\n$ {}", example.line, example.command), &*example.output),
            Step::Edit(edit) => (format!("{name}:{}\n{}", edit.line, edit.file), ""),
            Step::Script(script) => (format!("{name}:{}", script.line), &*script.output),
        };
        match reader.take(step).await {
            Ok(None) => {}
            Ok(Some(actual)) => failures.push(format!("{at}\nexpected:\n{expected}actual:\n{actual}")),
            Err(error) => {
                // The rest of the page depends on this step.
                failures.push(format!("{at}\n{error:#}"));
                break;
            }
        }
    }
    Ok(failures)
}

impl Reader<'_> {
    /// Returns what the step printed, if that differs from the page.
    async fn take(&mut self, step: &Step) -> Result<Option<String>> {
        match step {
            Step::Command(example) => self.shell.run(example).await,
            Step::Edit(edit) => self.edit(edit).await.map(|()| None),
            Step::Script(script) => {
                let scripts = match &mut self.scripts {
                    Some(scripts) => scripts,
                    none => none.insert(Scripts::start(&self.shell)?),
                };
                scripts.run(&mut self.shell, self.name, script, self.edits).await
            }
        }
    }

    async fn edit(&mut self, edit: &Edit) -> Result<()> {
        let folder = PathBuf::from(self.shell.environment().await?.remove("PWD").context("the shell has no PWD")?);
        let is_at_home = folder.canonicalize()?.starts_with(self.shell.home().canonicalize()?);
        ensure!(is_at_home, "the shell has left its home directory");
        let path = folder.join(&edit.file);
        let mut text = self.shell.with_real_addresses(&edit.text);
        if edit.is_diff {
            let old = fs::read_to_string(&path).context("cannot read the file that the diff changes")?;
            text = diff::apply(&old, &text).context("the diff does not apply")?;
        }
        self.edits += 1;
        fs::create_dir_all(path.parent().context("the file has no folder")?)?;
        fs::write(path, text).context("cannot save the file")
    }
}
