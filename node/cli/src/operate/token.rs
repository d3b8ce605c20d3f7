//! `commons token`: the keys of an account.

use super::account::moment;
use super::{ask, show, table};
use crate::connect::ConnectArgs;
use crate::failure::Failure;
use crate::output::{self, Format};
use node_server::accounts::api::{CreateTokenRequest, ListTokensRequest, RevokeTokenRequest, Token, WhoamiRequest};

#[derive(clap::Args)]
pub struct Tokens {
    /// Whose; by default the account of the token that asks
    #[arg(long, global = true)]
    account: Option<String>,
    #[command(subcommand)]
    verb: Verb,
}

#[derive(clap::Subcommand)]
enum Verb {
    /// Make a token and print it, this once: commons token create --account acme --scope wallet:read,cache
    Create {
        /// SERVICE, SERVICE:read, SERVICE:write or SERVICE:Endpoint; * is every service, account makes tokens, admin is all
        #[arg(long, required = true, value_delimiter = ',')]
        scope: Vec<String>,
        /// What it is for
        #[arg(long)]
        description: Option<String>,
        /// Days until it expires; 0 = never
        #[arg(long, default_value_t = 0)]
        days: u16,
    },
    /// List the tokens that are alive
    List,
    /// End a token, on all nodes within a second
    Revoke {
        /// As `commons token list` shows it
        id: String,
    },
    /// Tell whose the token in use is, and what it may do
    Whoami,
}

/// `commons token …`.
pub async fn token(target: &ConnectArgs, asked: Tokens, format: Format) -> Result<(), Failure> {
    let (client, account) = (target.connect().await?, asked.account.unwrap_or_default());
    match asked.verb {
        Verb::Create { scope, description, days } => {
            let (description, ttl) = (description.unwrap_or_default(), i64::from(days) * 86_400);
            let made = ask(&client, &CreateTokenRequest { account, description, scopes: scope, ttl, by: None }).await?;
            if format == Format::Table {
                output::remark(&format!("token {}: keep it now, it cannot be shown again", made.token.id));
            }
            show(format, &made, |made| made.secret.clone())
        }
        Verb::List => {
            let head = ["id", "scopes", "created", "expires", "last used", "description"];
            show(format, &ask(&client, &ListTokensRequest { account }).await?, |told| {
                table(&head, told.tokens.iter().map(row))
            })
        }
        Verb::Revoke { id } => {
            let done = ask(&client, &RevokeTokenRequest { account, id: id.clone(), by: None }).await?;
            show(format, &done, |_| format!("token {id} is revoked"))
        }
        Verb::Whoami => show(format, &ask(&client, &WhoamiRequest {}).await?, |me| {
            format!("account {}, token {}, scopes {}", me.account, me.token, me.scopes.join(","))
        }),
    }
}

fn row(token: &Token) -> Vec<String> {
    let [expires, used] = [token.expires, token.last_used].map(|time| time.map_or("never".into(), moment));
    vec![
        token.id.clone(),
        token.scopes.join(","),
        moment(token.created),
        expires,
        used,
        output::one_line(&token.description),
    ]
}
