//! `commons push`.

use super::adapters::{Terminal, connect};
use super::{Result, build, watch};
use clap::Args;
use node_command::connect::ConnectArgs;
use node_command::failure::Failure;
use node_command::output::Format;
use node_push::commands::account::Account;
use node_push::commands::push::{PushFlags, WaitingEvents};
use node_push::model::file::File;
use node_push::model::package::ANY_INSTALLATION;
use std::path::{Path, PathBuf};

#[derive(Args)]
pub struct Push {
    /// The project's folder
    #[arg(value_name = "DIR", default_value = ".")]
    folder: PathBuf,
    /// Use the values of [environments.NAME] in the project file
    #[arg(long, value_name = "NAME")]
    env: Option<String>,
    /// Check the project and show the differences, but change nothing
    #[arg(long)]
    dry_run: bool,
    /// Push again whenever a file changes; new migrations run only in a push without --watch
    #[arg(long, conflicts_with_all = ["prune", "rerun"])]
    watch: bool,
    /// Remove what this project pushed earlier but no longer lists; records, files and events are kept
    #[arg(long)]
    prune: bool,
    /// Accept a new interface that can break the callers of this installation, or of any; may be repeated
    #[arg(long, value_name = "NAME", num_args = 0..=1, require_equals = true, default_missing_value = ANY_INSTALLATION)]
    breaking: Vec<String>,
    /// Run an unfinished or earlier migration again, even though some of its writes may then happen twice
    ///
    /// It also repeats the conversions that the restore of a database has undone.
    #[arg(long)]
    rerun: bool,
    /// Push despite an old checkout, another environment, a dropped field that may still be needed, code that may get outdated records, pinned runs of older code, values that do not fit a new type, or a rule that may admit other records
    #[arg(long)]
    force: bool,
    /// What a returning trigger does with the events that have waited for it since a rollback or a failed push
    #[arg(long, value_name = "CHOICE", value_parser = ["deliver", "discard"])]
    waiting_events: Option<String>,
    /// An address at which the apps' pages reach a node; may be repeated [default: the cluster's public URL]
    #[arg(long = "url", value_name = "URL", value_parser = url)]
    urls: Vec<String>,
}

pub(super) fn url(text: &str) -> Result<String, &'static str> {
    let is_url = sdk::fetch::Url::parse(text).is_ok();
    if is_url { Ok(text.trim_end_matches('/').into()) } else { Err("expected a URL such as https://n1.example.net") }
}

pub(super) fn read(folder: &Path, environment: Option<&str>) -> Result<File> {
    let file = File::read(folder)?.in_environment(environment)?;
    if file.is_package() {
        let advice = "Try it with `commons test`, or run `commons add FOLDER --as NAME` in a project and push that";
        return Err(Failure::Usage(format!(
            "a project with [service] is a package, which is not pushed itself. {advice}"
        )));
    }
    Ok(file)
}

pub fn run(target: &ConnectArgs, asked: &Push, format: Format) -> Result<()> {
    let read = || read(&asked.folder, asked.env.as_deref());
    let file = read();
    if !asked.watch {
        let file = file?;
        return push(&connect(target)?, &file, asked, format);
    }
    let (folder, account) = (file?.folder, connect(target)?);
    watch::follow(&folder, asked.env.as_deref(), || {
        if let Err(failure) = read().and_then(|file| push(&account, &file, asked, format)) {
            failure.report(format, Some(target));
        }
    })
}

fn push(account: &Account, file: &File, asked: &Push, format: Format) -> Result<()> {
    let me = account.identity()?;
    build::run(file, if asked.watch { build::Apps::Missing } else { build::Apps::All })?;
    let Push { dry_run, watch, prune, rerun, force, .. } = *asked;
    let (breaking, urls) = (asked.breaking.clone(), asked.urls.clone());
    let waiting_events = asked.waiting_events.as_deref().map(parse_waiting_events);
    let flags = PushFlags { dry_run, watch, prune, breaking, rerun, force, waiting_events, urls };
    Ok(account.push(&me, file, &flags, &Terminal(format))?)
}

pub(super) fn parse_waiting_events(word: &str) -> WaitingEvents {
    if word == "discard" { WaitingEvents::Discard } else { WaitingEvents::Deliver }
}
