//! End users share a table under the rule `owner == $user`, and all use the same request ids. Each write must take
//! effect once, a retry must return the first reply, and no user may read or change another user's record.

use super::{must_succeed, violation};
use crate::run::{Client, Run};
use futures::future::{try_join, try_join_all};
use guest::rates::LIMIT_REACHED;
use sdk::end_user::{EndUser, NOT_ALLOWED};
use sdk::{Json, JsonObject, Request, Service};
use serde_json::json;
use services::db::*;
use std::fmt::Debug;

const USERS: [&str; 2] = ["ann", "bob"];
const TABLE: &str = "app/notes";

struct User<'a> {
    client: Client,
    db: &'a Service,
    user: EndUser,
}

impl User<'_> {
    async fn call<R: Request>(&self, id: &str, request: R) -> Result<R::Response, wire::Error> {
        self.client.call_as_user(self.db, &self.user, id, request).await
    }

    /// Makes a write and repeats it, as a client that has lost the reply would.
    async fn write<R: Request<Response: PartialEq + Debug>>(
        &self,
        id: &str,
        request: R,
    ) -> Result<R::Response, String> {
        let (first, retry) = (self.call(id, request.clone()).await, self.call(id, request).await);
        if first != retry {
            return violation(format!("{id} of {} returned {first:?} and then {retry:?}", self.user.id));
        }
        must_succeed(id, first)
    }
}

pub async fn run(run: Run) -> Result<(), String> {
    let (client, db) = (run.client(run.account()), service());
    let schema = SetSchemaRequest::default().database("app".into()).tables([("notes".into(), Json(json!({})))].into());
    must_succeed("the schema", client.call(schema).await)?;
    let own = || "owner == $user".to_string();
    let rules = SetRulesRequest::default().table(TABLE.into()).read(own()).create(own()).update(own()).delete(own());
    must_succeed("the rules", client.call(rules).await)?;
    for name in USERS {
        let first =
            CreateRequest { table: TABLE.into(), id: name.into(), record: record(name, 0), ..Default::default() };
        must_succeed("a record", client.call(first).await)?;
    }
    let user =
        |name: &str| User { client: run.client(run.account()), db: &db, user: EndUser::default().id(name.into()) };
    let sharing = try_join_all([work(&run, user(USERS[0]), USERS[1]), work(&run, user(USERS[1]), USERS[0])]);
    try_join(sharing, use_up_limit(&run, user("cy"))).await.map(drop)
}

/// A table's limit admits exactly its number of records, however often their writes are retried.
async fn use_up_limit(run: &Run, me: User<'_>) -> Result<(), String> {
    let tickets = json!({"rules": {"create": "true"}, "limits": {"create": "3/31d per user"}});
    let schema = SetSchemaRequest::default().database("desk".into()).tables([("tickets".into(), Json(tickets))].into());
    must_succeed("the schema", me.client.call(schema).await)?;
    let create = |n| CreateRequest {
        table: "desk/tickets".into(),
        id: String::new(),
        record: record("cy", n),
        ..Default::default()
    };
    for n in 0..3 {
        me.write(&format!("ticket-{n}"), create(n)).await?;
        run.pause(600).await;
    }
    match me.call("one-too-many", create(3)).await {
        Err(error) if error.is(&LIMIT_REACHED) => Ok(()),
        other => violation(format!("a record beyond the limit got {other:?}")),
    }
}

fn record(owner: &str, n: i64) -> JsonObject {
    [("owner".into(), Json(owner.into())), ("n".into(), Json(n.into()))].into()
}

/// Each round creates a record, updates the user's first record, tries to take over the record of `other`, and deletes
/// the new record.
async fn work(run: &Run, me: User<'_>, other: &str) -> Result<(), String> {
    let (name, table) = (me.user.id.as_str(), || TABLE.to_string());
    for n in (1..i64::MAX).take_while(|n| *n == 1 || run.goes_on()) {
        let create = CreateRequest { table: table(), id: String::new(), record: record(name, n), ..Default::default() };
        let created = me.write(&format!("create-{n}"), create).await?.id;
        let update =
            |id: &str| UpdateRequest { table: table(), id: id.into(), record: record(name, n), ..Default::default() };
        me.write(&format!("update-{n}"), update(name)).await?;
        let stolen = me.call(&format!("steal-{n}"), update(other)).await;
        if !stolen.as_ref().is_err_and(|error| error.is(&NOT_ALLOWED)) {
            return violation(format!("{name} changed the record of {other}: {stolen:?}"));
        }
        let page = must_succeed("a read", me.call(&format!("read-{n}"), ReadRequest::default().table(table())).await)?;
        let is_current = |found: &JsonObject| found.0["owner"] == name && found.0["n"] == n;
        if page.records.len() != 2 || !page.records.iter().all(is_current) {
            return violation(format!(
                "round {n}: {name} expected their two current records, but got {:?}",
                page.records
            ));
        }
        me.write(&format!("delete-{n}"), DeleteRequest { table: table(), id: created, ..Default::default() }).await?;
        run.pause(600).await;
    }
    Ok(())
}
