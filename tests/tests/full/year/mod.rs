//! Takes an application through a year of releases, on three nodes and under steady writes, and kills its pushes.

mod application;

use anyhow::{Result, ensure};
use application::Release::*;
use application::Shop;
use rand::rngs::StdRng;
use rand::{Rng, SeedableRng};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::SeqCst};
use std::time::Duration;
use tests::cluster::{Cluster, Size};
use tests::http::Http;
use tests::wait;

/// The number of records before the year begins, which is more than one batch of a migration.
const SEEDED: u64 = 2_500;
const STAGES: [&str; 5] = ["prepare", "migrate", "check", "switch", "tighten"];
const TIMEOUT: Duration = Duration::from_secs(120);

/// The writes of the shop's customers. Each is retried under its request id until it is acknowledged.
struct Traffic {
    next: AtomicU64,
    failures: Mutex<Vec<String>>,
    is_over: AtomicBool,
}

impl Traffic {
    async fn run(&self, nodes: &[Http]) -> Result<()> {
        while !self.is_over.load(SeqCst) {
            let n = self.next.load(SeqCst);
            let http = &nodes[n as usize % nodes.len()];
            for (path, body) in writes(n) {
                loop {
                    let reply = http.call_with_id(path, &body, &format!("{path}/{n}")).await?.done();
                    wait::pass(Duration::from_millis(if reply.is_ok() { 50 } else { 300 })).await;
                    let Err(why) = reply else { break };
                    self.failures.lock().unwrap().push(format!("{why:#}"));
                }
            }
            self.next.store(n + 1, SeqCst);
        }
        Ok(())
    }

    /// Waits for a write through each node, and returns the failures since the last time.
    async fn take_failures(&self) -> Result<BTreeSet<String>> {
        let goal = self.next.load(SeqCst) + 3;
        let goes_on = || async { Ok((self.next.load(SeqCst) > goal).then_some(())) };
        let waited = wait::until("more writes", TIMEOUT, goes_on).await;
        let failures = self.failures.lock().unwrap().drain(..).collect();
        ensure!(waited.is_ok(), "the writes are stuck: {failures:#?}");
        Ok(failures)
    }
}

/// Returns a call of the current code, and an edit from a page that has been open since the first release.
fn writes(n: u64) -> [(&'static str, Value); 2] {
    let edit = json!({ "table": "shop/items", "id": format!("i{n}"), "record": { "title": format!("ITEM-{n}") } });
    [("/v1/function/Call", json!({ "name": "write", "request": { "n": n } })), ("/v1/db/Update", edit)]
}

async fn open(cluster: &Cluster, account: &str) -> Result<Shop> {
    let shop = Shop::new(cluster, account).await?;
    shop.check_out(First)?;
    shop.run("push", 0).await?;
    let create = |n: u64| {
        let (id, title, city) = (format!("i{n}"), format!("ITEM-{n}"), format!("City {n}"));
        let (code, price) = (if n < 30 { "same" } else { &id }, n.to_string());
        json!({ "op": "create", "table": "items", "record": {
            "id": id, "code": code, "edits": 0, "title": title, "legacy": true, "price": price, "city": city,
        } })
    };
    for first in (0..SEEDED).step_by(100) {
        let writes: Value = (first..first + 100).map(create).collect();
        shop.http.call("/v1/db/Transact", &json!({ "database": "shop", "writes": writes })).await?.done()?;
    }
    Ok(shop)
}

async fn release_all(shop: &Shop, traffic: &Traffic) -> Result<()> {
    let (mut random, mut killed) = (StdRng::seed_from_u64(1), BTreeSet::new());
    // Each node first compiles the script engine.
    assert!(traffic.take_failures().await?.iter().all(|why| why.contains("compiling")));
    let lock = json!({ "key": "commons-project/lock" });
    for release in [Renamed, RequiredField, Filled, Cents, WithoutDuplicates, Split] {
        if release == WithoutDuplicates {
            shop.check_out(UniqueOverDuplicates)?;
            assert!(shop.run("push", 1).await?.contains("Remove the duplicates"));
        }
        shop.check_out(release)?;
        for stage in STAGES.into_iter().filter(|stage| *stage != "migrate" || release >= Filled) {
            let delay = random.random_range(if stage == "migrate" { 300..900 } else { 0..40 });
            killed.extend(shop.kill_push(stage, Duration::from_millis(delay)).await?.then_some(stage));
            // The first lock must expire by itself. The others are deleted, to save time.
            let path = if (release, stage) == (Renamed, "prepare") { "/v1/secret/Get" } else { "/v1/secret/Delete" };
            let is_free = || async {
                shop.http.call(path, &lock).await?;
                Ok((shop.http.call("/v1/secret/Get", &lock).await?.code == 404).then_some(()))
            };
            wait::until("the end of the lock", Duration::from_secs(60), is_free).await?;
        }
        shop.run("push", 0).await?;
        let failures = traffic.take_failures().await?;
        let is_expected = |why: &String| matches!(release, Cents | Split) && why.contains("migrat");
        assert!(failures.iter().all(is_expected), "{release:?}: {failures:#?}");
    }
    assert_eq!(killed, BTreeSet::from(STAGES));

    for (release, verb, code, serving) in [
        (Unhealthy, "push", 1, "name"),
        (RenamedAgain, "push", 0, "label"),
        (RenamedAgain, "rollback", 0, "name"),
        (RenamedAgain, "push", 0, "label"),
    ] {
        shop.check_out(release)?;
        shop.run(verb, code).await?;
        assert_eq!(traffic.take_failures().await?, BTreeSet::new(), "{verb} of {release:?}");
        assert_eq!(shop.http.get("/apps/site/").await?.text(), serving);
    }
    traffic.is_over.store(true, SeqCst);
    Ok(())
}

async fn check_records(shop: &Shop, count: u64) -> Result<()> {
    let (items, places) = (shop.records("shop/items").await?, shop.records("shop/places").await?);
    assert_eq!((items.len() as u64, places.len() as u64), (count, count));
    for (n, (item, place)) in (0..).zip(items.into_iter().zip(places)) {
        let (id, name) = (format!("i{n}"), format!("ITEM-{n}"));
        let edits = (SEEDED..count).filter(|write| write % 100 == n).count();
        let expected = json!({
            "id": id, "code": id, "edits": edits, "label": name, "name": name, "title": name,
            "slug": name.to_lowercase(), "status": "open", "price": n * 100,
        });
        assert_eq!((item, place), (expected, json!({ "id": id, "city": format!("City {n}") })));
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_year_of_interrupted_releases_loses_no_write_and_converts_nothing_twice() -> Result<()> {
    let cluster = Cluster::start(Size { nodes: 3, groups: 4 }, None).await?;
    cluster.settled(TIMEOUT).await?;
    let staging = open(&cluster, "staging").await?;
    let nodes: Vec<_> = cluster.nodes.iter().map(|node| Http::new(node.http(), staging.http.token.clone())).collect();
    let traffic = Traffic { next: SEEDED.into(), failures: Mutex::default(), is_over: false.into() };
    tokio::try_join!(traffic.run(&nodes), release_all(&staging, &traffic))?;
    let count = traffic.next.load(SeqCst);
    check_records(&staging, count).await?;

    // The second account gets the same writes under the first release, and then all releases at once.
    let production = open(&cluster, "production").await?;
    for (path, body) in (SEEDED..count).flat_map(writes) {
        production.http.call(path, &body).await?.done()?;
    }
    production.check_out(RenamedAgain)?;
    production.run("push", 0).await?;
    check_records(&production, count).await?;
    println!("{} writes were acknowledged during the releases", 2 * (count - SEEDED));
    cluster.check_no_panic()
}
