//! Numbered jobs with files are created, deleted, brought back and erased while leaders are lost.
//!
//! The numbers must have no gap and no repetition. Each stored job must have its file, and in the end `space` must have
//! exactly the files of the stored jobs and of those in the history.

use super::transactions::typed;
use super::{must_succeed, violation};
use crate::run::{Client, Run};
use sdk::Bytes;
use serde_json::{Value, json};
use services::{db, space};
use std::collections::BTreeSet;

const JOBS: &str = "field/jobs";

/// What one client has left behind.
#[derive(Default)]
struct Outcome {
    numbers: Vec<usize>,
    files: BTreeSet<String>,
}

pub async fn run(run: Run) -> Result<(), String> {
    // With small steps, most faults interrupt the work in the background.
    service_support_common::test_limits::lower();
    let (client, history) = (run.client(run.account()), json!({"keep": "100y"}));
    let references = json!({"customer": "customers cascade"});
    let jobs =
        json!({"files": {"report": {}}, "numbers": {"number": {}}, "references": references, "history": history});
    let schema = json!({"database": "field", "tables": {"customers": {"history": history}, "jobs": jobs}});
    must_succeed("the schema", client.call(typed::<db::SetSchemaRequest>(schema)).await)?;
    let (one, other) = futures::future::try_join(work(&run, "ann"), work(&run, "bob")).await?;

    let mut numbers = [one.numbers, other.numbers].concat();
    numbers.sort_unstable();
    if !numbers.iter().copied().eq(1..=numbers.len()) {
        return violation(format!("the numbers have a gap or repeat: {numbers:?}"));
    }
    // The time limit of the workload ends the wait for a file that stays.
    let held = &one.files | &other.files;
    loop {
        match stored_files(&client).await? {
            stored if stored == held => return Ok(()),
            stored if !stored.is_superset(&held) => return violation(format!("files are lost: {:?}", &held - &stored)),
            _ => run.pause(500).await,
        }
    }
}

async fn work(run: &Run, name: &str) -> Result<Outcome, String> {
    let (client, mut outcome, mut round) = (run.client(run.account()), Outcome::default(), 0);
    while run.goes_on() || round == 0 {
        let id = format!("{name}{round}");
        let customer = json!({"table": "field/customers", "id": id});
        let request = json!({"table": "field/customers", "record": {"id": id}});
        must_succeed("a customer", client.call(typed::<db::CreateRequest>(request)).await)?;
        let mut jobs = vec![];
        for _ in 0..run.between(1, 6) {
            jobs.push(create_job(&client, &id).await?);
        }
        outcome.numbers.extend(jobs.iter().filter_map(|job| job["number"].as_str()?.parse::<usize>().ok()));
        let fate = run.between(0, 3);
        if fate > 0 {
            must_succeed("a deletion", client.call(typed::<db::DeleteRequest>(customer.clone())).await)?;
        }
        if fate > 1 {
            undelete(run, &client, &customer).await?;
            check_files(&client, &jobs).await?;
        }
        if run.between(0, 1) == 0 {
            must_succeed("an erasure", client.call(typed::<db::EraseRequest>(customer)).await)?;
            check_erased(&client, &jobs).await?;
        } else {
            outcome.files.extend(jobs.iter().filter_map(|job| job["report"]["id"].as_str().map(String::from)));
        }
        run.pause(1000).await;
        round += 1;
    }
    Ok(outcome)
}

/// The content of the job's file is the id of its customer.
async fn create_job(client: &Client, customer: &str) -> Result<Value, String> {
    let file = db::StoreFileRequest::default().table(JOBS.into()).field("report".into()).name("a.txt".into());
    let file = must_succeed("a file", client.call(file.content(Bytes(customer.into()))).await)?.file;
    let request = json!({"table": JOBS, "record": {"customer": customer, "report": file}, "returning": true});
    Ok(json!(must_succeed("a job", client.call(typed::<db::CreateRequest>(request)).await)?.record))
}

/// Waits for the other client's erasure, if one is running.
async fn undelete(run: &Run, client: &Client, customer: &Value) -> Result<(), String> {
    loop {
        match client.call(typed::<db::UndeleteRequest>(customer.clone())).await {
            Err(error) if error.is(&db::CONFLICT) => run.pause(100).await,
            reply => return must_succeed("an undo", reply).map(drop),
        }
    }
}

async fn check_files(client: &Client, jobs: &[Value]) -> Result<(), String> {
    for job in jobs {
        let request = json!({"table": JOBS, "id": job["id"], "file": job["report"]["id"]});
        let content = must_succeed("a job's file", client.call(typed::<db::ReadFileRequest>(request)).await)?.content;
        if job["customer"].as_str().map(str::as_bytes) != Some(&content.0) {
            return violation(format!("the file of {job} has another content"));
        }
    }
    Ok(())
}

async fn check_erased(client: &Client, jobs: &[Value]) -> Result<(), String> {
    for job in jobs {
        let request = typed::<db::HistoryRequest>(json!({"table": JOBS, "id": job["id"]}));
        if !must_succeed("a history", client.call(request).await)?.changes.is_empty() {
            return violation(format!("the erased {job} has a history"));
        }
    }
    Ok(())
}

async fn stored_files(client: &Client) -> Result<BTreeSet<String>, String> {
    let (mut request, mut ids) = (space::RecordFileNamesRequest::default(), BTreeSet::new());
    loop {
        let page = must_succeed("the files", client.call_internal(request.clone()).await)?;
        ids.extend(page.names.iter().filter_map(|name| name.split('/').nth(3).map(String::from)));
        if page.cursor.is_empty() {
            return Ok(ids);
        }
        request.cursor = page.cursor;
    }
}
