//! The options and the command `dead-letters` that functions and workflows with a topic share.

use super::rows;
use clap::Args;
use client::Client;
use node_command::failure::Failure;
use node_command::output;
use node_command::output::{Format, text};
use serde_json::{Value, json};

// This is no doc comment, because clap would show it in the help of the commands that include these options.
#[derive(Args, Default)]
pub struct TriggerOptions {
    /// The group that holds its position in the topic; give its old name to keep that through a rename [default: its name]
    #[arg(long)]
    group: Option<String>,
    /// The attempts before an event becomes a dead letter [default: 31 for a function, 1 for a workflow]
    #[arg(long, value_name = "N")]
    max_attempts: Option<u32>,
    /// The wait after an event's first failure; each further failure multiplies it by 4 [default: 1000]
    #[arg(long, value_name = "MS")]
    backoff_ms: Option<u32>,
    /// The longest wait between an event's attempts [default: one hour]
    #[arg(long, value_name = "MS")]
    max_backoff_ms: Option<u32>,
}

/// The fields of a deployment that configure its trigger.
const SETTINGS: [&str; 4] = ["group", "max_attempts", "backoff_ms", "max_backoff_ms"];

impl TriggerOptions {
    /// Returns the fields that were given.
    pub fn fields(self) -> impl Iterator<Item = (&'static str, Value)> {
        let values = [json!(self.group), json!(self.max_attempts), json!(self.backoff_ms), json!(self.max_backoff_ms)];
        SETTINGS.into_iter().zip(values).filter(|(_, value)| !value.is_null())
    }
}

/// Returns the full name of the group of a function or a workflow, given its field `group`.
pub fn group_of(kind: &str, name: &str, group: &Value) -> String {
    let name = group.as_str().filter(|group| !group.is_empty()).unwrap_or(name);
    format!("{kind}:{}", if kind == "function" { name.to_ascii_lowercase() } else { name.into() })
}

#[derive(Args)]
pub struct DeadLetters {
    /// The name of the function or workflow
    name: String,
    /// Use the dead letters of another trigger of its topic, such as function:OLD_NAME
    #[arg(long, value_name = "GROUP")]
    from: Option<String>,
    /// Deliver this event to it again; if no id is given, deliver all
    #[arg(long, value_name = "ID", conflicts_with = "delete")]
    replay: Option<Option<String>>,
    /// Delete this dead letter; if no id is given, delete all
    #[arg(long, value_name = "ID")]
    delete: Option<Option<String>>,
}

impl DeadLetters {
    /// `kind` is `function` or `workflow`.
    pub async fn run(self, client: &Client, kind: &str, format: Format) -> Result<(), Failure> {
        let code = client.call_json(kind, "Describe", &json!({ "name": self.name })).await?[kind].take();
        if code["topic"] == "" {
            return Err(Failure::Run(format!("the {kind} {} has no topic", self.name)));
        }
        let own = group_of(kind, &self.name, &code["group"]);
        let qualified = |from: String| if from.contains(':') { from } else { group_of(kind, &from, &Value::Null) };
        let group = self.from.map_or(own.clone(), qualified);
        let mut request = json!({ "topic": code["topic"], "group": group, "trigger": true });
        let (endpoint, done, id) = match (self.replay, self.delete) {
            (None, None) => return list(client, request, format).await,
            (None, Some(id)) => ("DeleteDeadLetters", "deleted", id),
            (Some(id), _) => {
                request["to"] = own.into();
                ("ReplayDeadLetters", "replayed", id)
            }
        };
        (request["all"], request["ids"]) = (id.is_none().into(), json!(id.as_slice()));
        let (mut events, mut limit) = (0, None);
        let (duplicates, remaining) = loop {
            let reply = client.call_json("event", endpoint, &request).await?;
            let [changed, duplicates, remaining] =
                ["events", "duplicates", "remaining"].map(|it| text(&reply, it).parse().unwrap_or(0_u64));
            for late in reply["unprotected_ids"].as_array().into_iter().flatten() {
                output::remark(&format!("the request ids of the event {late} have expired, so its writes can repeat"));
            }
            events += changed;
            // Events can fail again meanwhile, so this stops at the number that there were at first.
            if id.is_some() || changed == 0 || events >= *limit.get_or_insert(changed + remaining) {
                break (duplicates, remaining);
            }
        };
        let counts = json!({ "events": events, "duplicates": duplicates, "remaining": remaining });
        let left = match duplicates {
            0 => String::new(),
            _ => format!(", left {duplicates} that {} has received itself", self.name),
        };
        output::show(format, &counts, |_| format!("{done} {events}{left}, and {remaining} remain"))
    }
}

async fn list(client: &Client, mut request: Value, format: Format) -> Result<(), Failure> {
    let mut letters = vec![];
    while request["cursor"] != "" {
        let page = client.call_json("event", "DeadLetters", &request).await?;
        letters.extend(page["dead_letters"].as_array().into_iter().flatten().cloned());
        request["cursor"] = page["cursor"].as_str().unwrap_or_default().into();
    }
    let fields = ["id", "attempts", "failed_at", "detail"];
    output::show(format, &json!({ "dead_letters": letters }), |all| rows(&all["dead_letters"], &fields))
}
