//! Measures a project's endpoint that reads one record through `asUser`, with and without `reads = true`. It is compared
//! with a function that reads the record as the account, and with a route of PocketBase that tests the same rule.
//!
//! The same user makes all calls over HTTP. The CPU time is that of the node and its script engine.

use crate::Bench;
use crate::report::{Figure, figure, median};
use crate::stores::call::{Call, Server};
use crate::stores::pocketbase::PocketBase;
use crate::stores::{Commons, records};
use anyhow::Result;
use serde_json::json;
use std::path::Path;

const CONNECTIONS: usize = 16;
const PROJECT: &str = r#"[databases.app.tables.tasks]
rules.read = "owner == $user"
[functions.show]
file = "show.js"
private = true
scopes = ["db:read"]
end_users = true
[api]
name = "app-api"
main = "main.js"
scopes = ["db:read"]
[endpoints.Show]
end_users = true
request = { required = ["id"], properties.id.type = "string" }
response = { required = ["found"], properties.found.type = "string" }
[endpoints.Read]
end_users = true
reads = true
request = { required = ["id"], properties.id.type = "string" }
response = { required = ["found"], properties.found.type = "string" }
"#;
const FUNCTION: &str = r#"export default async ({ body: { id } }) =>
  ({ found: (await commons.db.get({ table: "app/tasks", id })).record.id });"#;
const ENDPOINTS: &str = r#"export const Show = async ({ id }, { asUser }) =>
  ({ found: (await asUser.db.get({ table: "app/tasks", id })).record.id });
export const Read = Show;"#;

pub async fn run(bench: &Bench, binary: &Path) -> Result<Vec<Figure>> {
    let ours = Commons::start(bench, binary, 1).await?;
    ours.push(bench, PROJECT, &[("show.js", FUNCTION), ("main.js", ENDPOINTS)]).await?;
    let (user, access_token) = records::sign_up(&ours).await?;
    let task = json!({"table": "app/tasks", "id": "t0", "record": records::task(&user, 0)});
    Call::post("/v1/db/Create", &task).expecting("/id", "t0").send(&mut ours.http().await?).await?;
    let (node, peer) = (Server::of(&ours, &access_token), PocketBase::with_tasks(bench, 1).await?);

    let show = |path| Call::post(path, &json!({"id": "t0"})).expecting("/found", "t0");
    let function = Call::post("/v1/function/Call", &json!({"name": "show", "request": {"id": "t0"}}));
    let calls = [
        ("the endpoint with a request id", node, show("/v1/app-api/Show").with_request_id()),
        ("the endpoint with reads and a request id", node, show("/v1/app-api/Read").with_request_id()),
        ("the endpoint with reads", node, show("/v1/app-api/Read")),
        ("the function", node, function.expecting("/response/found", "t0")),
        ("PocketBase's route", peer.as_user(), show("/show")),
    ];
    let mut rounds = calls.each_ref().map(|_| vec![]);
    for _ in 0..=bench.args.rounds {
        for ((_, server, call), rounds) in calls.iter().zip(&mut rounds) {
            rounds.push(call.cpu_ms(*server, CONNECTIONS, bench.args.round).await? * 1e3);
        }
    }
    // The first round warms the servers up.
    let micros = rounds.map(|mut rounds| median(rounds.split_off(1)));
    let [plain, reads, without_id, function, route] = micros;
    let ratio =
        figure("endpoint", "× CPU time of a read through asUser, relative to a function's", without_id / function);
    let mut figures = vec![
        Figure { target: Some((1.2, 1.2)), ..ratio },
        figure("endpoint", "× PocketBase's time for the endpoint with a request id", plain / route),
        figure("endpoint", "× PocketBase's time for the endpoint with reads and a request id", reads / route),
    ];
    for ((what, ..), micros) in calls.iter().zip(micros) {
        figures.push(figure("endpoint", format!("µs of CPU time for a call of {what}"), micros));
    }
    Ok(figures)
}
