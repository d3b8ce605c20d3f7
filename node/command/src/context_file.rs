//! The configuration file that holds the contexts, which `commons context` edits.

use super::env::env;
use super::failure::Failure;
use node_server::ingress::catalogue::did_you_mean;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fs;
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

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

impl Config {
    /// Reads the file. A missing file counts as an empty one.
    pub fn load() -> Result<Config, Failure> {
        let Some(path) = path().filter(|path| path.exists()) else { return Ok(Config::default()) };
        let text = charset::read(&path).map_err(|why| Failure::Usage(format!("{}: {why}", path.display())))?;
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
    pub fn save(&self, path: &Path) -> io::Result<()> {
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
}

pub fn path() -> Option<PathBuf> {
    let folder = || env("XDG_CONFIG_HOME").or_else(|| Some(format!("{}/.config", env("HOME")?)));
    env("COMMONS_CONFIG").or_else(|| Some(format!("{}/commons/config.toml", folder()?))).map(PathBuf::from)
}
