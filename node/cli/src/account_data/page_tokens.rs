//! The publishable tokens of an account's pages, from which a copy of the account gets tokens of its own.

use super::calls::{find_account, found, read_rows, text};
use super::{Lock, addresses};
use crate::failure::Failure;
use client::Client;
use node_server::accounts::api::{
    CreatePublishableTokenRequest, ListTokensRequest, RevokeTokenRequest, TOO_MANY_TOKENS, Token,
};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use wire::Rfc3339;
use wire::error::reasons::BAD_FIELD;

/// The description of such a token ends with this text and the name of its app.
const PURPOSE: &str = "pages of the app ";
/// The secrets in which a push describes the entries of a project.
const NOTES: &str = "commons-project/entries/";

/// The valid tokens of an account's pages, without their secrets.
#[derive(Serialize, Deserialize)]
pub struct PageTokens {
    cluster: String,
    account_created: Option<Rfc3339>,
    /// It is `None` if the cluster does not have the account.
    tokens: Option<Vec<Token>>,
}

impl PageTokens {
    pub async fn read(client: &Client, account: &str) -> Result<PageTokens, Failure> {
        let status = client.call_json("_", "Status", &json!({})).await?;
        let account_created = find_account(client, account).await?.and_then(|found| found.created);
        let listed = found(client.call(ListTokensRequest { account: account.into() }).await)?;
        let is_of_pages = |token: &Token| token.description.contains(PURPOSE);
        let tokens = listed.map(|listed| listed.tokens.into_iter().filter(is_of_pages).collect());
        Ok(PageTokens { cluster: text(&status["cluster_id"]).into(), account_created, tokens })
    }

    /// Takes the tokens from the notes of pushes in the locked account, for an export that has not recorded them.
    /// Returns `None` if they were issued by the account that `here` describes, or if there are no such notes.
    pub async fn from_notes(lock: &Lock, here: &PageTokens) -> Result<Option<PageTokens>, Failure> {
        if !lock.is_upgraded {
            return Ok(None);
        }
        let mut keys = vec![];
        read_rows(&lock.client, &lock.account, "secret", |row| {
            keys.extend((row.table == "secret" && row.entity.starts_with(NOTES)).then_some(row.entity));
        })
        .await?;
        let nodes = json!([addresses::public_url(lock).await?]);
        let mut tokens = vec![];
        for key in keys {
            let secret = match lock.step("secret.Get", json!({ "key": key })).await {
                // A node of an older release does not offer this step.
                Err(error) if error.is(&BAD_FIELD) => return Ok(None),
                secret => found(secret)?.unwrap_or_default(),
            };
            let note: Value = serde_json::from_str(text(&secret["value"])).unwrap_or_default();
            let Some(token) = token_of_note(&note, &secret) else { continue };
            // A token that is not listed has been revoked, if the push went to this URL while the account existed.
            let has_existed = here.tokens.is_some() && here.account_created <= Some(token.created);
            if here.has(&token) || has_existed && note["memo"]["nodes"] == nodes {
                return Ok(None);
            }
            tokens.push(token);
        }
        Ok((!tokens.is_empty()).then(|| PageTokens {
            cluster: String::new(),
            account_created: None,
            tokens: Some(tokens),
        }))
    }

    /// Names the cluster that has issued the tokens, if they were read from a scratch node.
    pub fn of_cluster(self, cluster: &str) -> PageTokens {
        PageTokens { cluster: cluster.into(), ..self }
    }

    /// A cluster that was restored as a whole has a new id, but keeps its accounts and tokens.
    pub fn is_of_same_cluster(&self, other: &PageTokens) -> bool {
        self.cluster == other.cluster
            || self.account_created.is_some() && self.account_created == other.account_created
            || self.tokens.iter().flatten().any(|token| other.has(token))
    }

    fn has(&self, token: &Token) -> bool {
        self.tokens.iter().flatten().any(|own| own.id == token.id)
    }

    /// Gives the locked account a token with the scopes and the expiry of the one that the pages of `app` had, and
    /// returns its secret. There is none if that token has ended, or if the caller may not create such a token. `here`
    /// has the present tokens of the original account.
    pub async fn create_like(&self, lock: &Lock, app: &str, here: &PageTokens) -> Result<Option<String>, Failure> {
        let (account, purpose) = (&lock.account, format!("{PURPOSE}{app}"));
        let description = format!("the restored {purpose}");
        // The pages to which an earlier restore or import has given a token are erased.
        for left in lock.client.call(ListTokensRequest { account: account.clone() }).await?.tokens {
            if left.description == description {
                lock.call(RevokeTokenRequest { account: account.clone(), id: left.id, by: None }).await?;
            }
        }
        let of_app = self.tokens.iter().flatten().filter(|token| token.description.ends_with(&purpose));
        let Some(old) = of_app.max_by_key(|token| token.created.0) else { return Ok(None) };
        let is_revoked = self.is_of_same_cluster(here) && here.tokens.is_some() && !here.has(old);
        let now = super::cluster_time(&lock.client).await?;
        let ttl = old.expires.map(|expires| (expires.0 - now.0) / 1_000_000_000);
        if is_revoked || ttl.is_some_and(|seconds| seconds < 1) {
            return Ok(None);
        }
        let request = CreatePublishableTokenRequest::default().account(account.clone()).description(description);
        match lock.call(request.scopes(old.scopes.clone()).ttl(ttl.unwrap_or(0))).await {
            Err(client::Error::Answered(error)) if [400, 403].contains(&error.code) || error.is(&TOO_MANY_TOKENS) => {
                Ok(None)
            }
            created => Ok(Some(created?.secret)),
        }
    }
}

fn token_of_note(note: &Value, secret: &Value) -> Option<Token> {
    Some(Token {
        id: note["memo"]["token_id"].as_str().filter(|_| note["kind"] == "app")?.into(),
        description: format!("{PURPOSE}{}", text(&note["name"][0])),
        scopes: serde_json::from_value(note["memo"]["scopes"].clone()).ok()?,
        created: serde_json::from_value(secret["updated"].clone()).ok()?,
        expires: None,
        last_used: None,
    })
}
