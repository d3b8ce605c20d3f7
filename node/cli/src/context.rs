//! `commons context` manages contexts. A *context* is a cluster's address, token and CA certificate, saved under a name
//! in a configuration file.

use node_command::connect::ConnectArgs;
use node_command::context_file::{Config, Context, path};
use node_command::env::env;
use node_command::failure::Failure;
use node_command::output;
use node_command::output::{Format, show};
use node_command::table::table;
use serde_json::json;
use std::fs;
use std::path::PathBuf;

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

pub fn run(verb: Verb, target: &ConnectArgs, format: Format) -> Result<(), Failure> {
    let mut config = Config::load()?;
    let said = match verb {
        Verb::List => return list(&config, format),
        Verb::Set { name } => {
            config.contexts.insert(name.clone(), context_of(target.clone())?);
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

fn context_of(typed: ConnectArgs) -> Result<Context, Failure> {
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

fn list(config: &Config, format: Format) -> Result<(), Failure> {
    let all: Vec<_> = config.contexts.iter().map(|(name, one)| json!({"name": name, "node": one.node})).collect();
    let row = |(name, one): (&String, &Context)| {
        vec![if config.current.as_ref() == Some(name) { "*" } else { "" }.into(), name.clone(), one.node.clone()]
    };
    show(format, &json!({"current": config.current, "contexts": all}), |_| match config.contexts.is_empty() {
        true => "no contexts; add one: commons context set NAME --node HOST:PORT --token-file FILE".into(),
        false => table(&["", "context", "node"], config.contexts.iter().map(row)),
    })
}
