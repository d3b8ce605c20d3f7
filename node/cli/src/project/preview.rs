//! `commons preview` pushes a project to a new account that expires and sends no mail.

use super::adapters::{TOOLS, Terminal, connect};
use super::{Result, build, push};
use clap::Args;
use node_command::connect::ConnectArgs;
use node_command::failure::Failure;
use node_command::output::{self, Format};
use node_push::commands::push::PushFlags;
use node_push::model::project::Project;
use node_push::{Change, Error, Reporter};
use node_server::accounts::api::{CreatePreviewRequest, CreatePreviewResponse, DeletePreviewRequest, PREVIEW_DAYS_MAX};
use serde::Serialize;
use std::path::PathBuf;
use std::sync::Mutex;

#[derive(Args)]
pub struct Preview {
    /// The preview's name, such as that of a branch; an earlier preview of this name is replaced
    name: String,
    /// The project's folder
    #[arg(value_name = "DIR", default_value = ".")]
    folder: PathBuf,
    /// The days after which the preview is deleted
    #[arg(long, value_name = "N", default_value_t = 7, value_parser = clap::value_parser!(i64).range(1..=PREVIEW_DAYS_MAX))]
    days: i64,
    /// Delete the preview now
    #[arg(long, conflicts_with_all = ["days", "urls"])]
    delete: bool,
    /// An address at which the apps' pages reach a node; may be repeated [default: the cluster's public URL]
    #[arg(long = "url", value_name = "URL", value_parser = push::url)]
    urls: Vec<String>,
}

/// What `--output json` prints. The text has only the addresses, because a pipeline's log may be public.
#[derive(Serialize)]
struct Printed {
    account: String,
    urls: Vec<String>,
    expires: wire::Rfc3339,
    token: String,
}

pub fn run(target: &ConnectArgs, asked: &Preview, format: Format) -> Result<()> {
    let (name, runtime) = (asked.name.clone(), node_push::runtime()?);
    if asked.delete {
        let request = DeletePreviewRequest { name, ..Default::default() };
        return runtime.block_on(async { Ok(target.connect().await?.call(request).await.map(drop)?) });
    }
    // The earlier preview stays if the project cannot be read or built.
    let file = push::read(&asked.folder, None)?.for_preview()?;
    let (seed, mistakes) = (file.seed()?, Project::outline(&TOOLS, &file).mistakes);
    if !mistakes.is_empty() {
        return Err(Failure::Usage(Vec::from_iter(mistakes.iter().map(ToString::to_string)).join("\n")));
    }
    let owner = runtime.block_on(target.connect())?;
    build::run(&file, build::Apps::All)?;
    let request = CreatePreviewRequest { name, ttl: asked.days * 86_400, ..Default::default() };
    let CreatePreviewResponse { account, secret: token, expires } = runtime.block_on(owner.call(request))?;

    let preview = connect(&ConnectArgs { other_token: Some(token.clone()), ..target.clone() })?;
    let report = Addresses::default();
    preview.push(
        &preview.identity()?,
        &file,
        &PushFlags { urls: asked.urls.clone(), ..Default::default() },
        &report,
    )?;
    if let Some(seed) = seed {
        output::remark(&format!("running {}", seed.display()));
        preview.seed(&seed)?;
    }
    output::remark(&format!("the preview is the account {account}, and is deleted after {} days", asked.days));
    let urls = report.0.into_inner().expect("no thread has panicked");
    output::show(format, &Printed { account, urls, expires, token }, |printed| printed.urls.join("\n"))
}

/// Collects the addresses of the apps that a push creates, and keeps its changes out of the standard output.
#[derive(Default)]
struct Addresses(Mutex<Vec<String>>);

impl Reporter for Addresses {
    fn change(&self, Change { action, path, url, .. }: &Change) -> Result<(), Error> {
        self.remark(format!("{action:6}  {path}  {url}").trim_end());
        if path.starts_with("apps.") && !url.is_empty() {
            self.0.lock().expect("no thread has panicked").push(url.to_string());
        }
        Ok(())
    }

    fn remark(&self, text: &str) {
        Terminal(Format::Table).remark(text);
    }

    fn activity(&self, name: &'static str) -> Box<dyn std::any::Any> {
        Terminal(Format::Table).activity(name)
    }
}
