//! The [`Builder`], which configures a client's node addresses, credentials and deadline.

use crate::pool::Pool;
use crate::tls::Tls;
use crate::{Client, Error};
use std::time::Duration;

/// The address that a node listens on by default.
pub const NODE_DEFAULT: &str = "127.0.0.1:7070";

/// Configures and connects a [`Client`]. Create one with [`Client::builder`].
#[derive(Clone, Debug, Default)]
pub struct Builder {
    nodes: Vec<String>,
    token: Option<String>,
    deadline: Option<Duration>,
    agent: Option<String>,
    ca: Option<String>,
}

impl Client {
    /// Returns a builder, with which you can set several nodes, a token, a CA certificate or a deadline.
    pub fn builder() -> Builder {
        Builder::default()
    }

    /// Connects to the node at `HOST:PORT`. The token comes from `COMMONS_TOKEN` and the CA certificate from the file
    /// that `COMMONS_CA` names, if those variables are set.
    pub async fn connect(node: impl Into<String>) -> Result<Client, Error> {
        Client::builder().node(node).connect().await
    }
}

impl Builder {
    /// Adds the `HOST:PORT` of a node's RPC listener. If you add several, the client uses the first that answers. The
    /// default is the value of `COMMONS_NODE`, or else `127.0.0.1:7070`.
    ///
    /// The address may also be the `https://` URL of a node or of a proxy that passes WebSockets. All calls then go
    /// through that address, and need a secret token.
    pub fn node(mut self, address: impl Into<String>) -> Builder {
        self.nodes.push(address.into());
        self
    }

    /// Sets the API token. The default is the value of `COMMONS_TOKEN`, or else no token, which a node in dev mode
    /// accepts.
    pub fn token(mut self, token: impl Into<String>) -> Builder {
        self.token = Some(token.into());
        self
    }

    /// Sets the time limit of each call, including its retries. The default is 10 s, and longer values than 60 s are
    /// reduced to 60 s, except for functions. [`Client::with_deadline`] overrides it for individual calls.
    pub fn deadline(mut self, deadline: Duration) -> Builder {
        self.deadline = Some(deadline);
        self
    }

    /// Sets the program name and version that appear in the node's log.
    pub fn agent(mut self, agent: impl Into<String>) -> Builder {
        self.agent = Some(agent.into());
        self
    }

    /// Sets the cluster's CA certificate, in the PEM form that `commons secret ca` prints. The client then uses TLS and
    /// talks only to nodes of that cluster.
    ///
    /// The default is the file that `COMMONS_CA` names. Without either, the client does not use TLS, and nodes accept
    /// such connections only from their own machine. For a URL, this certificate replaces the public CAs.
    pub fn ca(mut self, pem: impl Into<String>) -> Builder {
        self.ca = Some(pem.into());
        self
    }

    /// Connects to the first node that answers and authenticates with the token.
    pub async fn connect(self) -> Result<Client, Error> {
        let env = |name| std::env::var(name).ok().filter(|value| !value.is_empty());
        let nodes = match self.nodes.is_empty() {
            true => vec![env("COMMONS_NODE").unwrap_or_else(|| NODE_DEFAULT.into())],
            false => self.nodes,
        };
        let token = self.token.or_else(|| env("COMMONS_TOKEN")).unwrap_or_default();
        let agent = self.agent.unwrap_or_else(|| concat!("commons-client/", env!("CARGO_PKG_VERSION")).into());
        let ca = match (self.ca, env("COMMONS_CA")) {
            (Some(pem), _) => Some(pem),
            (None, Some(path)) => {
                let unread = |why| Error::Unsendable(format!("COMMONS_CA names {path}, which cannot be read: {why}"));
                Some(charset::read(&path).map_err(unread)?)
            }
            (None, None) => None,
        };
        let tls = ca.map(|pem| Tls::new(&pem)).transpose()?;
        let pool = Pool::new(nodes, tls, token, agent);
        pool.first().await?;
        Ok(Client::new(pool, self.deadline))
    }
}
