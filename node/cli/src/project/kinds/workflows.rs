//! `[workflows.NAME]`, with the schedule and the topic that start its runs. Removing a workflow keeps its runs.

use super::functions::{add_code, deployment, live, pull_code, read_script};
use super::{BASE, Kind, Live, each, fields_of, simple};
use crate::project::Result;
use crate::project::api::{Api, items};
use serde_json::json;

pub static WORKFLOWS: Kind = Kind {
    id: "workflow",
    path: &["workflows", "*"],
    endpoints: &["workflow.Deploy", "workflow.DeleteWorkflow"],
    keys: || fields_of("workflow.Deploy", &["name", "source", "runtime", "env_vars"], &["file", "env"]),
    private: &["env"],
    defaults: || json!({ "timeout": 30, "memory": 128 }),
    has_code: true,
    list: |api| api.names("workflow.Workflows", json!({}), "workflows").map(simple),
    read: |api, names| each(names, |name| read(api, &name[0])),
    prepare: |entry, context| read_script(entry, context, "a workflow"),
    apply: |api, entry| api.call("workflow.Deploy", deployment(entry, "name")).map(drop),
    remove: Some(|api, entry| api.call("workflow.DeleteWorkflow", json!({ "name": entry.name[0] })).map(drop)),
    pull: pull_code,
    ..BASE
};

fn read(api: &Api, name: &str) -> Result<Option<Live>> {
    let Some(reply) = api.find("workflow.Describe", json!({ "name": name }))? else { return Ok(None) };
    let mut live = live(&reply["workflow"], &reply["env_vars"], &(WORKFLOWS.keys)());
    add_code(&mut live, &reply["workflow"]["runtime"], &reply["source"]);
    // A run without code fails at its next step.
    live.in_use = is_running(api, name)?.then(|| "it has unfinished runs. workflow.DeleteWorkflow removes it".into());
    Ok(Some(live))
}

fn is_running(api: &Api, name: &str) -> Result<bool> {
    let mut request = json!({ "name": name, "status": "running", "limit": 1 });
    while request["cursor"] != "" {
        let page = api.call("workflow.List", request.clone())?;
        if items(&page["runs"]).next().is_some() {
            return Ok(true);
        }
        request["cursor"] = page["cursor"].as_str().unwrap_or_default().into();
    }
    Ok(false)
}
