//! Which node, and with which key.
//!
//! Flags win. The rest comes from a context or from the environment, never from both: a key is not shown to a cluster
//! it was not meant for.

use super::context::{Config, Context};
use super::failure::Failure;
use super::spinner::Spinner;
use clap::Args;
use client::Client;
use std::path::{Path, PathBuf};

/// Where the client looks when nobody says where.
const NODE_DEFAULT: &str = "127.0.0.1:7070";
const HEADING: &str = "Which cluster";

/// The node and the key to show it, as far as flags say.
#[derive(Args, Clone, Debug, Default)]
pub struct ConnectArgs {
    /// A cluster by the name that `commons context set` gave it
    #[arg(long, global = true, help_heading = HEADING, value_name = "NAME")]
    pub context: Option<String>,
    /// The node to ask, HOST:PORT [env: COMMONS_NODE, else the current context's, else 127.0.0.1:7070]
    #[arg(long, global = true, help_heading = HEADING, value_name = "ADDR")]
    pub node: Option<String>,
    /// The key to show it [env: COMMONS_TOKEN]
    #[arg(long, global = true, help_heading = HEADING, value_name = "KEY")]
    pub token: Option<String>,
    /// A file with the key, such as DIR/token of a node [env: COMMONS_TOKEN_FILE]
    #[arg(long, global = true, help_heading = HEADING, value_name = "FILE")]
    pub token_file: Option<PathBuf>,
    /// The cluster's CA certificate, for a node on another machine; `commons secret ca` there prints it [env: COMMONS_CA]
    #[arg(long, global = true, help_heading = HEADING, value_name = "FILE")]
    pub ca: Option<PathBuf>,
}

impl ConnectArgs {
    /// Was a node named on the command line? The environment alone does not make `services` and `describe` ask one.
    pub fn is_told(&self) -> bool {
        self.node().is_some() || self.context.is_some()
    }

    /// Was a node named at all?
    pub fn is_known(&self) -> bool {
        self.is_told() || env("COMMONS_NODE").is_some() || matches!(self.context(), Ok(Some(_)))
    }

    fn node(&self) -> Option<&str> {
        self.node.as_deref().filter(|node| !node.is_empty())
    }

    /// The node's address, as a client would take it.
    pub fn address(&self) -> Result<String, Failure> {
        Ok(self.resolve()?.node)
    }

    pub async fn connect(&self) -> Result<Client, Failure> {
        let Context { node, token, token_file, ca } = self.resolve()?;
        let token = match (token, token_file) {
            (None, Some(path)) => read("--token-file", &path)?.trim().into(),
            (token, _) => token.unwrap_or_default(),
        };
        let mut builder = Client::builder().agent(format!("commons/{}", node_server::VERSION)).node(node).token(token);
        if let Some(path) = ca {
            builder = builder.ca(read("--ca", &path)?);
        }
        let _spinner = Spinner::start("connecting");
        Ok(builder.connect().await?)
    }

    fn resolve(&self) -> Result<Context, Failure> {
        let mut found = self.context()?.unwrap_or_else(|| Context {
            node: env("COMMONS_NODE").unwrap_or_else(|| NODE_DEFAULT.into()),
            token: env("COMMONS_TOKEN"),
            token_file: env("COMMONS_TOKEN_FILE").map(PathBuf::from),
            ca: env("COMMONS_CA").map(PathBuf::from),
        });
        // An empty --token is most likely an unset variable: it must not fall back on a mightier key.
        if self.token.is_some() || self.token_file.is_some() {
            (found.token, found.token_file) =
                (self.token.clone().filter(|key| !key.is_empty()), self.token_file.clone());
        }
        Ok(Context { node: self.node().map_or(found.node, str::to_string), ca: self.ca.clone().or(found.ca), ..found })
    }

    /// The one that was named; else the current one, unless a node was named.
    fn context(&self) -> Result<Option<Context>, Failure> {
        if self.context.is_none() && (self.node().is_some() || env("COMMONS_NODE").is_some()) {
            return Ok(None);
        }
        let config = Config::load()?;
        let Some(name) = self.context.as_ref().or(config.current.as_ref()) else { return Ok(None) };
        // Either guess could act as the wrong account, or on the wrong cluster.
        if let Some(set) = ["COMMONS_TOKEN", "COMMONS_TOKEN_FILE"].into_iter().find(|name| env(name).is_some())
            && self.context.is_none()
        {
            let how = format!("say --context {name} for its own key, or --node for that of {set}");
            return Err(Failure::Usage(format!("{set} is set and {name} is the current context: {how}")));
        }
        config.get(name).cloned().map(Some)
    }
}

/// A variable of the environment, unless it is empty.
pub fn env(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|value| !value.is_empty())
}

fn read(flag: &str, path: &Path) -> Result<String, Failure> {
    std::fs::read_to_string(path).map_err(|why| Failure::Usage(format!("{flag} {}: {why}", path.display())))
}
