//! Tests of a migration on one account, with steps that would give a wrong result if they ran twice.

use super::cluster::{Cluster, Fate};
use super::fixture::TestNode;
use crate::system::account_data::{EraseRequest, ResumeTimersRequest};
use crate::system::migration::*;
use crate::test_service::{self, *};
use futures::future::join_all;
use sdk::migration::{MergedCommand, Migration, Step, Visit};
use sdk::{Format, Read, Result, Tx};
use wire::rpc::RequestId;

static MIGRATION: Migration = Migration {
    format: Format::V8,
    steps: &[&[
        Step { name: "tenfold", service: "kit", table: "count", run: tenfold_twice },
        Step { name: "plus one", service: "kit", table: "count", run: plus_one },
    ]],
    merged: &[
        MergedCommand { service: "kit", stored_as: "Bump", name: "Deny" },
        MergedCommand { service: "kit", stored_as: "Deny", name: "Deny" },
        MergedCommand { service: "kit", stored_as: "Whisper", name: "Make" },
    ],
    reviews: Vec::new,
};

/// Takes two commits for each entity.
fn tenfold_twice(tx: &mut Tx, visit: &mut Visit) -> Result<()> {
    let count = tx.get_or_default(&COUNT)?;
    visit.next = visit.cursor.is_empty().then(|| vec![1]);
    tx.put(&COUNT, &(10 * count))
}

fn plus_one(tx: &mut Tx, visit: &mut Visit) -> Result<()> {
    match tx.key() {
        "broken" => return Err(DENIED.because("it cannot be read")),
        "rule" => visit.closed(format!("a rule of {}", visit.from)),
        "run" => tx.set_timer("check", tx.now(), RingRequest { entity: "run".into(), by: 5, due_ns: 0 })?,
        _ => {}
    }
    let count = tx.get_or_default(&COUNT)?;
    tx.put(&COUNT, &(count + 1))
}

async fn cluster_with(entities: &[&str]) -> Cluster {
    let cluster = Cluster::of(|_, _| true, |_| test_service::service().migrated_by(&MIGRATION)).await;
    for some in entities.chunks(100) {
        let bumps = some.iter().map(|entity| cluster.at(1, BumpRequest { entity: entity.to_string(), by: 1 }));
        assert!(join_all(bumps).await.iter().all(Result::is_ok));
    }
    cluster
}

/// Migrates the account through a node that leads no group, and returns the number of paused timers.
async fn migrate(cluster: &Cluster) -> Result<u64> {
    let (mut request, mut timers) =
        (MigrateAccountRequest::default().account("alice".into()).from(7_u32).run("run".into()), 0);
    loop {
        let reply = cluster.at(2, request.clone()).await?;
        timers += reply.timers;
        if reply.cursor.is_empty() {
            return Ok(timers);
        }
        request.cursor = reply.cursor;
    }
}

async fn report(cluster: &Cluster) -> Vec<String> {
    let findings = cluster.at(3, UpgradeReportRequest::default()).await.unwrap().findings;
    findings.iter().map(ToString::to_string).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_step_runs_once_on_each_entity_of_the_account_despite_lost_answers_and_repetitions() {
    let names: Vec<String> = (0..1200).map(|n| format!("e{n}")).collect();
    let cluster = cluster_with(&names.iter().map(String::as_str).collect::<Vec<_>>()).await;
    let of_bob = |by| TestNode::call_of("bob", &BumpRequest { entity: "e1".into(), by }, RequestId::None);
    cluster.send::<BumpRequest>(1, of_bob(1)).await.unwrap();
    cluster.next(1, [Fate::AnswerLost, Fate::Arrives, Fate::Lost, Fate::AnswerLost].repeat(4));
    migrate(&cluster).await.unwrap();
    // An entity of the new format is left alone by a late repetition.
    cluster.at(1, BumpRequest { entity: "new".into(), by: 1 }).await.unwrap();
    cluster.lead(3);
    migrate(&cluster).await.unwrap();
    for name in &names {
        assert_eq!(cluster.count(3, name).await, 101, "{name}");
    }
    assert_eq!(cluster.count(3, "new").await, 1);
    assert_eq!(cluster.send::<BumpRequest>(3, of_bob(0)).await.unwrap().count, 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_failing_step_names_its_entity_and_a_repetition_keeps_the_earlier_steps() {
    let cluster = cluster_with(&["broken"]).await;
    for _ in 0..2 {
        let error = migrate(&cluster).await.unwrap_err();
        assert!(error.is(&MIGRATION_FAILED) && error.detail.contains("kit \"broken\" of account \"alice\""), "{error}");
        assert_eq!(cluster.count(1, "broken").await, 100);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_retry_under_the_merged_name_gets_the_first_reply() {
    let cluster = cluster_with(&[]).await;
    cluster.once_at(1, BumpRequest { entity: "a".into(), by: 7 }, "first").await.unwrap();
    let whisper = WhisperRequest { entity: "b".into(), ttl_ms: 600_000 };
    let secret = cluster.once_at(1, whisper, "second").await.unwrap();
    cluster.next(1, [Fate::AnswerLost, Fate::Arrives].repeat(16));
    migrate(&cluster).await.unwrap();
    assert_eq!(cluster.once_at(1, DenyRequest { entity: "a".into() }, "first").await.unwrap().count, 7);
    assert_eq!(cluster.once_at(1, MakeRequest { entity: "b".into() }, "second").await.unwrap(), secret);
    assert_eq!((cluster.count(1, "a").await, cluster.count(1, "b").await), (701, 101));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_timers_that_steps_set_in_an_imported_account_are_paused() {
    let cluster = cluster_with(&["run"]).await;
    assert_eq!(migrate(&cluster).await.unwrap(), 1);
    assert_eq!(cluster.count(1, "run").await, 101);
    assert_eq!(cluster.at(1, ResumeTimersRequest::default().account("alice".into())).await.unwrap().timers, 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_report_stays_until_it_is_dismissed_or_its_account_is_erased() {
    for is_erased in [false, true] {
        let cluster = cluster_with(&["rule"]).await;
        migrate(&cluster).await.unwrap();
        assert_eq!(report(&cluster).await, ["closed in account alice: a rule of format 7"]);
        assert_eq!(cluster.at(1, UpgradeReportRequest::default().account("al".into())).await.unwrap().findings, []);
        if is_erased {
            cluster.at(1, EraseRequest { account: "alice".into() }).await.unwrap();
        } else {
            cluster.at(2, DismissUpgradeReportRequest::default()).await.unwrap();
        }
        assert_eq!(report(&cluster).await, [""; 0]);
    }
}
