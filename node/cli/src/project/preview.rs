//! `commons preview` pushes a project to a new account that expires and sends no mail.

use super::adapters::{TOOLS, Terminal, connect};
use super::{Result, build, push};
use crate::env_file::{self, Variable};
use clap::Args;
use node_command::connect::ConnectArgs;
use node_command::failure::Failure;
use node_command::output::{self, Format};
use node_push::commands::push::PushFlags;
use node_push::model::file::File;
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
    /// A .env file whose variables become the preview's secrets
    #[arg(long, value_name = "FILE")]
    secrets: Option<PathBuf>,
    /// Delete the preview now
    #[arg(long, conflicts_with_all = ["days", "secrets", "urls"])]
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

/// What a preview is filled with.
struct Content {
    file: File,
    secrets: Vec<Variable>,
    seed: Option<PathBuf>,
}

pub fn run(target: &ConnectArgs, asked: &Preview, format: Format) -> Result<()> {
    let content = (!asked.delete).then(|| read(asked)).transpose()?;
    let runtime = node_push::runtime()?;
    let owner = runtime.block_on(target.connect())?;
    let delete = |preview: String| {
        runtime.block_on(owner.call(DeletePreviewRequest { name: asked.name.clone(), preview, ..Default::default() }))
    };
    let Some(content) = content else {
        delete(String::new())?;
        output::remark(&format!("there is no preview {} now", asked.name));
        return Ok(());
    };
    build::run(&content.file, build::Apps::All)?;
    let request = CreatePreviewRequest { name: asked.name.clone(), ttl: asked.days * 86_400, ..Default::default() };
    let CreatePreviewResponse { account, secret: token, expires, earlier } = runtime.block_on(owner.call(request))?;
    let preview = ConnectArgs { other_token: Some(token.clone()), ..target.clone() };
    let urls = fill(&preview, &content, &asked.urls).inspect_err(|_| match delete(account.clone()) {
        Ok(_) => output::remark("the unfinished preview is deleted, and an earlier one of this name stays"),
        Err(why) => output::remark(&format!("the unfinished preview stays until it expires: {why}")),
    })?;
    earlier.into_iter().try_for_each(|earlier| delete(earlier).map(drop))?;
    output::remark(&format!("the preview is the account {account}, and is deleted after {} days", asked.days));
    output::show(format, &Printed { account, urls, expires, token }, |printed| printed.urls.join("\n"))
}

fn read(asked: &Preview) -> Result<Content> {
    let file = push::read(&asked.folder, None)?.for_preview()?;
    let mistakes = Project::outline(&TOOLS, &file).mistakes;
    if !mistakes.is_empty() {
        return Err(Failure::Usage(Vec::from_iter(mistakes.iter().map(ToString::to_string)).join("\n")));
    }
    let secrets = asked.secrets.as_deref().map(env_file::variables).transpose()?.unwrap_or_default();
    let mut missing = file.secret_keys();
    missing.retain(|key| secrets.iter().all(|secret| secret.name != *key));
    if !missing.is_empty() {
        let keys = Vec::from_iter(missing).join(", ");
        let advice = "Write test values into a .env file, and pass it as --secrets FILE";
        return Err(Failure::Usage(format!(
            "a preview has none of your secrets, and the project needs {keys}. {advice}"
        )));
    }
    Ok(Content { seed: file.seed()?, file, secrets })
}

/// Returns the addresses of the apps.
fn fill(preview: &ConnectArgs, Content { file, secrets, seed }: &Content, urls: &[String]) -> Result<Vec<String>> {
    node_push::runtime()?.block_on(async {
        let client = preview.connect().await?;
        for secret in secrets {
            env_file::store(&client, secret).await?;
        }
        Ok::<(), Failure>(())
    })?;
    let (account, report) = (connect(preview)?, Addresses::default());
    account.push(&account.identity()?, file, &PushFlags { urls: urls.into(), ..Default::default() }, &report)?;
    if let Some(seed) = seed {
        output::remark(&format!("running {}", seed.display()));
        account.seed(seed)?;
    }
    Ok(report.0.into_inner().expect("no thread has panicked"))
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
