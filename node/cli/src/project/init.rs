//! `commons init` writes a small project that works as it is.

use super::kinds::Files;
use super::{Result, pull};
use crate::output;
use clap::Args;
use std::path::PathBuf;

const TEMPLATE: [(&str, &str); 4] = [
    ("commons.toml", include_str!("template/commons.toml")),
    ("site/index.html", include_str!("template/index.html")),
    ("site/main.js", include_str!("template/main.js.txt")),
    ("tests/tasks.test.js", include_str!("template/tasks.test.js.txt")),
];
/// The allowed lengths of a project's name. The minimum is that of an app's name, and the maximum leaves room to append
/// a table's name.
const NAME_CHARS: std::ops::RangeInclusive<usize> = 3..=40;

#[derive(Args)]
pub struct Init {
    /// The project's folder; the project is named after it
    #[arg(value_name = "DIR", default_value = ".")]
    folder: PathBuf,
}

pub fn run(asked: &Init) -> Result<()> {
    let path = asked.folder.canonicalize().unwrap_or(asked.folder.clone());
    let files = files(&path.file_name().unwrap_or_default().to_string_lossy());
    pull::write(&asked.folder, &files, Err("choose another folder"))?;
    output::remark("with `commons dev` running, run `commons push` in the project's folder");
    Ok(())
}

/// Returns the project for a folder of this name.
pub fn files(folder: &str) -> Files {
    let words = folder.split(|letter: char| !letter.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
    let name = words.collect::<Vec<_>>().join("-").to_lowercase();
    let name = if NAME_CHARS.contains(&name.len()) { &name } else { "tasks" };
    let fill = |text: &str| text.replace("PROJECT", name).replace("DATABASE", &name.replace('-', "_"));
    TEMPLATE.iter().map(|(path, text)| (path.into(), fill(text).into())).collect()
}
