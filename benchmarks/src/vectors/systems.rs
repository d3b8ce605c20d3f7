//! Loads the embeddings into Commons and into PostgreSQL with pgvector, and searches them.

use super::data::{self, Among, DIMENSIONS, Embeddings, NEAREST, OWNERS, Query};
use crate::Bench;
use crate::load::Writer;
use crate::stores::postgres::{Postgres, Session};
use crate::stores::{Commons, Http, records};
use anyhow::{Context, Result, ensure};
use serde::Deserialize;
use serde_json::json;
use std::path::Path;
use std::rc::Rc;
use std::time::{Duration, Instant};

const BATCH: usize = 100;

pub struct Systems {
    pub data: Rc<Embeddings>,
    pub commons: Commons,
    pub postgres: Postgres,
    /// The id and the access token of the user who is owner 0.
    user: String,
    access_token: String,
}

#[derive(Clone, Copy)]
pub enum Side {
    Commons,
    Postgres,
}

impl Systems {
    /// Starts both systems with an empty table.
    pub async fn start(bench: &Bench, binary: &Path, data: Embeddings) -> Result<Systems> {
        let postgres = Postgres::start(&bench.scratch, false).await?;
        let table = format!(
            "CREATE EXTENSION vector;
            CREATE TABLE texts (id integer PRIMARY KEY, owner text, embedding vector({DIMENSIONS}));
            CREATE INDEX ON texts (owner)"
        );
        postgres.writer().await?.query(&table).await.context("PostgreSQL needs the extension pgvector")?;
        let commons = Commons::start(bench, binary, 1).await?;
        let (user, access_token) = records::sign_up(&commons).await?;
        let texts = json!({
            "rules": {"read": "owner == $user"},
            "indexes": [{"fields": ["owner"]}],
            "vector": {"field": "embedding", "dimensions": DIMENSIONS},
        });
        let schema = json!({"database": "app", "tables": {"texts": texts}});
        commons.client(&commons.account_token).await?.call_json("db", "SetSchema", &schema).await?;
        Ok(Systems { data: Rc::new(data), commons, postgres, user, access_token })
    }

    /// Stores the records in batches over one connection. Returns the records per second, without the time that this
    /// program needs to write the requests.
    pub async fn load(&self, side: Side) -> Result<f64> {
        let mut connection = self.connect(side, Among::All).await?;
        let mut waited = Duration::ZERO;
        for first in (0..self.data.records.len()).step_by(BATCH) {
            let numbers = first..self.data.records.len().min(first + BATCH);
            let rows = numbers.map(|n| self.row(side, n)).collect::<Vec<_>>().join(",");
            let began = Instant::now();
            match &mut connection {
                Connection::Commons(http) => {
                    let request = format_args!(r#"{{"table":"app/texts","writes":[{rows}]}}"#);
                    http.post(format_args!("/v1/db/Batch"), request).await?;
                }
                Connection::Postgres(session) => _ = session.query(&format!("INSERT INTO texts VALUES {rows}")).await?,
            }
            waited += began.elapsed();
        }
        Ok(self.data.records.len() as f64 / waited.as_secs_f64())
    }

    fn row(&self, side: Side, n: usize) -> String {
        let owner = if n.is_multiple_of(OWNERS) { self.user.clone() } else { format!("user-{}", n % OWNERS) };
        let vector = data::text(&self.data.records[n]);
        match side {
            Side::Commons => format!(r#"{{"id":"{n}","record":{{"owner":"{owner}","embedding":{vector}}}}}"#),
            Side::Postgres => format!("({n},'{owner}','{vector}')"),
        }
    }

    pub async fn searcher(&self, side: Side, among: Among) -> Result<Searcher> {
        Ok(Searcher { connection: self.connect(side, among).await?, data: self.data.clone(), among })
    }

    async fn connect(&self, side: Side, among: Among) -> Result<Connection> {
        if let Side::Commons = side {
            // The table's rule applies to the user, and not to the account's token.
            let token = if among == Among::All { &self.commons.account_token } else { &self.access_token };
            return Http::connect(self.commons.nodes[0].http, token).await.map(Connection::Commons);
        }
        let filter = if among == Among::All { String::new() } else { format!("WHERE owner = '{}'", self.user) };
        // Parallel workers would add CPU time, and would exit before it is read.
        let setup = format!(
            "SET max_parallel_workers_per_gather = 0;
            PREPARE nearest (vector) AS
                SELECT to_json(ARRAY(SELECT id FROM texts {filter} ORDER BY embedding <=> $1 LIMIT {NEAREST}))"
        );
        let mut session = self.postgres.writer().await?;
        session.query(&setup).await?;
        Ok(Connection::Postgres(session))
    }

    pub fn pids(&self, side: Side) -> Result<Vec<u32>> {
        match side {
            Side::Commons => Ok(self.commons.families()),
            Side::Postgres => self.postgres.pids(),
        }
    }
}

enum Connection {
    Commons(Http),
    Postgres(Session),
}

pub struct Searcher {
    connection: Connection,
    data: Rc<Embeddings>,
    among: Among,
}

#[derive(Deserialize)]
struct Page {
    records: Vec<Record>,
    #[serde(default)]
    waiting: u32,
}

#[derive(Deserialize)]
struct Record {
    id: String,
}

impl Searcher {
    /// Searches, checks the reply, and returns the cosines of its records.
    pub async fn nearest(&mut self, query: &Query) -> Result<Vec<f32>> {
        let vector = &query.text;
        let found: Vec<usize> = match &mut self.connection {
            Connection::Commons(http) => {
                let request = format_args!(r#"{{"table":"app/texts","limit":{NEAREST},"near":{vector}}}"#);
                let page: Page = serde_json::from_slice(http.post(format_args!("/v1/db/Search"), request).await?)?;
                ensure!(page.waiting == 0, "{} records have no vector yet", page.waiting);
                page.records.iter().map(|record| record.id.parse()).collect::<Result<_, _>>()?
            }
            Connection::Postgres(session) => {
                serde_json::from_str(&session.query(&format!("EXECUTE nearest('{vector}')")).await?)?
            }
        };
        self.data.check(query, self.among, &found)
    }
}

impl Writer for Searcher {
    async fn search(&mut self, chance: u64) -> Result<()> {
        let data = self.data.clone();
        self.nearest(&data.queries[chance as usize % data.queries.len()]).await.map(drop)
    }
}
