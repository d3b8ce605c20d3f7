//! The publishable tokens of an account's pages, from which a copy of the account gets tokens of its own.

use super::Lock;
use super::calls::{find_account, found};
use client::Client;
use node_command::failure::Failure;
use node_server::accounts::api::{
    CreatePublishableTokenRequest, ListTokensRequest, RevokeTokenRequest, TOO_MANY_TOKENS, Token,
};
use serde::{Deserialize, Serialize};
use wire::Rfc3339;

/// The description of such a token ends with this text and the name of its app.
const PURPOSE: &str = "pages of the app ";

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
        let cluster = super::cluster_id(client).await?;
        let account_created = find_account(client, account).await?.and_then(|found| found.created);
        let listed = found(client.call(ListTokensRequest { account: account.into() }).await)?;
        let is_of_pages = |token: &Token| token.description.contains(PURPOSE);
        let tokens = listed.map(|listed| listed.tokens.into_iter().filter(is_of_pages).collect());
        Ok(PageTokens { cluster, account_created, tokens })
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

    pub fn is_empty(&self) -> bool {
        self.tokens.as_ref().is_none_or(Vec::is_empty)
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
