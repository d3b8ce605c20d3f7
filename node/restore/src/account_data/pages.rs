//! Makes the pages of an account that has been copied to another name or cluster call the copy.
//!
//! `commons push` puts the token into `commons.js` and `commons.json`. The account cannot deploy yet, and a rollback
//! must not bring the old token back, so the stored content of every version is changed in place. A version's files are
//! ranges of one blob. The module keeps its length, because its comment makes room for a longer token, and
//! `commons.json` becomes the range of the module that holds the same JSON.

use super::calls::{read_rows, text, value_of};
use super::page_tokens::PageTokens;
use super::{Lock, addresses, send, sha256};
use actors::system::account_data::{ImportRequest, Portable};
use node_command::failure::Failure;
use sdk::blob::PIECE_BYTES;
use serde_json::{Value, json};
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

/// Changes the apps that have been imported from the account `source`, and returns the lines for the report. An export
/// that has not recorded its tokens is taken to be from this cluster, unless that has none for its pages. They then get
/// no token, because theirs may have been revoked.
pub async fn redirect(lock: &Lock, source: &str, recorded: Option<&PageTokens>) -> Result<Vec<String>, Failure> {
    let here = PageTokens::read(&lock.client, source).await?;
    let has_moved = recorded.map_or(here.is_empty(), |recorded| !recorded.is_of_same_cluster(&here));
    let recorded = recorded.unwrap_or(&here);
    if !has_moved && lock.account == source {
        return Ok(vec![]);
    }
    let (mut files, mut pieces) = (Vec::<File>::new(), Vec::<Portable>::new());
    read_rows(&lock.client, &lock.account, SERVICE, |row| files.extend(File::of_client(row))).await?;
    if files.is_empty() {
        return Ok(vec![]);
    }
    let keep = |row: Portable| {
        if files.iter().any(|file| file.range_in(&row).is_some()) {
            pieces.push(row);
        }
    };
    read_rows(&lock.client, &lock.account, SERVICE, keep).await?;
    let public_url = if has_moved { addresses::public_url(lock).await? } else { None };

    let (mut tokens, mut rows) = (BTreeMap::<&str, String>::new(), vec![]);
    for module in files.iter().filter(|file| file.path.ends_with(".js")) {
        let old: Vec<u8> = module.bytes(&mut pieces).into_iter().map(|byte| *byte).collect();
        let Some((mut config, rest)) = parse(&old) else { continue };
        let app = module.row.entity.as_str();
        let token = match tokens.get(app) {
            Some(token) => token.clone(),
            None => recorded.create_like(lock, app, &here).await?.unwrap_or_else(|| REVOKED.into()),
        };
        config["token"] = token.as_str().into();
        if let Some(url) = &public_url {
            config["nodes"] = json!([url]);
        }
        tokens.insert(app, token);
        let module_with = |config: &Value| format!("{DECLARATION}{config};\n{rest}").into_bytes();
        // A very long name and URL may not fit, and the page must not call the original then either.
        if module_with(&config).len() > old.len() {
            config = json!({ "nodes": [], "token": REVOKED });
            tokens.insert(app, REVOKED.into());
        }
        let mut new = module_with(&config);
        new.resize(old.len(), b' ');
        module.bytes(&mut pieces).into_iter().zip(&new).for_each(|(stored, byte)| *stored = *byte);
        rows.push(module.row_for(module.range.start, &new)?);
        let path = format!("{}.json", module.path.trim_end_matches(".js"));
        if let Some(json) = files.iter().find(|file| file.path == path && file.has_version_of(&module.row)) {
            rows.push(json.row_for(module.range.start + DECLARATION.len(), config.to_string().as_bytes())?);
        }
    }
    let template = ImportRequest { account: lock.account.clone(), service: SERVICE.into(), ..Default::default() };
    send(lock, &template, pieces.into_iter().chain(rows).map(Ok), false).await?;
    let line = |(app, token): (&str, String)| match token.as_str() {
        REVOKED => format!("The pages of app {app} have no valid token, so their calls fail until you push."),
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
