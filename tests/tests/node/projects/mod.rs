//! Tests `commons push` and `commons pull` against a real node.

mod adoption;
mod apps;
mod conversions;
mod databases;
mod declared;
mod declared_triggers;
mod environments;
mod guards;
mod migrations;
mod noise;
mod previews;
mod record_features;
mod releases;
mod rollbacks;
mod round_trip;
mod safety;
mod sign_in;
mod trigger_loops;
mod triggers;
mod unlisted;
mod vectors;
mod workflows;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use std::path::PathBuf;
use tests::cli::{CommandOutput, commons_in};
use tests::http::Http;
use tests::{Node, Setup, Verb, binary};

pub async fn node() -> Result<Node> {
    Setup::new(Verb::Start)?.arg("--groups").arg("2").arg("--outbound").arg("private").start().await
}

/// A project's folder, and the account that it is pushed to.
#[derive(Clone)]
pub struct Project {
    pub folder: PathBuf,
    pub node: String,
    pub http: Http,
}

impl Project {
    /// Makes a folder and an account of this name.
    pub async fn new(node: &Node, name: &str) -> Result<Project> {
        node.caller().call_account("Create", json!({ "account": name })).await?;
        let http = node.caller().new_token(name, &["*", "account"]).await?;
        Ok(Project { folder: node.path(name), node: node.listen().to_string(), http })
    }

    /// Returns another folder for the same account.
    pub fn with_folder(&self, name: &str) -> Project {
        Project { folder: self.folder.with_file_name(name), ..self.clone() }
    }

    pub fn write(&self, path: &str, content: impl AsRef<[u8]>) -> Result<()> {
        let path = self.folder.join(path);
        std::fs::create_dir_all(path.parent().context("the path has no parent")?)?;
        Ok(std::fs::write(path, content)?)
    }

    pub fn arguments(&self, command: &str) -> Vec<String> {
        let token = self.http.token.clone().unwrap_or_default();
        let rest = [self.folder.display().to_string(), "--node".into(), self.node.clone(), "--token".into(), token];
        command.split(' ').map(String::from).chain(rest).collect()
    }

    pub fn run(&self, command: &str) -> Result<CommandOutput> {
        let env = vec![("COMMONS_WASM_CACHE", binary::wasm_cache()?.into())];
        commons_in(env, self.arguments(command).iter().map(String::as_str))
    }

    /// Runs a command that must succeed, and returns its output with single spaces between the words.
    pub fn done(&self, command: &str) -> Result<String> {
        let output = self.run(command)?;
        ensure!(output.code == Some(0), "{command}: {output:#?}");
        Ok(output.out.split_whitespace().collect::<Vec<_>>().join(" "))
    }

    /// Runs a command that must fail, and returns its errors.
    pub fn refused(&self, command: &str) -> Result<String> {
        let output = self.run(command)?;
        ensure!(matches!(output.code, Some(1 | 2)), "{command}: {output:#?}");
        Ok(output.err)
    }

    pub async fn call(&self, endpoint: &str, request: Value) -> Result<Value> {
        let (service, name) = endpoint.rsplit_once('.').context("expected SERVICE.Endpoint")?;
        self.http.call(&format!("/v1/{service}/{name}"), &request).await?.done().context(endpoint.to_string())
    }
}

#[track_caller]
pub fn assert_has(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "no {part:?} in:\n{text}");
    }
}
