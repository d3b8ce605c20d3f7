//! `[actors.CLASS]`. Removing a class keeps the state of its actors. A class of Rust workers deploys itself, so it is
//! not part of a project.

use super::functions::{add_code, deployment, live, pull_code, read_script};
use super::{BASE, Kind, Live, each, fields_of};
use crate::function::text;
use crate::project::Result;
use crate::project::api::Api;
use serde_json::json;

const WORKER: &str = "worker";

pub static ACTORS: Kind = Kind {
    id: "actor",
    path: &["actors", "*"],
    endpoints: &["actor.Deploy", "actor.DeleteClass"],
    keys: || fields_of("actor.Deploy", &["class", "source", "runtime", "open", "env_vars"], &["file", "env"]),
    private: &["env"],
    defaults: || json!({ "timeout": 10, "memory": 128 }),
    has_code: true,
    list: |api| {
        let classes = api.list("actor.Classes", json!({}), "classes")?;
        Ok(classes.iter().filter(|class| class["runtime"] != WORKER).map(|class| vec![text(class, "name")]).collect())
    },
    read: |api, names| each(names, |name| read(api, &name[0])),
    prepare: |entry, context| read_script(entry, context, "an actor"),
    apply: |api, entry| api.call("actor.Deploy", deployment(entry, "class")).map(drop),
    remove: Some(|api, entry| api.call("actor.DeleteClass", json!({ "class": entry.name[0] })).map(drop)),
    pull: pull_code,
    ..BASE
};

fn read(api: &Api, class: &str) -> Result<Option<Live>> {
    let Some(reply) = api.find("actor.Describe", json!({ "class": class }))? else { return Ok(None) };
    let mut live = live(&reply["class"], &reply["env_vars"], &(ACTORS.keys)());
    add_code(&mut live, &reply["class"]["runtime"], &reply["source"]);
    live.in_use = (reply["class"]["runtime"] == WORKER).then(|| "it now runs on Rust workers".into());
    Ok(Some(live))
}
