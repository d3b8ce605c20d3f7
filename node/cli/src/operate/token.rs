//! `commons token` creates, lists and revokes the tokens of an account.

use super::account::moment;
use super::{ask, show, table};
use crate::{describe, exposure};
use node_command::connect::ConnectArgs;
use node_command::failure::Failure;
use node_command::output;
use node_command::output::Format;
use node_server::accounts::api::{
    CreatePublishableTokenRequest, CreateTokenRequest, ListTokensRequest, RevokeTokenRequest, Token, WhoamiRequest,
};

#[derive(clap::Args)]
pub struct Tokens {
    /// The account whose tokens to manage [default: the account of the token in use]
    #[arg(long, global = true)]
    account: Option<String>,
    #[command(subcommand)]
    verb: Verb,
}

#[derive(clap::Subcommand)]
enum Verb {
    /// Create a token, which is printed only once: commons token create --account acme --scope wallet:read,cache
    Create {
        /// What the token may call: SERVICE, SERVICE:view (harmless reads), SERVICE:read, SERVICE:write or
        /// SERVICE:Endpoint. `*` is every service, `account` allows managing tokens, and `admin` allows everything
        #[arg(long, required = true, value_delimiter = ',')]
        scope: Vec<String>,
        /// What the token is used for
        #[arg(long)]
        description: Option<String>,
        /// The number of days until the token expires; 0 means never
        #[arg(long, default_value_t = 0)]
        days: u16,
        /// Create a token for a web page; it can access only what end users may access
        #[arg(long)]
        publishable: bool,
    },
    /// List the active tokens
    List,
    /// Revoke a token; all nodes refuse it within a second
    Revoke {
        /// The token's id, as shown by `commons token list`
        id: String,
    },
    /// Show the account and scopes of the token in use
    Whoami,
}

async fn warn_of_unknown_installations(target: &ConnectArgs, scopes: &[String]) -> Result<(), Failure> {
    for name in scopes.iter().filter_map(|scope| describe::installation_in(scope)) {
        if describe::installations(target).await?.iter().all(|installed| installed.name != name) {
            output::remark(&format!("warning: {}", node_push::model::package::not_installed(name)));
        }
    }
    Ok(())
}

/// Returns the installations whose own services a scope reaches. No endpoint's properties show this.
fn opened_by(scope: &str) -> Option<&str> {
    let opens_all = scope.trim_end_matches(":*") == <service_package::PrepareRequest as wire::Request>::SERVICE;
    if opens_all { Some("every installation") } else { scope.strip_suffix(":serve") }
}

fn warn_of_exposure(scopes: &[String]) {
    exposure::warnings("this token", scopes).iter().for_each(|warning| output::remark(warning));
    for scope in scopes {
        if let Some(installation) = opened_by(scope) {
            let what = format!("it reads the secrets of {installation}, including those that you have given it");
            output::remark(&format!("warning: this token can reveal credentials: {what}"));
        }
        if let Some(service) = scope.strip_suffix(":read")
            && !exposure::warnings(scope, std::slice::from_ref(scope)).is_empty()
        {
            output::remark(&format!("for harmless reads only, use {service}:view instead of {scope}"));
        }
    }
}

/// `commons token …`.
pub async fn token(target: &ConnectArgs, asked: Tokens, format: Format) -> Result<(), Failure> {
    let (client, account) = (target.connect().await?, asked.account.unwrap_or_default());
    match asked.verb {
        Verb::Create { scope, description, days, publishable } => {
            let (description, ttl) = (description.unwrap_or_default(), i64::from(days) * 86_400);
            // `package.Describe` shows only the caller's own account.
            if account.is_empty() {
                warn_of_unknown_installations(target, &scope).await?;
            }
            let made = if publishable {
                let request = CreatePublishableTokenRequest::default().account(account).description(description);
                ask(&client, &request.scopes(scope).ttl(ttl)).await?
            } else {
                ask(&client, &CreateTokenRequest { account, description, scopes: scope, ttl, by: None }).await?
            };
            // End users reach only their own data, whatever the scopes are.
            if !publishable {
                warn_of_exposure(&made.token.scopes);
            }
            if format == Format::Table {
                output::remark(&format!("created token {}; save it now, it cannot be shown again", made.token.id));
            }
            show(format, &made, |made| made.secret.clone())
        }
        Verb::List => {
            let head = ["id", "scopes", "created", "expires", "last used", "description"];
            let listed = ask(&client, &ListTokensRequest { account }).await?;
            show(format, &listed, |listed| table(&head, listed.tokens.iter().map(row)))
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
        token.scopes.join(",") + if token.publishable { " (publishable)" } else { "" },
        moment(token.created),
        expires,
        used,
        output::one_line(&token.description),
    ]
}
