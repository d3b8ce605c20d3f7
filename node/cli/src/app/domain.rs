//! `commons app domain …` manages the custom domains of apps.

use super::ask;
use crate::function::rows;
use clap::Subcommand;
use client::Client;
use node_command::failure::Failure;
use node_command::output;
use node_command::output::{Format, text};
use serde_json::json;

#[derive(Subcommand)]
pub enum Verb {
    /// Serve an app at a domain; if the required TXT record is missing, print it
    Add {
        /// The app's name
        name: String,
        /// The host name, such as www.example.com
        domain: String,
    },
    /// List the domains with the state of their certificates
    List {
        /// An app's name; by default all apps
        name: Option<String>,
    },
    /// Stop serving an app at a domain
    Remove {
        /// The app's name
        name: String,
        /// The host name
        domain: String,
    },
}

pub async fn run(client: &Client, verb: Verb, format: Format) -> Result<(), Failure> {
    match verb {
        Verb::Add { name, domain } => {
            let reply = ask(client, "AddDomain", json!({ "name": name, "domain": domain })).await?;
            output::show(format, &reply, |reply| format!("{name} is served at {}", text(reply, "url")))
        }
        Verb::List { name } => {
            let reply = ask(client, "Domains", json!({ "name": name.unwrap_or_default() })).await?;
            let fields = ["domain", "app", "certificate", "expires", "error"];
            output::show(format, &reply, |reply| rows(&reply["domains"], &fields))
        }
        Verb::Remove { name, domain } => {
            let reply = ask(client, "RemoveDomain", json!({ "name": name, "domain": domain })).await?;
            output::show(format, &reply, |_| format!("{name} is not served at {domain} any more"))
        }
    }
}
