//! `commons releases` and `commons rollback`.

use super::Result;
use super::adapters::{Terminal, connect};
use super::push::parse_waiting_events;
use crate::function::rows;
use clap::Args;
use node_command::connect::ConnectArgs;
use node_command::output;
use node_command::output::Format;
use node_push::commands::rollback::RollbackFlags;
use node_push::model::file;
use node_push::model::history::Release;
use serde_json::{Value, json};
use std::path::{Path, PathBuf};

const CHANGES_SHOWN: usize = 3;

#[derive(Args)]
pub struct Rollback {
    /// The project's folder, which only names the project [default: this folder, or the account's only project]
    #[arg(value_name = "DIR")]
    folder: Option<PathBuf>,
    /// Check the data and show the differences, but change nothing
    #[arg(long)]
    dry_run: bool,
    /// Roll back even though the data no longer fits the previous release, or a rule may then admit more
    #[arg(long)]
    force: bool,
    /// What a returning trigger does with the events since its removal
    #[arg(long, value_name = "CHOICE", value_parser = ["deliver", "discard"])]
    waiting_events: Option<String>,
}

pub fn roll_back(target: &ConnectArgs, asked: &Rollback, format: Format) -> Result<()> {
    let folder = asked.folder.clone().or_else(|| Path::new(file::NAME).exists().then(|| ".".into()));
    let waiting_events = asked.waiting_events.as_deref().map(parse_waiting_events);
    let flags = RollbackFlags { folder, dry_run: asked.dry_run, force: asked.force, waiting_events };
    Ok(connect(target)?.roll_back(&flags, &Terminal(format))?)
}

pub fn list(target: &ConnectArgs, format: Format) -> Result<()> {
    let releases = connect(target)?.releases()?;
    output::show(format, &json!({ "releases": releases }), |_| {
        if releases.is_empty() {
            return "The account has no releases. `commons push` makes one.".into();
        }
        let fields = ["number", "project", "status", "time", "token", "commit", "changes"];
        rows(&releases.iter().map(row).collect(), &fields)
    })
}

fn row(release: &Release) -> Value {
    let undone = release.undoes.map(|number| format!("roll back {number}"));
    let mut changes: Vec<_> = undone.into_iter().chain(release.changes.iter().take(CHANGES_SHOWN).cloned()).collect();
    changes.extend((release.changes.len() > CHANGES_SHOWN).then(|| "and more".into()));
    let (hash, mark) = release.commit.split_at(release.commit.find('-').unwrap_or(release.commit.len()));
    let mut row = json!(release);
    (row["commit"], row["changes"]) = (format!("{hash:.8}{mark}").into(), changes.join(", ").into());
    row
}
