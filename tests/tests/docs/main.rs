//! Runs the examples of the README and the manual against real nodes, and compares their output.
//!
//! `CONTRIBUTING.md` describes how a page shows commands, files, diffs and scripts, under "The manual".
//! Each page gets one bash and a fresh `commons dev` of one node, or of N (0 for none) with `<!-- test nodes: N -->`.
//!
//! Set `DOCS_PAGE` to a part of a file name to run only that page.

mod asvs;
mod diff;
mod markdown;
mod mechanism;
mod page;
mod reader;
mod released;
mod scripts;
mod shell;

use anyhow::{Context, Result, ensure};
use page::Page;
use std::path::{Path, PathBuf};

/// These pages show commands that build or measure the source tree, which the test cannot run.
const ABOUT_THE_SOURCE: [&str; 2] = ["performance.md", "reliability.md"];

#[tokio::test]
async fn readme_examples_print_the_documented_output() -> Result<()> {
    check(vec![root().join("README.md")]).await
}

#[tokio::test]
async fn introduction_examples_print_the_documented_output() -> Result<()> {
    check(pages_in("docs")?).await
}

/// The first stage has no script engine, so the page tells its reader to wait for the whole build before the endpoint.
#[tokio::test]
async fn getting_started_works_with_the_first_stage_of_the_build() -> Result<()> {
    let name = "docs/getting-started.md";
    let text = std::fs::read_to_string(root().join(name))?;
    let (beginning, _) = text.split_once("\n## Add an endpoint\n").context("the section on endpoints is missing")?;
    let page = Page::parse(name, beginning)?;
    let failures = reader::follow(&tests::binary::example("first-stage")?, name, &page).await?;
    ensure!(failures.is_empty(), "the actual output differs from the manual:\n\n{}", failures.join("\n\n"));
    Ok(())
}

#[tokio::test]
async fn guide_examples_print_the_documented_output() -> Result<()> {
    check(pages_in("docs/guides")?).await
}

#[tokio::test]
async fn reference_examples_print_the_documented_output() -> Result<()> {
    check(pages_in("docs/reference")?).await
}

#[tokio::test]
async fn operations_examples_print_the_documented_output() -> Result<()> {
    check(pages_in("docs/operations")?).await
}

/// Two pages run the example program, so their Rust blocks are tested as long as they quote that program.
#[test]
fn the_guide_to_workers_quotes_the_example_that_it_runs() -> Result<()> {
    let without_layout = |code: &str| code.split_whitespace().collect::<String>().replace(",}", "}");
    let program = without_layout(&std::fs::read_to_string(root().join("client/examples/counter.rs"))?);
    for name in ["docs/guides/actor-workers.md", "docs/first-cluster.md"] {
        let guide = std::fs::read_to_string(root().join(name))?;
        let blocks: Vec<&str> = guide.split("```").filter_map(|part| part.strip_prefix("rust\n")).collect();
        ensure!(!blocks.is_empty(), "{name} has no Rust blocks");
        for item in blocks.iter().flat_map(|block| block.split("\n\n")) {
            ensure!(program.contains(&without_layout(item)), "{name}: counter.rs does not contain:\n{item}");
        }
    }
    Ok(())
}

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

fn pages_in(folder: &str) -> Result<Vec<PathBuf>> {
    let mut pages = Vec::new();
    for entry in std::fs::read_dir(root().join(folder))? {
        let path = entry?.path();
        let is_markdown = path.extension().is_some_and(|extension| extension == "md");
        if is_markdown && !ABOUT_THE_SOURCE.iter().any(|name| path.ends_with(name)) {
            pages.push(path);
        }
    }
    pages.sort();
    Ok(pages)
}

async fn check(paths: Vec<PathBuf>) -> Result<()> {
    check_with(&tests::binary::commons()?, paths).await
}

/// Runs the pages one after another, and reports every difference on all of them.
async fn check_with(commons: &Path, paths: Vec<PathBuf>) -> Result<()> {
    let only = std::env::var("DOCS_PAGE").unwrap_or_default();
    let (mut examples, mut failures) = (0, Vec::new());
    for path in paths {
        let name = path.strip_prefix(root())?.display().to_string();
        let page = Page::parse(&name, &std::fs::read_to_string(&path)?)?;
        examples += page.steps.len();
        if !page.steps.is_empty() && name.contains(&only) {
            failures.extend(reader::follow(commons, &name, &page).await?);
        }
    }
    ensure!(examples > 0, "no examples were found");
    ensure!(failures.is_empty(), "the actual output differs from the manual:\n\n{}", failures.join("\n\n"));
    Ok(())
}
