//! Gives the pages of an account that is restored under another name a publishable token of that account.
//!
//! `commons push` puts the token into `commons.js` and `commons.json`. The account cannot deploy yet, and a rollback
//! must not bring the old token back, so the stored content of every version is changed in place. A version's files are
//! ranges of one blob. The module keeps its length, because its comment makes room for a longer token, and
//! `commons.json` becomes the range of the module that holds the same JSON.

use super::{Backup, Restorer};
use crate::account_data::calls::{found, read_rows, text, value_of};
use crate::account_data::{send, sha256};
use crate::failure::Failure;
use actors::env::{Env, SystemEnv};
use actors::system::account_data::{ImportRequest, Portable};
use node_server::accounts::api::{CreatePublishableTokenRequest, ListTokensRequest, RevokeTokenRequest};
use sdk::blob::PIECE_BYTES;
use serde_json::Value;
use std::collections::BTreeMap;
use std::ops::Range;

const SERVICE: &str = "app";
/// The text that precedes the JSON in the module.
const DECLARATION: &str = "export const { nodes, token } = ";
/// What pages get instead of a revoked token. Every node refuses it, whereas dev mode accepts a call without a token.
const REVOKED: &str = "cmn_revoked";

/// The stored row of a static file.
struct File {
    row: Portable,
    path: String,
    range: Range<usize>,
}

/// Replaces the token in the imported apps, and returns the lines for the report.
pub async fn replace_tokens(restorer: &Restorer<'_>, backup: &Backup) -> Result<Vec<String>, Failure> {
    let (lock, mut files, mut pieces) = (restorer.lock, Vec::<File>::new(), Vec::<Portable>::new());
    read_rows(&backup.client, restorer.account, SERVICE, |row| files.extend(File::of_client(row))).await?;
    if files.is_empty() {
        return Ok(vec![]);
    }
    let keep = |row: Portable| {
        if files.iter().any(|file| file.range_in(&row).is_some()) {
            pieces.push(row);
        }
    };
    read_rows(&backup.client, restorer.account, SERVICE, keep).await?;

    let (mut tokens, mut rows) = (BTreeMap::<&str, String>::new(), vec![]);
    for module in files.iter().filter(|file| file.path.ends_with(".js")) {
        let old: Vec<u8> = module.bytes(&mut pieces).into_iter().map(|byte| *byte).collect();
        let Some((mut config, rest)) = parse(&old) else { continue };
        let (app, length) = (module.row.entity.as_str(), old.len());
        let token = match tokens.get(app) {
            Some(token) => token.clone(),
            None => create_token(restorer, backup, app).await?,
        };
        config["token"] = token.as_str().into();
        tokens.insert(app, token);
        let config = config.to_string();
        let mut new = format!("{DECLARATION}{config};\n{rest}").into_bytes();
        if new.len() > length {
            return Err(Failure::Run(format!(
                "app {app}: {} has no room for a token: use a shorter name",
                module.path
            )));
        }
        new.resize(length, b' ');
        module.bytes(&mut pieces).into_iter().zip(&new).for_each(|(stored, byte)| *stored = *byte);
        rows.push(module.row_for(module.range.start, &new)?);
        let path = format!("{}.json", module.path.trim_end_matches(".js"));
        if let Some(json) = files.iter().find(|file| file.path == path && file.has_version_of(&module.row)) {
            rows.push(json.row_for(module.range.start + DECLARATION.len(), config.as_bytes())?);
        }
    }
    let template = ImportRequest { account: lock.account.clone(), service: SERVICE.into(), ..Default::default() };
    send(lock, &template, pieces.into_iter().chain(rows).map(Ok), false).await?;
    let line = |(app, token): (&str, String)| match token.as_str() {
        REVOKED => format!("The token of the pages of app {app} has ended, so their calls fail until you push."),
        _ => format!("The pages of app {app} have a new publishable token, of account {}.", lock.account),
    };
    Ok(tokens.into_iter().map(line).collect())
}

/// Returns the JSON of a module that a push has written, and the code that follows it.
fn parse(module: &[u8]) -> Option<(Value, &str)> {
    let (comment, code) = str::from_utf8(module).ok()?.split_once(DECLARATION)?;
    let (config, rest) = code.split_once(";\n")?;
    let config: Value = serde_json::from_str(config).ok()?;
    let is_generated = comment.lines().all(|line| line.starts_with("//")) && config["token"].is_string();
    is_generated.then_some((config, rest.trim_end_matches(' ')))
}

/// Creates a token with the scopes and the expiry of the one that the app's pages had, unless that has ended.
async fn create_token(restorer: &Restorer<'_>, backup: &Backup, app: &str) -> Result<String, Failure> {
    let (lock, live, purpose) = (restorer.lock, &restorer.live, format!("pages of the app {app}"));
    let (list, description) =
        (|account: &str| ListTokensRequest { account: account.into() }, format!("the restored {purpose}"));
    // The pages that an earlier restore has given a token are erased.
    for left in live.call(list(&lock.account)).await?.tokens {
        if left.description == description {
            lock.call(RevokeTokenRequest { account: lock.account.clone(), id: left.id, by: None }).await?;
        }
    }
    let then = backup.client.call(list(restorer.account)).await?.tokens;
    let now = found(live.call(list(restorer.account)).await)?;
    let old = then.into_iter().filter(|old| old.description.ends_with(&purpose)).max_by_key(|old| old.created.0);
    let old = old.filter(|old| now.is_none_or(|now| now.tokens.iter().any(|token| token.id == old.id)));
    let Some(old) = old else { return Ok(REVOKED.into()) };
    let ttl = old.expires.map_or(0, |expires| ((expires.0 - SystemEnv.wall_ns()) / 1_000_000_000).max(1));
    let request = CreatePublishableTokenRequest::default().account(lock.account.clone()).description(description);
    Ok(lock.call(request.scopes(old.scopes).ttl(ttl)).await?.secret)
}

impl File {
    /// Returns the file, if the row is that of a `commons.js` or a `commons.json`.
    fn of_client(row: Portable) -> Option<File> {
        let value = value_of(&row);
        let (path, at, bytes) = (text(&value["path"]).to_string(), value["at"].as_u64()?, value["bytes"].as_u64()?);
        let is_client = row.table == "files" && matches!(path.rsplit('/').next(), Some("commons.js" | "commons.json"));
        is_client.then_some(File { row, path, range: at as usize..(at + bytes) as usize })
    }

    /// The keys of files and pieces begin with the number of the version that built them.
    fn has_version_of(&self, row: &Portable) -> bool {
        self.row.entity == row.entity && self.row.key.0.get(..4) == row.key.0.get(..4)
    }

    /// Returns the range that the file takes up in `row`, if that is a piece of its content.
    fn range_in(&self, row: &Portable) -> Option<Range<usize>> {
        let number = row.key.0.last_chunk::<4>().filter(|_| row.piece && self.has_version_of(row))?;
        let at = u32::from_be_bytes(*number) as usize * PIECE_BYTES;
        let range = self.range.start.saturating_sub(at)..self.range.end.saturating_sub(at).min(row.content.0.len());
        (range.start < range.end).then_some(range)
    }

    /// Returns the file's bytes in `pieces`, which are in the order of their keys.
    fn bytes<'a>(&self, pieces: &'a mut [Portable]) -> Vec<&'a mut u8> {
        let mut bytes = vec![];
        for piece in pieces {
            if let Some(range) = self.range_in(piece) {
                bytes.extend(piece.content.0[range].iter_mut());
            }
        }
        bytes
    }

    /// Returns the file's row for new content at the offset `at`, without a compressed copy.
    fn row_for(&self, at: usize, content: &[u8]) -> Result<Portable, Failure> {
        let (old, digest) = (value_of(&self.row), sha256(content));
        // The row is stored as the number of its fields, followed by those fields.
        let fields = (5_u64, &self.path, at as u64, content.len() as u64, text(&old["media_type"]), &digest[..32]);
        let encoded = wire::codec::encode(&fields).map_err(|why| Failure::Run(why.to_string()))?;
        Ok(Portable { content: wire::Bytes(encoded), ..self.row.clone() })
    }
}
