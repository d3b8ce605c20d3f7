//! The [checks](sdk::screen) that the ingress makes for `db`, because they need to know a request's sender.

use super::schema::declared::Declared;
use super::schema::{TableSchema, catalog};
use crate::api::inner::*;
use crate::api::*;
use crate::service::table::kind::{Kind, is_name};
use crate::service::unparsed::bodies;
use sdk::screen::{Ingress, Release, Screen, Sender, ask};
use sdk::{Endpoint, Request, Result, View};
use std::collections::BTreeSet;
use std::time::Duration;
use wire::endpoint::decode;
use wire::endpoint::property::Property;
use wire::{Error, Outcome};

/// How long a node relies on the releases that a table admits. A push holds the table for longer after it has raised
/// them, so no write slips through.
const RELEASES_KEPT: Duration = Duration::from_secs(1);
const NAME_BYTES_MAX: usize = 62;

pub static SCREEN: Screen =
    Screen { admit: |ingress, sender, endpoint, body| Box::pin(admit(ingress, sender, endpoint, body)) };

pub fn read_terms(view: &View, _: ReadTermsRequest) -> Result<Terms> {
    let Some(schema) = catalog::stored(view)? else {
        // A restore may not have brought the schema back yet.
        return catalog::check_open(view).map(|()| Terms::default());
    };
    let publishing = schema.tables.values().filter(|table| !table.topic.is_empty());
    let topics = publishing.map(|table| (table.name.clone(), table.topic.clone())).collect();
    let embedding = |table: &TableSchema| Some((table.name.clone(), table.embedded_field()?.into()));
    let embedded = schema.tables.values().filter_map(embedding).collect();
    Ok(Terms { topics, embedded })
}

async fn terms(ingress: &dyn Ingress, database: &str) -> Result<Terms> {
    // The call itself reports an invalid name.
    if !is_name(database) || database.len() > NAME_BYTES_MAX {
        return Ok(Terms::default());
    }
    ask(ingress, ReadTermsRequest { database: database.into() }, Duration::ZERO).await
}

async fn admit(ingress: &dyn Ingress, sender: &Sender, endpoint: &Endpoint, body: &[u8]) -> Result<()> {
    if endpoint.name == SetSchemaRequest::ENDPOINT {
        check_embedding(ingress, body).await?;
        return check_topics(ingress, body).await;
    }
    // These calls create no table, and a retry of one must get its first reply although the name is gone.
    if [RenameTableRequest::ENDPOINT, DropTableRequest::ENDPOINT].contains(&endpoint.name) {
        return Ok(());
    }
    let writes_records = !endpoint.reads && !endpoint.has(Property::ChangesDefinitions);
    for table in tables(endpoint, body)? {
        match (Kind::of(&table), &sender.release) {
            (Kind::Standalone, _) if ingress.is_deployed_code() => check_exists(ingress, table).await?,
            (Kind::Database, Some(release)) if writes_records => check_release(ingress, &table, release).await?,
            _ => {}
        }
    }
    Ok(())
}

/// Keeps code from creating a standalone table, or from finding one empty, because it has misspelt a name or left out
/// the database.
async fn check_exists(ingress: &dyn Ingress, table: String) -> Result<()> {
    match ask(ingress, FindRequest { table: table.clone() }, Duration::ZERO).await {
        Err(error) if error.is(&NO_TABLE) => Err(BAD_TABLE.refuse(format!(
            "table: {table:?} is not in a database, and code cannot create a standalone table. Name a declared table, \
             such as shop/orders"
        ))),
        found => found.map(|_| ()),
    }
}

/// Returns the full names of the tables that a request addresses. Those of a transaction are the ones that it writes.
fn tables(endpoint: &Endpoint, body: &[u8]) -> Result<BTreeSet<String>> {
    // The most frequent requests are read without parsing their records.
    Ok(match endpoint.name {
        ReadRequest::ENDPOINT => [decode::<ReadRequest>(body)?.table].into(),
        CreateRequest::ENDPOINT => [decode::<bodies::Create>(body)?.table].into(),
        UpdateRequest::ENDPOINT => [decode::<bodies::Update>(body)?.table].into(),
        BatchRequest::ENDPOINT => [decode::<bodies::Batch>(body)?.table].into(),
        TransactRequest::ENDPOINT => {
            let request: bodies::Transact = decode(body)?;
            request.writes.iter().map(|write| full_name(&request.database, &write.table)).collect()
        }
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
        reply => reply,
    }
}

/// Refuses a schema that gives a table a new topic, unless its caller may publish events.
async fn check_topics(ingress: &dyn Ingress, body: &[u8]) -> Result<()> {
    let Err(refusal) = ingress.may_call(&Endpoint::of::<service_event::PublishRequest>()) else { return Ok(()) };
    let request: SetSchemaRequest = decode(body)?;
    let stored = terms(ingress, &request.database).await?;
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
