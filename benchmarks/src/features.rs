//! Measures the CPU time of common features at two sizes, to find those that grow faster than their job.
//!
//! One caller uses HTTP with an account's token. Each service holds the same number of items.

use crate::report::{Figure, figure};
use crate::stores::Commons;
use crate::stores::call::{Call, Server};
use crate::{Bench, many};
use anyhow::Result;
use serde_json::{Value, json};
use std::ops::Range;
use std::path::Path;

const ITEMS_MAX: u64 = 100_000;
const TASKS: &str = "app/tasks";
const PROJECT: &str = "[databases.app.tables]
projects = {}
tasks.references.project = 'projects cascade'";
/// The side of the grid of locations, and the degrees between its lines.
const GRID: u64 = 317;
const GRID_STEP: f64 = 0.0003;

/// How the work that a call cannot avoid depends on the number of items.
#[derive(Clone, Copy)]
enum Job {
    Constant,
    Linear,
}

struct Feature {
    what: &'static str,
    job: Job,
    call: Call,
}

fn feature(what: &'static str, job: Job, endpoint: &str, request: Value) -> Feature {
    Feature { what, job, call: Call::post(format!("/v1/{endpoint}"), &request) }
}

impl Feature {
    fn through_pages(self, list: &'static str) -> Feature {
        Feature { call: self.call.through_pages(list), ..self }
    }

    fn expecting(self, pointer: &'static str, value: impl Into<Value>) -> Feature {
        Feature { call: self.call.expecting(pointer, value), ..self }
    }
}

fn reads(count: u64) -> Vec<Feature> {
    use Job::{Constant, Linear};
    let middle = count / 2;
    let offset = json!({"table": TASKS, "orderBy": "id", "offset": middle});
    let total = json!({"table": TASKS, "field": "hours", "group_by": ["project"]});
    let tasks_of_projects = json!({"table": "app/projects", "expand": ["tasks.project"]});
    let user = format!("user{middle:06}@");
    let nearby = json!({"center": {"latitude": 50.0, "longitude": 8.0}, "radius": 20_000});
    let entry = json!({"id": "till", "reference": format!("order {middle}")});
    vec![
        feature("a page at an offset of half the table", Linear, "db/Read", offset)
            .expecting("/records/0/id", format!("t{middle:06}")),
        feature("a grouped total", Linear, "db/Aggregate", total).expecting("/groups/0/records", middle),
        feature("a page that expands 200 children", Constant, "db/Read", tasks_of_projects)
            .expecting("/records/0/_expand/tasks.project/49/hours", 1),
        feature("a page of users", Constant, "user/List", json!({})).expecting("/users/24/verified", true),
        feature("finding a user by a prefix of the address", Constant, "user/List", json!({"email_prefix": user}))
            .through_pages("users")
            .expecting("/0/email", format!("{user}example.com")),
        feature("listing ten folders of files", Constant, "space/List", json!({"delimiter": "/"}))
            .through_pages("folders")
            .expecting("/9", "folder9/"),
        feature(
            "search.Search for a common word",
            Linear,
            "search/Search",
            json!({"index": "notes", "text": "common"}),
        )
        .expecting("/total", count / 10),
        feature("a wallet's entry by its reference", Constant, "wallet/Transactions", entry)
            .through_pages("transactions")
            .expecting("/0/amount", (middle + 1).to_string()),
        feature("the backlog of a queue", Constant, "event/Groups", json!({"topic": "jobs"}))
            .expecting("/groups/0/lag", count.to_string()),
        feature("the 25 nearest locations in a city", Constant, "location/Search", nearby)
            .expecting("/entities/0/id", "car0"),
    ]
}

/// Each of these deletes half of the tasks, and is measured once.
fn deletions() -> [Feature; 2] {
    let of_project = json!({"table": TASKS, "query": "project == 'p1'"});
    [
        feature("a cascade to half the table", Job::Linear, "db/Delete", json!({"table": "app/projects", "id": "p0"})),
        feature("db.DeleteWhere of half the table", Job::Linear, "db/DeleteWhere", of_project),
    ]
}

pub async fn run(bench: &Bench, binary: &Path) -> Result<Vec<Figure>> {
    let fewer = bench.args.keys.min(ITEMS_MAX) / 100 * 10;
    let (small, large) = (measure(bench, binary, fewer).await?, measure(bench, binary, 10 * fewer).await?);
    let mut figures = vec![];
    for ((Feature { what, job, .. }, small), (_, large)) in small.into_iter().zip(large) {
        let most = match job {
            Job::Constant => 2.0,
            Job::Linear => 15.0,
        };
        let growth = figure("features", format!("× growth of {what}"), large / small);
        figures.extend([
            figure("features", format!("ms of CPU time for {what}, {fewer} items"), small),
            figure("features", format!("ms of CPU time for {what}, {} items", 10 * fewer), large),
            Figure { target: Some((most, most)), ..growth },
        ]);
    }
    Ok(figures)
}

/// Returns each feature with its milliseconds of CPU time.
async fn measure(bench: &Bench, binary: &Path, count: u64) -> Result<Vec<(Feature, f64)>> {
    let ours = Commons::start(bench, binary, 1).await?;
    ours.push(bench, PROJECT, &[]).await?;
    fill(&ours, count).await?;
    ours.compacted().await?;
    let (node, mut times) = (Server::of(&ours, &ours.account_token), vec![]);
    for feature in reads(count) {
        let ms = feature.call.cpu_ms(node, 1, bench.args.round).await?;
        times.push((feature, ms));
    }
    let mut http = node.connect().await?;
    for (feature, left) in deletions().into_iter().zip([count / 2, 0]) {
        let before = node.process.cpu_time();
        feature.call.send(&mut http).await?;
        // A large deletion continues in the background.
        let ms = ours.cpu_ms_until_compacted(before).await?;
        let remaining = Call::post("/v1/db/Count", &json!({"table": TASKS})).expecting("/count", left);
        remaining.send(&mut http).await?;
        times.push((feature, ms));
    }
    Ok(times)
}

async fn fill(ours: &Commons, count: u64) -> Result<()> {
    ours.create_records("app/projects", 2, |n| json!({"id": format!("p{n}"), "record": {"name": "Work"}})).await?;
    let task = |n| json!({"id": format!("t{n:06}"), "record": {"project": format!("p{}", n % 2), "hours": 1}});
    ours.create_records(TASKS, count, task).await?;

    let user = |n| json!({"email": format!("user{n:06}@example.com"), "verified": true});
    ours.load("user/Import", count, 100, |batch| json!({"users": list(batch, user)})).await?;

    let file = |n| json!({"name": format!("folder{}/file{n}.txt", n % 10), "object": "aGVsbG8="});
    ours.load("space/Create", count, 1, |batch| file(batch.start)).await?;

    let note =
        |n: u64| json!({"data": {"text": many::text(), "tag": if n.is_multiple_of(10) { "common" } else { "" }}});
    ours.load("search/IndexMany", count, 100, |batch| json!({"index": "notes", "records": list(batch, note)})).await?;

    ours.load("wallet/Create", 1, 1, |_| json!({"id": "till", "name": "Till"})).await?;
    let credit = |n| json!({"id": "till", "amount": n + 1, "reference": format!("order {n}"), "visible": true});
    ours.load("wallet/Credit", count, 1, |batch| credit(batch.start)).await?;

    ours.load("event/ConfigureGroup", 1, 1, |_| json!({"topic": "jobs", "group": "workers"})).await?;
    let job = |n| json!({"message": {"job": n}});
    ours.load("event/PublishBatch", count, 100, |batch| json!({"topic": "jobs", "events": list(batch, job)})).await?;

    ours.load("location/SaveBatch", count, 100, |batch| json!({"entities": list(batch, car)})).await
}

/// The cars are spread over a city of about ten kilometres, so more of them stand closer together.
fn car(n: u64) -> Value {
    let cell = n * 7919 % (GRID * GRID);
    let latitude = 50.0 + (cell / GRID) as f64 * GRID_STEP;
    let longitude = 8.0 + (cell % GRID) as f64 * GRID_STEP;
    json!({"id": format!("car{n}"), "type": "car", "location": {"latitude": latitude, "longitude": longitude}})
}

fn list(numbers: Range<u64>, item: impl Fn(u64) -> Value) -> Value {
    numbers.map(item).collect()
}
