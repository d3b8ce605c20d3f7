//! The [checks](sdk::screen) that the ingress makes for `db`, because they need a request's JSON or its sender.

use super::catalog;
use super::declared::Declared;
use super::policy::Policy;
use super::schema::TableSchema;
use crate::api::{inner::*, *};
use crate::service::table::kind::{Kind, is_name};
use crate::service::unparsed::bodies;
use sdk::screen::{Ingress, Release, Screen, Sender, ask};
use sdk::{Endpoint, Request, Result, View};
use serde_json::Value;
use std::collections::BTreeSet;
use std::time::Duration;
use wire::endpoint::decode;
use wire::endpoint::property::Property;
use wire::error::reasons::BAD_FIELD;
use wire::{Edition, Error, Outcome};

/// How long a node relies on the releases that a table admits. A push holds the table for longer after it has raised
/// them, so no write slips through.
const RELEASES_KEPT: Duration = Duration::from_secs(1);
const NAME_BYTES_MAX: usize = 62;

pub static SCREEN: Screen = Screen {
    never_empty: &[("id", BAD_ID), ("if_version", BAD_FIELD), ("where", BAD_QUERY), ("table", BAD_TABLE)],
    is_exact: |ingress, endpoint, request| Box::pin(is_exact(ingress, endpoint, request)),
    admit: |ingress, sender, endpoint, body| Box::pin(admit(ingress, sender, endpoint, body)),
};

pub fn read_terms(view: &View, _: ReadTermsRequest) -> Result<Terms> {
    let Some(schema) = catalog::stored(view)? else {
        // A restore may not have brought the schema back yet.
        return catalog::check_open(view).map(|()| Terms::default());
    };
    let publishing = schema.tables.values().filter(|table| !table.topic.is_empty());
    let topics = publishing.map(|table| (table.name.clone(), table.topic.clone())).collect();
    let embedding = |table: &TableSchema| Some((table.name.clone(), table.embedded_field()?.into()));
    let embedded = schema.tables.values().filter_map(embedding).collect();
    Ok(Terms { edition: schema.source.edition.year(), topics, embedded })
}

async fn terms(ingress: &dyn Ingress, database: &str) -> Result<Terms> {
    // The call itself reports an invalid name.
    if !is_name(database) || database.len() > NAME_BYTES_MAX {
        return Ok(Terms::default());
    }
    Ok(ask(ingress, ReadTermsRequest { database: database.into() }, Duration::ZERO).await?.unwrap_or_default())
}

fn policy(year: i32) -> Policy {
    Policy::of(Edition::try_from(year).unwrap_or_default())
}

async fn is_exact(ingress: &dyn Ingress, endpoint: &Endpoint, request: &Value) -> Result<bool> {
    let of_table = match endpoint.key == "database" || endpoint.has(Property::Subject("database")) {
        true => None,
        false => request["table"].as_str().and_then(|table| Some(table.split_once('/')?.0)),
    };
    // If an unknown field `database` were ignored, the call would go to a standalone table instead.
    let database = of_table.or(request["database"].as_str());
    let given = match &request["edition"] {
        _ if endpoint.name != SetSchemaRequest::ENDPOINT => None,
        Value::String(text) => text.parse::<Edition>().ok(),
        number => number.to_string().parse().ok(),
    };
    let year = match given {
        Some(edition) => edition.year(),
        None => terms(ingress, database.unwrap_or_default()).await?.edition,
    };
    Ok(policy(year).refuses_unknown_fields)
}

async fn admit(ingress: &dyn Ingress, sender: &Sender, endpoint: &Endpoint, body: &[u8]) -> Result<()> {
    if endpoint.name == SetSchemaRequest::ENDPOINT {
        check_embedding(ingress, body).await?;
        return check_topics(ingress, body).await;
    }
    if !Policy::of(sender.edition).needs_declared_tables {
        return Ok(());
    }
    let writes_records = !endpoint.reads && !endpoint.has(Property::ChangesDefinitions);
    for table in tables(endpoint, body)? {
        if Kind::of(&table) == Kind::Standalone {
            return Err(BAD_TABLE.refuse(format!(
                "table: {table:?} is not in a database. Edition {} needs a declared table, such as shop/orders",
                sender.edition
            )));
        }
        if let Some(release) = sender.release.as_ref().filter(|_| writes_records) {
            check_release(ingress, &table, release).await?;
        }
    }
    Ok(())
}

/// Returns the full names of the tables that a request addresses. Those of a transaction are the ones that it writes.
fn tables(endpoint: &Endpoint, body: &[u8]) -> Result<BTreeSet<String>> {
    // The most frequent requests are read without parsing their records.
    Ok(match endpoint.name {
        ReadV3Request::ENDPOINT => [decode::<ReadV3Request>(body)?.table].into(),
        CreateRequest::ENDPOINT => [decode::<bodies::Create>(body)?.table].into(),
        UpdateRequest::ENDPOINT => [decode::<bodies::Update>(body)?.table].into(),
        BatchRequest::ENDPOINT => [decode::<bodies::Batch>(body)?.table].into(),
        TransactRequest::ENDPOINT => {
            let request: bodies::Transact = decode(body)?;
            request.writes.iter().map(|write| full_name(&request.database, &write.table)).collect()
        }
        RenameTableRequest::ENDPOINT => [decode::<RenameTableRequest>(body)?.from].into(),
        _ => {
            let request = (endpoint.request_to_json)(body)?;
            let written = request["writes"].as_array().into_iter().flatten().filter_map(|it| it["table"].as_str());
            match request["database"].as_str() {
                Some(database) => written.map(|table| full_name(database, table)).collect(),
                None => request["table"].as_str().map(String::from).into_iter().collect(),
            }
        }
    })
}

fn full_name(database: &str, table: &str) -> String {
    if table.contains('/') { table.into() } else { format!("{database}/{table}") }
}

async fn check_release(ingress: &dyn Ingress, table: &str, release: &Release) -> Result<()> {
    let is_admitted = |state: &ReadConversionResponse| {
        let mut oldest = state.releases.iter().filter_map(|text| Release::parse(text).ok());
        oldest.all(|oldest| oldest.project != release.project || oldest.number <= release.number)
    };
    if is_admitted(&conversions(ingress, table, RELEASES_KEPT).await?) {
        return Ok(());
    }
    // A refusal never rests on an earlier reply, so that a rollback takes effect at once.
    let state = conversions(ingress, table, Duration::ZERO).await?;
    if is_admitted(&state) {
        return Ok(());
    }
    if state.held {
        // Triggers and steps wait for this error to pass, and then continue with the new code.
        return Err(MIGRATING
            .because(format!("a migration is converting table {table}"))
            .with_outcome(Outcome::NotRun));
    }
    Err(OUTDATED_RELEASE.refuse(format!(
        "a migration has converted table {table} since this page or code was pushed: reload the page, or upgrade the code"
    )))
}

async fn conversions(ingress: &dyn Ingress, table: &str, max_age: Duration) -> Result<ReadConversionResponse> {
    match ask(ingress, ReadConversionRequest::default().table(normalized(table)), max_age).await {
        // The write itself reports that its table is invalid or missing.
        Err(error) if matches!(error.code, 400 | 404) => Ok(ReadConversionResponse::default()),
        reply => reply.map(Option::unwrap_or_default),
    }
}

/// Refuses a schema that gives a table a new topic, unless its caller may publish events.
async fn check_topics(ingress: &dyn Ingress, body: &[u8]) -> Result<()> {
    let Err(refusal) = ingress.may_call(&Endpoint::of::<service_event::PublishRequest>()) else { return Ok(()) };
    let request: SetSchemaRequest = decode(body)?;
    let stored = terms(ingress, &request.database).await?;
    if !policy(stored.edition.max(request.edition)).topics_need_scope {
        return Ok(());
    }
    for (name, table) in &request.tables.0 {
        let topic = table["topic"].as_str().unwrap_or_default();
        if !topic.is_empty() && stored.topics.get(&normalized(name)).is_none_or(|old| old != topic) {
            let detail = format!("tables.{name}.topic: a new topic needs the scope event:Publish");
            return Err(Error { detail, ..refusal });
        }
    }
    Ok(())
}

/// Refuses a schema that begins to embed a field, unless its caller may pay for that.
async fn check_embedding(ingress: &dyn Ingress, body: &[u8]) -> Result<()> {
    let Err(refusal) = ingress.may_call(&Endpoint::of::<service_ai::EmbedRequest>()) else { return Ok(()) };
    let request: SetSchemaRequest = decode(body)?;
    for (name, table) in &request.tables.0 {
        let Some(field) = table["vector"]["from"].as_str() else { continue };
        let declared = Declared::parse(&format!("tables.{name}"), table)?;
        let stored = terms(ingress, &request.database).await?.embedded;
        if stored.get(&normalized(name)).is_none_or(|old| declared.current(old) != declared.current(field)) {
            let detail = format!("tables.{name}.vector.from: embedding texts needs the scope or grant ai:Embed");
            return Err(Error { detail, ..refusal });
        }
    }
    Ok(())
}
