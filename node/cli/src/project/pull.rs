//! `commons pull` writes a project from an account.

use super::Result;
use super::adapters::connect;
use clap::Args;
use node_command::connect::ConnectArgs;
use node_command::failure::Failure;
use node_command::output;
use node_push::model::archive::Files;
use node_push::read::tree;
use std::path::{Component, Path, PathBuf};

#[derive(Args)]
pub struct Pull {
    /// The folder to write the project to
    #[arg(value_name = "DIR", default_value = ".")]
    folder: PathBuf,
    /// Replace files that exist and differ
    #[arg(long)]
    force: bool,
}

pub fn run(target: &ConnectArgs, asked: &Pull) -> Result<()> {
    let (files, warnings) = connect(target)?.pull()?;
    write(
        &asked.folder,
        &files,
        asked.force.then_some(()).ok_or("pass --force to replace it, or choose another folder"),
    )?;
    warnings.iter().for_each(|warning| output::remark(&output::one_line(&format!("warning: {warning}"))));
    Ok(())
}

/// Writes files into a folder, and prints their paths. If a file exists with other content and `may_replace` is an
/// error, nothing is written, and that error is shown as advice.
pub fn write(folder: &Path, files: &Files, may_replace: Result<(), &str>) -> Result<()> {
    let folder = folder.strip_prefix(".").unwrap_or(folder);
    for (path, content) in files {
        // File names come from the cluster, so check them against path traversal.
        if !path.components().all(|part| matches!(part, Component::Normal(_))) {
            return Err(Failure::Run(format!("{} is not inside the project", path.display())));
        }
        let path = folder.join(path);
        if let Err(advice) = may_replace
            && path.exists()
            && std::fs::read(&path).ok().as_ref() != Some(content)
        {
            return Err(Failure::Usage(format!("{} exists: {advice}", path.display())));
        }
    }
    tree::write(folder, files)?;
    files.keys().for_each(|path| output::line(&output::one_line(&format!("wrote {}", folder.join(path).display()))));
    Ok(())
}
