//! The shop application that the 40-day test runs. Every day new customers sign up, write records, store files and pay,
//! and the customers from a week ago are deleted with all their data. Every call has a request id.

use super::{DAYS, TIMEOUT};
use anyhow::{Context, Result, ensure};
use futures::future::try_join_all;
use rand::Rng;
use rand::distr::Alphanumeric;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use tests::cluster::Cluster;
use tests::http::Http;
use tests::wait;

const ACCOUNT: &str = "shop";
const CUSTOMERS_PER_DAY: usize = 6;
const ORDERS_PER_CUSTOMER: usize = 3;
const CUSTOMER_DAYS: usize = 7;
/// Pictures do not compress and are large enough for blob files. In 30 days they leave less garbage than the 8 MiB that
/// trigger a collection, so only the age of the files can trigger one.
const PICTURE_BYTES: usize = 24 << 10;
/// Documents fill the Raft logs and the memtables, and compress to almost nothing.
const DOCUMENT_BYTES: usize = 640 << 10;
/// A table's change history keeps this many changes, so its size levels off only after that many writes.
const CHANGES_KEPT: usize = 10_000;

const CHECKOUT: &str = r#"exports.checkout = async ({ body }) => {
  await commons.call("wallet", "Transfer", { from_id: body.wallet, to_id: body.till, amount: 1, reference: "order" })
  await commons.call("event", "Publish", { topic: "orders", message: { till: body.till } })
  return {}
}"#;
const BOOKKEEPER: &str = r#"exports.bookkeeper = ({ body }) =>
  commons.call("wallet", "Credit", { id: body.till, amount: 1, reference: "bonus" })"#;

pub struct Shop {
    operator: Http,
    /// A client of each node, with the shop's token.
    servers: Vec<Http>,
    publishable_token: String,
    /// The user id of each live customer.
    users: Mutex<BTreeMap<String, Value>>,
    calls: AtomicU64,
}

impl Shop {
    pub async fn open(cluster: &Cluster) -> Result<Shop> {
        let operator = cluster.http(0);
        let token = operator.new_account(ACCOUNT).await?.token;
        // A quota makes the nodes measure the account regularly, which is part of the load.
        operator.call_account("Update", json!({"account": ACCOUNT, "quotas": [{"bytes": 1_u64 << 40}]})).await?;
        let scopes = json!({"account": ACCOUNT, "scopes": ["user", "db", "function"]});
        let publishable = operator.call_account("CreatePublishableToken", scopes).await?;
        let shop = Shop {
            servers: cluster.nodes.iter().map(|node| Http::new(node.http(), token.clone())).collect(),
            publishable_token: text(&publishable["secret"])?,
            operator,
            users: Mutex::default(),
            calls: AtomicU64::new(0),
        };
        let server = &shop.servers[0];
        server.deploy("checkout", CHECKOUT, json!({"end_users": true})).await?;
        server.deploy("bookkeeper", BOOKKEEPER, json!({"topic": "orders"})).await?;
        for op in ["create", "delete"].iter().cycle().take(CHANGES_KEPT / 100) {
            let record = if *op == "create" { json!({"owner": "nobody"}) } else { json!({}) };
            let writes: Vec<_> =
                (0..100).map(|n| json!({"op": op, "id": order_id(&customer(0, 0), n), "record": record})).collect();
            shop.call(server, "db/Batch", json!({"table": "orders", "writes": writes})).await?;
        }
        let own = "owner == $user";
        shop.call(server, "db/SetRules", json!({"table": "orders", "read": own, "create": own, "update": own})).await?;
        shop.call(server, "db/CreateIndex", json!({"table": "orders", "field": "owner"})).await?;
        for day in 1..=DAYS {
            shop.store_picture(server, "Create", &format!("banner-{day}")).await?;
        }
        Ok(shop)
    }

    /// Makes a day's calls, waits for its events, and returns the number of calls.
    pub async fn run_day(&self, day: usize) -> Result<u64> {
        let (before, server) = (self.calls.load(Ordering::Relaxed), &self.servers[day % self.servers.len()]);
        self.call(server, "wallet/Create", json!({"id": till(day)})).await?;
        // This picture is never deleted, so the day's blob file always holds some live data.
        self.store_picture(server, "Update", &format!("banner-{day}")).await?;
        try_join_all((0..CUSTOMERS_PER_DAY).map(|n| self.serve_customer(day, n))).await?;
        if day > CUSTOMER_DAYS {
            try_join_all((0..CUSTOMERS_PER_DAY).map(|n| self.delete_customer(day - CUSTOMER_DAYS, n))).await?;
            self.call(server, "wallet/Delete", json!({"id": till(day - CUSTOMER_DAYS)})).await?;
        }
        let expected = 2 * CUSTOMERS_PER_DAY * ORDERS_PER_CUSTOMER;
        wait::until("payment and bonus for every order", TIMEOUT, || async {
            wait::pass(std::time::Duration::from_millis(100)).await;
            let reply = server.call("/v1/wallet/Balance", &json!({"id": till(day)})).await?.json()?;
            let balance: usize = reply["balance"].as_str().unwrap_or("0").parse()?;
            ensure!(balance <= expected, "the till holds {balance}, which is more than {expected}");
            Ok((balance == expected).then_some(()))
        })
        .await?;
        Ok(self.calls.load(Ordering::Relaxed) - before)
    }

    /// Returns the bytes that each service stores for the shop. The measurement for its quota would not do, because that
    /// is taken at any moment of the day.
    pub async fn stored_bytes(&self) -> Result<BTreeMap<String, f64>> {
        let all = self.operator.call("/v1/_/Stored", &json!({"account": ACCOUNT})).await?.done()?;
        let replies = json!({"service": "~replies", "bytes": all["kept_bytes"]});
        let entry = |stored: &Value| Ok((text(&stored["service"])?, text(&stored["bytes"])?.parse()?));
        all["services"]
            .as_array()
            .context("the account has no measurements")?
            .iter()
            .chain([&replies])
            .map(entry)
            .collect()
    }

    async fn serve_customer(&self, day: usize, n: usize) -> Result<()> {
        let (name, server) = (customer(day, n), &self.servers[n % self.servers.len()]);
        let page = Http::new(server.at, Some(self.publishable_token.clone()));
        let sign_up = json!({"email": format!("{name}@example.com"), "password": "a long password"});
        let signed_up = self.call(&page, "user/SignUp", sign_up).await?;
        let (browser, user) = (Http::new(server.at, Some(text(&signed_up["access_token"])?)), &signed_up["user"]["id"]);
        self.users.lock().expect("no task has panicked").insert(name.clone(), user.clone());

        self.call(server, "wallet/Create", json!({"id": name})).await?;
        let credit = json!({"id": name, "amount": 100, "reference": "top-up", "idempotency_key": name});
        self.call(server, "wallet/Credit", credit).await?;
        self.store_picture(server, "Create", &name).await?;
        let content = name.repeat(DOCUMENT_BYTES / name.len());
        let document = json!({"project": format!("desk-{n}"), "path": "/invoice", "content": content});
        self.call(server, "file/Save", json!({"file": document})).await?;
        for order in 0..ORDERS_PER_CUSTOMER {
            let id = order_id(&name, order);
            self.call(&browser, "db/Create", json!({"table": "orders", "record": {"id": id, "owner": user}})).await?;
            let checkout = json!({"name": "checkout", "request": {"wallet": name, "till": till(day)}});
            self.call(&browser, "function/Call", checkout).await?;
            self.call(&browser, "db/Update", json!({"table": "orders", "id": id, "record": {"paid": true}})).await?;
        }
        let orders = self.call(&browser, "db/Read", json!({"table": "orders"})).await?;
        ensure!(orders["records"].as_array().map(Vec::len) == Some(ORDERS_PER_CUSTOMER), "{name} has {orders}");
        Ok(())
    }

    async fn delete_customer(&self, day: usize, n: usize) -> Result<()> {
        let (name, server) = (customer(day, n), &self.servers[n % self.servers.len()]);
        let user = self.users.lock().expect("no task has panicked").remove(&name);
        let balance = self.call(server, "wallet/Balance", json!({"id": name})).await?;
        ensure!(text(&balance["balance"])? == (100 - ORDERS_PER_CUSTOMER).to_string(), "{name} has {balance}");
        for order in 0..ORDERS_PER_CUSTOMER {
            self.call(server, "db/Delete", json!({"table": "orders", "id": order_id(&name, order)})).await?;
        }
        self.call(server, "wallet/Delete", json!({"id": name})).await?;
        self.call(server, "space/Delete", json!({"name": name})).await?;
        self.call(server, "user/Delete", json!({"id": user})).await.map(drop)
    }

    async fn store_picture(&self, server: &Http, endpoint: &str, name: &str) -> Result<()> {
        let base64: String =
            rand::rng().sample_iter(Alphanumeric).take(PICTURE_BYTES / 3 * 4).map(char::from).collect();
        self.call(server, &format!("space/{endpoint}"), json!({"name": name, "object": base64})).await.map(drop)
    }

    /// Makes a call under a new request id, and retries it while the cluster is busy or electing leaders.
    async fn call(&self, client: &Http, endpoint: &str, request: Value) -> Result<Value> {
        let (path, id) = (format!("/v1/{endpoint}"), format!("call-{:06}", self.calls.fetch_add(1, Ordering::Relaxed)));
        let awaited = format!("reply to {endpoint}");
        let reply = wait::until(&awaited, TIMEOUT, || async {
            let reply = client.call_with_id(&path, &request, &id).await?;
            Ok((![429, 503, 504].contains(&reply.code)).then_some(reply))
        });
        reply.await?.done().context(path.clone())
    }
}

// All names have a fixed length, so that the live data is the same size on every day.
fn customer(day: usize, n: usize) -> String {
    format!("customer-{day:02}-{n}")
}

fn order_id(customer: &str, n: usize) -> String {
    format!("{customer}-{n:02}")
}

fn till(day: usize) -> String {
    format!("till-{day:02}")
}

fn text(value: &Value) -> Result<String> {
    Ok(value.as_str().with_context(|| format!("{value} is not a string"))?.into())
}
