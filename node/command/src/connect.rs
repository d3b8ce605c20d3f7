//! This module decides which node a command connects to, and with which token.
//!
//! Flags take precedence. Everything else comes either from a context or from the environment, and never from both, so
//! that a token is not sent to a cluster that it was not meant for. If nothing names a node and the token file is in the
//! data directory of a running node, that node is tried before the default address.

use super::context_file::{Config, Context};
use super::env::env;
use super::failure::Failure;
use super::local_nodes::{self, LocalNode};
use super::spinner::Spinner;
use clap::{Args, Subcommand};
use client::Client;
use client::tunnel::{PROXY, Proxied, Transport};
use cluster::trust::file as secrets;
use node_server::bootstrap::{secret_source, token};
use sdk::describe::Described;
use serde_json::json;
use std::path::{Path, PathBuf};

/// The node to connect to if none is named.
const NODE_DEFAULT: &str = "127.0.0.1:7070";
const HEADING: &str = "Connection options";

/// The flags that choose the node and the token.
#[derive(Args, Clone, Debug, Default)]
pub struct ConnectArgs {
    /// Use the settings that `commons context set` saved under this name
    #[arg(long, global = true, help_heading = HEADING, value_name = "NAME")]
    pub context: Option<String>,
    /// The node to connect to, as HOST:PORT or https://HOST [env: COMMONS_NODE] [default: the current context, the
    /// node whose DIR/token is the --token-file, or 127.0.0.1:7070]
    #[arg(long, global = true, help_heading = HEADING, value_name = "ADDR")]
    pub node: Option<String>,
    /// The token to authenticate with [env: COMMONS_TOKEN]
    #[arg(long, global = true, help_heading = HEADING, value_name = "TOKEN")]
    pub token: Option<String>,
    /// A file that holds the token, such as `token` in a node's data directory [env: COMMONS_TOKEN_FILE]
    #[arg(long, global = true, help_heading = HEADING, value_name = "FILE")]
    pub token_file: Option<PathBuf>,
    /// The cluster's CA certificate, needed for a HOST:PORT on another machine; `commons secret ca` prints it. For a
    /// URL, it replaces the public CAs [env: COMMONS_CA]
    #[arg(long, global = true, help_heading = HEADING, value_name = "FILE")]
    pub ca: Option<PathBuf>,
    /// The installation whose services are called instead of the account's.
    #[arg(skip)]
    pub installation: Option<String>,
    /// Whether the user has written the call. The request log hides those that a command makes for its own work.
    #[arg(skip)]
    pub is_direct_call: bool,
    /// A token that is sent in place of the given one, to the same node.
    #[arg(skip)]
    pub other_token: Option<String>,
}

// A command that can also act inside an installation. A doc comment would replace the command's help text.
#[derive(Args)]
#[command(arg_required_else_help = true)]
pub struct Inside<Verb: Subcommand> {
    /// Act inside this installed package, whose endpoints are the function commons-main; needs the scope package
    #[arg(long, global = true, value_name = "NAME", value_parser = installation_name)]
    pub installation: Option<String>,
    #[command(subcommand)]
    pub verb: Verb,
}

fn installation_name(name: &str) -> Result<String, String> {
    service_package::check_name(name).map(|()| name.into()).map_err(|error| error.detail)
}

impl ConnectArgs {
    /// Returns whether the command line names a node. Only then do `services` and `describe` connect to one.
    pub fn is_told(&self) -> bool {
        self.node().is_some() || self.context.is_some()
    }

    /// Returns whether the command line, the environment or the current context names a node.
    pub fn is_known(&self) -> bool {
        self.is_told() || env("COMMONS_NODE").is_some() || matches!(self.context(), Ok(Some(_)))
    }

    fn node(&self) -> Option<&str> {
        self.node.as_deref().filter(|node| !node.is_empty())
    }

    /// Returns the address of the node to connect to.
    pub fn address(&self) -> Result<String, Failure> {
        Ok(self.resolve()?.node)
    }

    /// Returns the token that calls are made with, if there is one.
    pub fn resolved_token(&self) -> Option<String> {
        self.resolve().and_then(|context| token_of(&context)).ok().filter(|token| !token.is_empty())
    }

    /// Returns the file of the certificate authority that the connection trusts, if one is given.
    pub fn resolved_ca(&self) -> Option<PathBuf> {
        self.resolve().ok()?.ca
    }

    pub fn inside(&self, installation: Option<String>) -> ConnectArgs {
        ConnectArgs { installation, ..self.clone() }
    }

    pub async fn connect(&self) -> Result<Client, Failure> {
        let client = self.connect_to_account().await?;
        Ok(self.installation.iter().fold(client, |client, name| client.inside(name)))
    }

    async fn connect_to_account(&self) -> Result<Client, Failure> {
        let context = self.resolve()?;
        let token = self.other_token.clone().map_or_else(|| token_of(&context), Ok)?;
        let ca = context.ca.as_ref().map(|path| read("--ca", path)).transpose()?;
        let agent = if self.is_direct_call { "commons" } else { "commons-tool" };
        let connect = |node: String, ca: Option<String>| {
            let builder = Client::builder().agent(format!("{agent}/{}", node_server::VERSION)).node(node).token(&token);
            ca.into_iter().fold(builder, |builder, ca| builder.ca(ca)).connect()
        };
        let _spinner = Spinner::start("connecting");
        let token_file = context.token_file.as_deref().filter(|_| context.token.is_none() && !self.is_known());
        let Some(local) = token_file.and_then(LocalNode::of_token_file) else {
            return Ok(connect(context.node, ca).await?);
        };
        match connect(local.address.to_string(), ca.clone().or_else(|| local.ca())).await {
            // The recorded address may be stale, or valid only inside a container.
            Err(error) if !matches!(error, client::Error::Answered(_)) => {
                Ok(connect(context.node, ca).await.map_err(|_| error)?)
            }
            answered => Ok(answered?),
        }
    }

    /// Returns what to do when no node can be reached.
    pub fn unreachable_advice(&self) -> String {
        if self.address().is_ok_and(|address| address.contains("://")) {
            return "the URL must be a node's, not an app's. A proxy must pass WebSockets, and a private CA needs --ca"
                .into();
        }
        if self.is_known() {
            return "is a node running there? It must be the node's --listen address, or its --http address as a URL"
                .into();
        }
        let program = std::env::current_exe().unwrap_or_default();
        let has_token = self.resolve().is_ok_and(|context| context.token.is_some() || context.token_file.is_some());
        local_nodes::advice(Path::new("/proc"), program.file_name().unwrap_or_default()).unwrap_or_else(|| {
            // `commons dev` needs no token, so a user who has a token is looking for a different node.
            let start = if has_token { "Start it" } else { "Start one with `commons dev`" };
            format!("is a node running there? {start}, or choose another with --node")
        })
    }

    fn resolve(&self) -> Result<Context, Failure> {
        let mut found = self.context()?.unwrap_or_else(|| Context {
            node: env("COMMONS_NODE").unwrap_or_else(|| NODE_DEFAULT.into()),
            token: env("COMMONS_TOKEN"),
            token_file: env("COMMONS_TOKEN_FILE").map(PathBuf::from),
            ca: env("COMMONS_CA").map(PathBuf::from),
        });
        // An empty --token is most likely an unset variable: it must not fall back to a more powerful token.
        if self.token.is_some() || self.token_file.is_some() {
            (found.token, found.token_file) =
                (self.token.clone().filter(|key| !key.is_empty()), self.token_file.clone());
        }
        Ok(Context { node: self.node().map_or(found.node, str::to_string), ca: self.ca.clone().or(found.ca), ..found })
    }

    /// Returns the context that `--context` names, or else the current context unless a node is named.
    fn context(&self) -> Result<Option<Context>, Failure> {
        if self.context.is_none() && (self.node().is_some() || env("COMMONS_NODE").is_some()) {
            return Ok(None);
        }
        let config = Config::load()?;
        let Some(name) = self.context.as_ref().or(config.current.as_ref()) else { return Ok(None) };
        // A token variable conflicts with the context. Silently preferring either one could make the command act as the
        // wrong account, or on the wrong cluster.
        if let Some(set) = ["COMMONS_TOKEN", "COMMONS_TOKEN_FILE"].into_iter().find(|name| env(name).is_some())
            && self.context.is_none()
        {
            let how = format!("pass --context {name} to use the context's token, or --node to use {set}");
            return Err(Failure::Usage(format!("{set} is set and {name} is the current context: {how}")));
        }
        config.get(name).cloned().map(Some)
    }
}

/// Makes the connections of this process to nodes' URLs follow `HTTPS_PROXY`.
pub fn use_https_proxy() {
    fn open(server: String) -> Option<Proxied> {
        let opening = node_egress::through_https_proxy(server)?;
        Some(Box::pin(async { Ok(Box::new(opening.await?) as Box<dyn Transport>) }))
    }
    let _ = PROXY.set(open);
}

fn token_of(context: &Context) -> Result<String, Failure> {
    match (&context.token, &context.token_file) {
        (None, Some(path)) => read_token(path),
        // A token that was passed as `$(cat FILE)` may still have the file's byte order mark and carriage return.
        (token, _) => Ok(token.as_deref().unwrap_or_default().trim_start_matches('\u{feff}').trim().into()),
    }
}

/// Reads a token file. `DIR/token` also stands for the encrypted token of a node that has a secret source.
fn read_token(path: &Path) -> Result<String, Failure> {
    let is_absent = path.ends_with(token::FILE) && !path.exists();
    match path.parent().filter(|data| is_absent && secrets::is_encrypted(&data.join(secrets::FILE))) {
        Some(data) => secret_source::operator_token(data, None).map_err(|why| {
            let path = path.display();
            Failure::Usage(format!(
                "--token-file {path}: cannot decrypt the token. Set COMMONS_TOKEN to the output of `commons secret \
                 token --data DIR`, which says: {why}"
            ))
        }),
        None => Ok(read("--token-file", path)?.trim().into()),
    }
}

fn read(flag: &str, path: &Path) -> Result<String, Failure> {
    charset::read(path).map_err(|why| Failure::Usage(format!("{flag} {}: {why}", path.display())))
}

/// Fetches the catalogue from the node.
pub async fn services_of_node(target: &ConnectArgs) -> Result<Vec<Described>, Failure> {
    // The node builds the schemas of all services for the first such call, which is slow when it is busy.
    let client = target.connect().await?.with_deadline(node_server::deadline::DEADLINE_MAX);
    let services = client.call_json("_", "Services", &json!({})).await?;
    serde_json::from_value(services).map_err(|why| Failure::Run(format!("the node's catalogue cannot be read: {why}")))
}
