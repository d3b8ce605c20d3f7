//! Records with `vector.from` are written, changed and deleted while nodes are lost and a slow model sometimes fails
//! or is replaced. In the end no record waits, each has one model's vector of its latest text, and no deleted record has
//! one.

use super::transactions::typed;
use super::{must_succeed, violation};
use crate::run::{Client, Run};
use sdk::provider::PROVIDER_FAILED;
use sdk::{Cx, Service};
use serde_json::json;
use services::ai::{EmbedRequest, EmbedResponse};
use services::db::{DescribeDatabaseRequest, SearchRequest, SetSchemaRequest, TransactRequest};
use std::collections::BTreeMap;
use std::time::Duration;

const RECORDS: u64 = 8;
/// The models take turns at this interval. Their vectors point in opposite directions.
const MODEL_NS: i64 = 7_000_000_000;
const MODELS: [&str; 2] = ["first", "second"];

/// Returns `db`, `event`, and a fake model in place of `ai`.
pub fn services() -> Vec<Service> {
    vec![services::db::service(), services::event::service(), Service::new("ai", "Embeds numbers").handler(embed)]
}

async fn embed(cx: Cx, request: EmbedRequest) -> sdk::Result<EmbedResponse> {
    // The delay lets a record change while its earlier text is with the model.
    let [delay, roll] = cx.node_context().random::<2>();
    cx.sleep(Duration::from_millis(2 * u64::from(delay))).await;
    if roll < 16 {
        return Err(PROVIDER_FAILED.refuse("the model is down"));
    }
    let model = MODELS[(cx.node_context().now().0 / MODEL_NS % 2) as usize];
    let vectors = request.texts.iter().map(|text| vector_of(text.trim().parse().unwrap_or_default(), model)).collect();
    Ok(EmbedResponse::default().vectors(vectors).model(model.into()))
}

/// Returns a vector whose cosine with that of any other number is at most 0.875.
fn vector_of(number: u16, model: &str) -> Vec<f64> {
    (0..u16::BITS).map(|bit| if ((number >> bit) & 1 == 1) == (model == MODELS[0]) { 1.0 } else { -1.0 }).collect()
}

pub async fn run(run: Run) -> Result<(), String> {
    let client = run.client(run.account());
    let schema = json!({"database": "desk", "tables": {"passages": {"vector": {"from": "text"}}}});
    must_succeed("the schema", client.call(typed::<SetSchemaRequest>(schema)).await)?;
    // Each text is the number of its write.
    let (mut latest, mut number) = (BTreeMap::<String, u16>::new(), 0_u16);
    while run.goes_on() || latest.is_empty() {
        number += 1;
        let id = format!("r{}", run.between(1, RECORDS));
        let write = if run.between(0, 3) == 0 && latest.remove(&id).is_some() {
            json!({"op": "delete", "table": "passages", "id": id})
        } else {
            latest.insert(id.clone(), number);
            json!({"op": "upsert", "table": "passages", "id": id, "record": {"text": number.to_string()}})
        };
        let request = typed::<TransactRequest>(json!({"database": "desk", "writes": [write]}));
        must_succeed("a write", client.call(request).await)?;
        run.pause(400).await;
    }
    loop {
        let request = typed::<DescribeDatabaseRequest>(json!({"database": "desk"}));
        let described = must_succeed("the description", client.call(request).await)?;
        let Some(status) = described.states.into_iter().find_map(|state| state.vectors) else {
            return violation("the table has no status of its vectors".into());
        };
        // A failure that the next call does not repeat counts as a refusal, and is retried after a minute.
        match status.waiting + status.refused {
            0 if status.count == latest.len() as i64 => return check_searches(&client, &latest, &status.model).await,
            0 => return violation(format!("the records are {latest:?}, but their vectors are {status:?}")),
            // The job may be due a day later.
            _ if run.leapt() => return Ok(()),
            _ => run.pause(1000).await,
        }
    }
}

async fn check_searches(client: &Client, latest: &BTreeMap<String, u16>, model: &str) -> Result<(), String> {
    for (id, number) in latest {
        let request = typed::<SearchRequest>(json!({"table": "desk/passages", "near": vector_of(*number, model)}));
        let found = must_succeed("a search", client.call(request).await)?;
        let nearest = found.records.first().and_then(|record| record.0.get("id")?.as_str());
        if found.records.len() != latest.len() || nearest != Some(id.as_str()) || found.scores[0] < 0.99 {
            return violation(format!("the records are {latest:?}, but the search for {number} found {found:?}"));
        }
    }
    Ok(())
}
