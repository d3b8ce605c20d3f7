//! `commons context` manages contexts. A *context* is a cluster's address, token and CA certificate, saved under a name
//! in a configuration file.

use super::connect::{ConnectArgs, env};
use super::failure::Failure;
use super::output::{self, Format, show};
use super::table::table;
use node_server::ingress::catalogue::did_you_mean;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::collections::BTreeMap;
use std::fs;
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

#[derive(clap::Subcommand)]
pub enum Verb {
    /// List the contexts; a star marks the current one
    List,
    /// Save --node, --token or --token-file, and --ca as a context
    Set {
        /// The context's name; an existing context of that name is replaced
        name: String,
    },
    /// Make a context current; --context, --node and COMMONS_NODE override it
    Use {
        /// The context's name
        #[arg(id = "existing", value_name = "NAME")]
        name: String,
    },
    /// Stop using the current context, so that commands go to the node on this machine
    Unset,
    /// Delete a context
    Delete {
        /// The context's name
        #[arg(id = "existing", value_name = "NAME")]
        name: String,
    },
}

/// The configuration file, which is at `COMMONS_CONFIG` or `~/.config/commons/config.toml`.
#[derive(Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Config {
    pub current: Option<String>,
    pub contexts: BTreeMap<String, Context>,
}

/// The settings for connecting to one cluster.
#[derive(Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Context {
    pub node: String,
    pub token: Option<String>,
    pub token_file: Option<PathBuf>,
    pub ca: Option<PathBuf>,
}

pub fn run(verb: Verb, target: &ConnectArgs, format: Format) -> Result<(), Failure> {
    let mut config = Config::load()?;
    let said = match verb {
        Verb::List => return config.list(format),
        Verb::Set { name } => {
            config.contexts.insert(name.clone(), Context::of(target.clone())?);
            format!("saved context {name}; select it with --context {name} or `commons context use {name}`")
        }
        Verb::Use { name } => {
            let node = config.get(&name)?.node.clone();
            let unless =
                if env("COMMONS_NODE").is_some() { ", except while COMMONS_NODE is set, as it is now" } else { "" };
            format!("commands now go to {} ({node}){unless}", config.current.insert(name))
        }
        Verb::Unset => {
            config.current = None;
            "there is no current context now".into()
        }
        Verb::Delete { name } => {
            config.get(&name)?;
            config.contexts.remove(&name);
            config.current.take_if(|current| *current == name);
            format!("deleted context {name}")
        }
    };
    let path = path().ok_or_else(|| Failure::Usage("HOME is not set: name a file with COMMONS_CONFIG".into()))?;
    config.save(&path).map_err(|why| Failure::Run(format!("{}: {why}", path.display())))?;
    output::remark(&said);
    Ok(())
}

impl Context {
    fn of(typed: ConnectArgs) -> Result<Context, Failure> {
        // The context will be used from other working directories.
        let absolute = |path: Option<PathBuf>| {
            let found = |path: PathBuf| {
                let absolute = fs::metadata(&path).and_then(|_| std::path::absolute(&path));
                absolute.map_err(|why| Failure::Usage(format!("{}: {why}", path.display())))
            };
            path.map(found).transpose()
        };
        let node = typed.node.ok_or_else(|| Failure::Usage("a context needs --node HOST:PORT".into()))?;
        Ok(Context { node, token: typed.token, token_file: absolute(typed.token_file)?, ca: absolute(typed.ca)? })
    }
}

impl Config {
    /// Reads the file. A missing file counts as an empty one.
    pub fn load() -> Result<Config, Failure> {
        let Some(path) = path().filter(|path| path.exists()) else { return Ok(Config::default()) };
        let text = wire::text_file::read(&path).map_err(|why| Failure::Usage(format!("{}: {why}", path.display())))?;
        toml::from_str(&text).map_err(|why: toml::de::Error| {
            // The parser's own message quotes the line, which may hold a token.
            let line =
                1 + text.bytes().take(why.span().map_or(0, |span| span.start)).filter(|byte| *byte == b'\n').count();
            Failure::Usage(format!("{}, line {line}: {}", path.display(), why.message()))
        })
    }

    pub fn get(&self, name: &str) -> Result<&Context, Failure> {
        self.contexts.get(name).ok_or_else(|| {
            let near = did_you_mean(name, self.contexts.keys().map(String::as_str));
            Failure::Usage(format!("there is no context {name:?}{near} (`commons context list` lists them)"))
        })
    }

    /// Replaces the file atomically. Only its owner can read it, because it may hold tokens.
    fn save(&self, path: &Path) -> io::Result<()> {
        // Neither a symbolic link nor a device such as /dev/null may be replaced by a file.
        let path = fs::canonicalize(path).unwrap_or_else(|_| path.into());
        if path.exists() && !path.is_file() {
            return Err(io::Error::other("not a regular file"));
        }
        path.parent().map_or(Ok(()), fs::create_dir_all)?;
        let draft = path.with_extension(format!("{:x}", rand::random::<u32>()));
        let mut file = fs::File::options().write(true).create_new(true).mode(0o600).open(&draft)?;
        file.write_all(toml::to_string(self).map_err(io::Error::other)?.as_bytes())?;
        file.sync_all()?;
        fs::rename(draft, path)
    }

    fn list(&self, format: Format) -> Result<(), Failure> {
        let all: Vec<_> = self.contexts.iter().map(|(name, one)| json!({"name": name, "node": one.node})).collect();
        let row = |(name, one): (&String, &Context)| {
            vec![if self.current.as_ref() == Some(name) { "*" } else { "" }.into(), name.clone(), one.node.clone()]
        };
        show(format, &json!({"current": self.current, "contexts": all}), |_| match self.contexts.is_empty() {
            true => "no contexts; add one: commons context set NAME --node HOST:PORT --token-file FILE".into(),
            false => table(&["", "context", "node"], self.contexts.iter().map(row)),
        })
    }
}

fn path() -> Option<PathBuf> {
    let folder = || env("XDG_CONFIG_HOME").or_else(|| Some(format!("{}/.config", env("HOME")?)));
    env("COMMONS_CONFIG").or_else(|| Some(format!("{}/commons/config.toml", folder()?))).map(PathBuf::from)
}
