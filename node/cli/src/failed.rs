//! `commons failed` lists the work that has failed and waits for somebody to act.

use crate::actor::items;
use crate::function::rows;
use client::{Client, Error};
use node_command::connect::ConnectArgs;
use node_command::failure::Failure;
use node_command::output::{self, Format, text};
use serde::Serialize;
use serde_json::{Value, json};

#[derive(clap::Args)]
pub struct Failed {
    /// List only this kind
    kind: Option<Kind>,
    /// List the work of this installed package, instead of the account's own
    #[arg(long, value_name = "NAME")]
    installation: Option<String>,
    /// The most items of each kind
    #[arg(long, value_name = "COUNT", default_value_t = 100)]
    limit: usize,
}

#[derive(Clone, Copy, PartialEq, Serialize, clap::ValueEnum)]
#[serde(rename_all = "lowercase")]
enum Kind {
    /// A failed run of a workflow
    Run,
    /// A dead letter of a trigger, a webhook or another consumer group
    Event,
    /// A dead letter of an actor
    Actor,
    /// A message between services that was refused, in any account
    Parked,
}

impl Kind {
    const ALL: [Kind; 4] = [Kind::Run, Kind::Event, Kind::Actor, Kind::Parked];

    /// Returns what its items are called, and how to deal with them.
    fn describe(self) -> (&'static str, &'static str) {
        match self {
            Kind::Run => ("failed runs", "commons workflow retry NAME ID"),
            Kind::Event => (
                "dead letters of groups",
                "commons call event ReplayDeadLetters --topic TOPIC --group GROUP --all true",
            ),
            Kind::Actor => ("dead letters of actors", "commons actor dead-letters CLASS KEY --replay ID"),
            Kind::Parked => ("parked messages", "commons parked retry ID"),
        }
    }
}

#[derive(Serialize)]
struct Item {
    kind: Kind,
    /// The workflow, the topic and group, the class and key, or the endpoint and account.
    of: String,
    id: String,
    time: String,
    error: String,
}

pub async fn run(target: &ConnectArgs, asked: Failed, format: Format) -> Result<(), Failure> {
    let is_wanted = |kind: &Kind| match asked.kind {
        Some(only) => only == *kind,
        None => *kind != Kind::Parked || asked.installation.is_none(),
    };
    let kinds: Vec<Kind> = Kind::ALL.into_iter().filter(is_wanted).collect();
    // One more item shows whether the list is complete.
    let lister =
        Lister { client: target.inside(asked.installation).connect().await?, most: asked.limit.saturating_add(1) };
    let (mut all, mut remarks, mut refusals) = (vec![], vec![], vec![]);
    for &kind in &kinds {
        let (name, remedy) = kind.describe();
        match lister.list(kind).await {
            Ok(found) => {
                if found.len() > asked.limit {
                    remarks.push(format!("there are more {name}: raise --limit"));
                }
                if !found.is_empty() {
                    remarks.push(format!("to retry {name}: {remedy}"));
                }
                all.extend(found.into_iter().take(asked.limit));
            }
            Err(Error::Answered(error)) if error.code == 403 && asked.kind.is_none() => {
                // Only an operator can deal with parked messages.
                remarks.extend((kind != Kind::Parked).then(|| format!("{name} are not listed: {}", error.detail)));
                refusals.push(error);
            }
            Err(error) => return Err(error.into()),
        }
    }
    if refusals.len() == kinds.len() {
        return Err(Error::Answered(refusals.remove(0)).into());
    }
    output::show(format, &json!({ "failed": all }), |shown| match all.is_empty() {
        true => "no failed work was found".into(),
        false => rows(&shown["failed"], &["kind", "of", "id", "time", "error"]),
    })?;
    remarks.iter().for_each(|remark| output::remark(remark));
    Ok(())
}

struct Lister {
    client: Client,
    /// It stops reading a kind once it has this many items.
    most: usize,
}

impl Lister {
    async fn list(&self, kind: Kind) -> Result<Vec<Item>, Error> {
        match kind {
            Kind::Run => self.runs().await,
            Kind::Event => self.events().await,
            Kind::Actor => self.actors().await,
            Kind::Parked => self.parked().await,
        }
    }

    async fn runs(&self) -> Result<Vec<Item>, Error> {
        let runs = self.read("workflow", "List", json!({"status": "failed"}), "runs", self.most).await?;
        let item = |run: &Value| Item::new(Kind::Run, text(run, "name"), run, "updated", &run["error"]);
        Ok(runs.iter().map(item).collect())
    }

    async fn events(&self) -> Result<Vec<Item>, Error> {
        let mut found = vec![];
        for topic in self.read("event", "Topics", json!({"include_empty": true}), "topics", usize::MAX).await? {
            let request = json!({"topic": topic["name"]});
            for letter in self.read("event", "DeadLetters", request, "dead_letters", self.room(&found)).await? {
                let of = format!("group {} of {}", text(&letter, "group"), text(&letter, "topic"));
                found.push(Item::new(Kind::Event, of, &letter, "failed_at", &letter["detail"]));
            }
        }
        Ok(found)
    }

    async fn actors(&self) -> Result<Vec<Item>, Error> {
        let mut found = vec![];
        for actor in self.read("actor", "List", json!({"dead_letters": true}), "actors", self.most).await? {
            let request = json!({"class": actor["class"], "key": actor["key"]});
            for letter in self.read("actor", "DeadLetters", request, "dead_letters", self.room(&found)).await? {
                let of = format!("{} {}", text(&actor, "class"), text(&actor, "key"));
                found.push(Item::new(Kind::Actor, of, &letter, "time", &letter["error"]["detail"]));
            }
        }
        Ok(found)
    }

    async fn parked(&self) -> Result<Vec<Item>, Error> {
        let item = |message: &Value| {
            let of = format!("{} in account {}", text(message, "to"), text(message, "account"));
            Item::new(Kind::Parked, of, message, "at", &message["why"]["detail"])
        };
        Ok(self.read("_", "Parked", json!({}), "messages", self.most).await?.iter().map(item).collect())
    }

    fn room(&self, found: &[Item]) -> usize {
        self.most.saturating_sub(found.len())
    }

    /// Reads the list `field` page by page, until it ends or has at least `most` items.
    async fn read(
        &self,
        service: &str,
        endpoint: &str,
        mut request: Value,
        field: &str,
        most: usize,
    ) -> Result<Vec<Value>, Error> {
        let mut all = vec![];
        while all.len() < most && request["cursor"] != "" {
            let page = self.client.call_json(service, endpoint, &request).await?;
            all.extend(items(&page[field]).cloned());
            request["cursor"] = page["cursor"].as_str().unwrap_or_default().into();
        }
        Ok(all)
    }
}

impl Item {
    /// `time` names the field of `listed` that says when it failed. Only the first line of `error` is kept.
    fn new(kind: Kind, of: String, listed: &Value, time: &str, error: &Value) -> Item {
        let error = error.as_str().and_then(|error| error.lines().next()).unwrap_or_default().into();
        Item { kind, of, id: text(listed, "id"), time: text(listed, time), error }
    }
}
