//! `[topics.TOPIC.groups.GROUP]`, with its retries and its webhook. A topic itself has no settings.

use super::{BASE, Entry, Kind, Live, Name, each, fields_of, mistake};
use crate::function::text;
use crate::project::Result;
use crate::project::api::{Api, items};
use serde_json::{Value, json};

const WEBHOOK: [&str; 3] = ["webhook_url", "concurrency", "secret"];
const CONCURRENCY_DEFAULT: u32 = 4;

pub static GROUPS: Kind = Kind {
    id: "group",
    path: &["topics", "*", "groups", "*"],
    endpoints: &["event.ConfigureGroup", "event.SetWebhook", "event.DeleteWebhook", "event.DeleteGroup"],
    keys: || fields_of("event.ConfigureGroup", &["topic", "group"], &WEBHOOK),
    unreadable: &["concurrency", "secret"],
    private: &["webhook_url", "secret"],
    defaults: || json!({ "max_attempts": 5, "backoff_ms": 1000, "max_backoff_ms": 3_600_000 }),
    list,
    read: |api, names| each(names, |name| Ok(groups(api, &name[0])?.iter().find(|is| is["name"] == name[1]).map(live))),
    apply,
    remove: Some(|api, entry| api.call("event.DeleteGroup", address(entry)).map(drop)),
    pull: |_, entry, _| {
        if entry.value.contains_key("webhook_url") {
            entry.warn_of_unreadable();
        }
        Ok(())
    },
    ..BASE
};

fn groups(api: &Api, topic: &str) -> Result<Vec<Value>> {
    let reply = api.find("event.Groups", json!({ "topic": topic }))?.unwrap_or_default();
    Ok(items(&reply["groups"]).cloned().collect())
}

fn list(api: &Api) -> Result<Vec<Name>> {
    let mut names = vec![];
    for topic in api.names("event.Topics", json!({ "include_empty": true }), "topics")? {
        names.extend(groups(api, &topic)?.iter().map(|group| vec![topic.clone(), text(group, "name")]));
    }
    Ok(names)
}

fn live(group: &Value) -> Live {
    let counts = [("lag", "unfinished events"), ("dead_letters", "dead letters"), ("consumers", "consumers")];
    let in_use = counts.iter().find(|(field, _)| text(group, field) != "0");
    let in_use = in_use.map(|(_, what)| format!("it has {what}. event.DeleteGroup removes it"));
    Live { in_use, ..Live::of(group, &(GROUPS.keys)()) }
}

fn address(entry: &Entry) -> Value {
    json!({ "topic": entry.name[0], "group": entry.name[1] })
}

fn apply(api: &Api, entry: &mut Entry) -> Result<()> {
    let mut request = entry.complete_request("topic");
    request["group"] = entry.name[1].as_str().into();
    let [url, concurrency, secret] = WEBHOOK.map(|key| request.as_object_mut().and_then(|all| all.shift_remove(key)));
    let url = url.filter(|url| *url != "");
    if url.is_none() && (concurrency.is_some() || secret.is_some()) {
        return mistake("concurrency and secret need a webhook_url");
    }
    api.call("event.ConfigureGroup", request)?;
    let mut request = address(entry);
    let had_webhook = entry.old("webhook_url").as_str().is_some_and(|url| !url.is_empty());
    let Some(url) = url else {
        return if had_webhook { api.call("event.DeleteWebhook", request).map(drop) } else { Ok(()) };
    };
    if secret.is_none() && !had_webhook && !api.is_rehearsal() {
        entry
            .warnings
            .push("the webhook is signed with a random key. Set `secret` so that its receiver can check it".into());
    }
    (request["url"], request["secret"]) = (url, secret.into());
    request["concurrency"] = concurrency.unwrap_or(CONCURRENCY_DEFAULT.into());
    api.call("event.SetWebhook", request).map(drop)
}
