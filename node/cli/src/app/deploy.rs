//! `commons app deploy` creates the app, or updates it if it exists, and waits until the deployment has ended.

use super::{ask, pack, summary};
use crate::function::deploy::{STATUS_READ_EVERY, variable};
use clap::Args;
use client::Client;
use node_command::failure::Failure;
use node_command::output;
use node_command::output::{Format, printable, text};
use node_command::spinner::Spinner;
use sdk::blob::PIECE_BYTES;
use serde_json::{Value, json};
use std::path::{Path, PathBuf};

/// When an existing app is deployed again, omitted options keep their current values.
#[derive(Args)]
pub struct Deploy {
    /// A folder, a .tar or .tar.gz archive, or one .html, .js, .ts or .wasm file
    #[arg(value_name = "DIR", required_unless_present = "repo", conflicts_with_all = ["repo", "branch", "path"])]
    source: Option<PathBuf>,
    /// The app's name [default: the name of the folder, file or repository]
    #[arg(long)]
    name: Option<String>,
    /// A git repository to deploy instead, such as github.com/example/site
    #[arg(long)]
    repo: Option<String>,
    /// The repository's branch [default: master, or else main]
    #[arg(long)]
    branch: Option<String>,
    /// The folder in the repository
    #[arg(long, value_name = "FOLDER")]
    path: Option<String>,
    /// Set an environment variable; NAME=secret:KEY refers to a secret, and NAME= removes it; may be repeated
    #[arg(long, value_name = "NAME=VALUE", value_parser = variable)]
    env: Vec<(String, String)>,
    /// What the app's code may call, such as db or wallet:Debit; may be repeated [default: none]
    #[arg(long, value_name = "SCOPE", value_delimiter = ',')]
    scope: Vec<String>,
}

/// A deployment whose files have been read.
pub struct Prepared {
    request: Value,
    archive: Option<Vec<u8>>,
}

impl Deploy {
    pub fn prepare(self) -> Result<Prepared, Failure> {
        let archive = self.source.as_deref().map(pack::archive).transpose().map_err(Failure::Usage)?;
        let named = self.source.and_then(|path| path.canonicalize().ok()).or(self.repo.clone().map(PathBuf::from));
        let request = json!({
            "name": self.name.or(named.as_deref().map(default_name)),
            "repo": self.repo,
            "branch": self.branch,
            "path": self.path,
            "env_vars": self.env.into_iter().collect::<Value>(),
            "scopes": self.scope,
        });
        Ok(Prepared { request, archive })
    }
}

fn default_name(path: &Path) -> String {
    let name = path.file_name().unwrap_or_default().to_string_lossy().to_lowercase();
    let stem = if path.is_file() { name.split('.').next().unwrap_or_default() } else { name.trim_end_matches(".git") };
    stem.replace(['_', '.', ' '], "-")
}

impl Prepared {
    pub async fn send(self, client: &Client, format: Format) -> Result<(), Failure> {
        let spinner = Spinner::start("deploying");
        let app = self.deploy(client).await?;
        drop(spinner);
        output::show(format, &app, |app| summary(&format!("deployed {}", text(app, "name")), app))
    }

    /// Returns the app once it is running.
    async fn deploy(mut self, client: &Client) -> Result<Value, Failure> {
        let name = text(&self.request, "name");
        if let Some(archive) = &self.archive {
            let upload = sdk::hex(&rand::random::<[u8; 16]>());
            for (piece, at) in archive.chunks(PIECE_BYTES).zip((0u64..).step_by(PIECE_BYTES)) {
                let content = wire::Bytes(piece.into());
                ask(client, "Upload", json!({ "name": name, "upload": upload, "at": at, "content": content })).await?;
            }
            self.request["upload"] = upload.into();
        }
        match ask(client, "Run", self.request.clone()).await {
            Err(error) if error.is(&wire::Reason::conflict("already_exists")) => {
                ask(client, "Update", self.request).await?
            }
            started => started?,
        };
        let mut reads = tokio::time::interval(STATUS_READ_EVERY);
        loop {
            reads.tick().await;
            let app = ask(client, "Status", json!({ "name": name })).await?["service"].take();
            match text(&app, "status").as_str() {
                "Running" => return Ok(app),
                "DeploymentError" => return Err(Failure::Run(printable(&text(&app, "error")))),
                _ => {}
            }
        }
    }
}
