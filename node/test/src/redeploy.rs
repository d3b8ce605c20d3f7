//! The fault that deploys running code again, as a new version.

use super::chance::Fault;
use super::client::{Client, built_in};
use super::executor::Role;
use super::world::World;
use node_command::output::text;
use sdk::Result;
use serde_json::{Value, json};

impl World {
    /// May begin a deploy of the code that `service` runs as `name`.
    pub fn may_redeploy(&self, service: &str, name: &str) {
        if !self.strikes(Fault::Redeploy) {
            return;
        }
        self.note_fault(&format!("the {service} {name} is deployed again"));
        let (client, service, name) = (Client::owner(self), service.to_string(), name.to_string());
        drop(self.executor.spawn(Role::Work, "deploy", async move {
            client.world.note(&match redeploy(&client, &service, &name).await {
                Ok(_) => format!("the {service} {name} has a new version"),
                Err(error) => format!("the deploy of {name} fails: {}", error.detail),
            });
        }));
    }
}

async fn redeploy(client: &Client, service: &str, name: &str) -> Result<Value> {
    let (key, summary) = match built_in(service) {
        "actor" => ("class", "class"),
        "workflow" => ("name", "workflow"),
        _ => return client.ask(&format!("{service}.Update"), json!({ "name": name })).await,
    };
    let old = client.ask(&format!("{service}.Describe"), json!({ key: name })).await?;
    // The same source would not make a new version.
    let (source, runtime) = (text(&old, "source") + "\n", &old[summary]["runtime"]);
    client.ask(&format!("{service}.Deploy"), json!({ key: name, "source": source, "runtime": runtime })).await
}
