//! Asks the services for failed runs and dead letters, and records them as [findings](super::findings).

use super::client::Client;
use super::executor::{Role, lock};
use super::findings::{Finding, without_numbers};
use super::timeline::quote;
use super::world::World;
use node_command::output::text;
use sdk::Result;
use serde_json::{Value, json};

const PAGE: u32 = 1000;

/// Looks for new failures at once, because they may expire, or be retried, before the test ends.
pub fn survey(world: &World) {
    for prefix in world.prefixes() {
        let survey = Survey(Client::owner(world), prefix);
        drop(world.executor.spawn(Role::Observer, "", async move {
            let results = [survey.runs().await, survey.actors().await, survey.topics().await];
            for error in results.into_iter().filter_map(Result::err) {
                survey.add(
                    format!("cannot look for failed runs and dead letters: {}", error.detail),
                    "",
                    &error.detail,
                );
            }
        }));
    }
}

/// Adds the work that keeps failing when a test ends, and the warnings of the newest runs, such as failures that nothing
/// has awaited.
pub async fn survey_at_end(client: Client) -> Result<()> {
    for prefix in client.world.prefixes() {
        Survey(client.clone(), prefix.clone()).failing_work().await?;
        for run in
            client.ask(&format!("{prefix}workflow.List"), json!({})).await?["runs"].as_array().into_iter().flatten()
        {
            let (name, id) = (text(run, "name"), text(run, "id"));
            let status = client.ask(&format!("{prefix}workflow.Status"), json!({ "name": name, "id": id })).await?;
            for warning in status["warnings"].as_array().into_iter().flatten().filter_map(Value::as_str) {
                let text = format!("the run {id} of {prefix}{name}: {}", warning.lines().next().unwrap_or_default());
                lock(&client.world.findings).all.push(Finding {
                    text,
                    cause: without_numbers(warning),
                    is_failure: false,
                });
            }
        }
    }
    Ok(())
}

/// Looks at the services that have this [prefix](World::prefix).
struct Survey(Client, String);

impl Survey {
    async fn ask(&self, endpoint: &str, request: Value) -> Result<Value> {
        self.0.ask(&format!("{}{endpoint}", self.1), request).await
    }

    /// Returns the items of a listing that are new, or that differ in one of the fields of `identity`.
    async fn news(&self, endpoint: &str, mut request: Value, list: &str, identity: &[&str]) -> Result<Vec<Value>> {
        let (mut news, listing) = (vec![], format!("{}{endpoint} {request}", self.1));
        request["limit"] = PAGE.into();
        loop {
            let page = self.ask(endpoint, request.clone()).await?;
            for item in page[list].as_array().into_iter().flatten() {
                let fields: Value = identity.iter().map(|field| item[*field].clone()).collect();
                if lock(&self.0.world.findings).seen.insert(format!("{listing} {fields}")) {
                    news.push(item.clone());
                }
            }
            if text(&page, "cursor").is_empty() {
                return Ok(news);
            }
            request["cursor"] = page["cursor"].clone();
        }
    }

    fn add(&self, text: String, name: &str, error: &str) {
        // One line has the message and the first place in the code.
        let text = text.lines().take(2).map(str::trim).collect::<Vec<_>>().join(" ");
        let text = self.1.strip_suffix('.').map(|name| format!("in {name}, ")).unwrap_or_default() + text.as_str();
        self.0.world.note(&quote(&text));
        let cause = format!("{}{name} {}", self.1, without_numbers(error));
        lock(&self.0.world.findings).all.push(Finding { text, cause, is_failure: true });
    }

    async fn runs(&self) -> Result<()> {
        for run in self.news("workflow.List", json!({ "status": "failed" }), "runs", &["name", "id", "error"]).await? {
            let [name, id, error] = ["name", "id", "error"].map(|field| text(&run, field));
            // The failure of a child run is thrown in its parent, as that of a step is.
            if text(&self.ask("workflow.Status", json!({ "name": name, "id": id })).await?, "parent").is_empty() {
                self.add(format!("the run {id} of {name} failed: {error}"), &name, &error);
            }
        }
        Ok(())
    }

    /// Finds the work that has used up its short retries. A bug in it would otherwise show only after a virtual day.
    async fn failing_work(&self) -> Result<()> {
        for run in self.news("workflow.List", json!({ "status": "running" }), "runs", &["name", "id"]).await? {
            let [name, id, why] = ["name", "id", "failing"].map(|field| text(&run, field));
            if !why.is_empty() {
                self.add(format!("the run {id} of {name} keeps failing: {why}"), &name, &why);
            }
        }
        for topic in self.news("event.Topics", json!({}), "topics", &["name"]).await? {
            let reply = self.ask("event.Groups", json!({ "topic": topic["name"], "triggers": true })).await?;
            for group in reply["groups"].as_array().into_iter().flatten() {
                let [name, why] = ["consumer", "failing"].map(|field| text(group, field));
                if !why.is_empty() {
                    self.add(format!("the trigger {name} keeps failing: {why}"), &name, &why);
                }
            }
        }
        Ok(())
    }

    async fn actors(&self) -> Result<()> {
        let identity = ["class", "key", "dead_letters", "updated"];
        for actor in self.news("actor.List", json!({ "dead_letters": true }), "actors", &identity).await? {
            let (class, key) = (text(&actor, "class"), text(&actor, "key"));
            let request = json!({ "class": class, "key": key });
            for letter in self.news("actor.DeadLetters", request, "dead_letters", &["id", "time"]).await? {
                let error = ["reason", "detail"].map(|field| text(&letter["error"], field)).join(": ");
                let method = text(&letter["message"], "method");
                if letter["call"] != true {
                    self.add(
                        format!("the message {method} to {class} {key} is a dead letter: {error}"),
                        &class,
                        &error,
                    );
                } else {
                    self.add(format!("the call {method} of {class} {key} is a dead letter: {error}"), &class, &error);
                }
            }
        }
        Ok(())
    }

    async fn topics(&self) -> Result<()> {
        for topic in self.news("event.Topics", json!({}), "topics", &["name", "events"]).await? {
            let (dead, is_empty) = (text(&topic, "name"), topic["events"] == "0");
            if let Some(name) = dead.strip_suffix(".dead").filter(|_| !is_empty) {
                let (request, identity) = (json!({ "topic": name }), ["group", "id", "failed_at"]);
                let letters = if name.is_empty() {
                    vec![]
                } else {
                    self.news("event.DeadLetters", request, "dead_letters", &identity).await?
                };
                let failed = letters.iter().rfind(|letter| letter["expired"] != true && letter["abandoned"] != true);
                let why =
                    failed.map(|it| format!(": {}: {}", text(it, "group"), text(it, "detail"))).unwrap_or_default();
                self.add(format!("an event of the topic {name} is a dead letter in {dead}{why}"), &dead, "");
            }
        }
        Ok(())
    }
}
