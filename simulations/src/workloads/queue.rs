//! Workers reject some jobs of a work queue while nodes fail. Every job must end either acknowledged or as a dead
//! letter, no attempt may fail twice, and replayed dead letters must be delivered again.

use super::{lock, must_succeed, violation};
use crate::run::{Client, Run};
use futures::future::{Either, select, try_join_all};
use services::event::*;
use std::collections::BTreeSet;
use std::pin::pin;
use std::sync::Mutex;

const TOPIC: &str = "jobs";
const GROUP: &str = "workers";
const MAX_ATTEMPTS: i32 = 3;

#[derive(Default)]
struct Seen {
    acknowledged: BTreeSet<String>,
    rejected: BTreeSet<(String, i32)>,
    /// Whether the dead letters have been replayed. From then on the workers accept every job.
    is_replayed: bool,
}

pub async fn run(run: Run) -> Result<(), String> {
    let client = run.client(run.account());
    let configure = ConfigureGroupRequest::default().topic(TOPIC.into()).group(GROUP.into());
    must_succeed("the settings", client.call(configure.max_attempts(Some(MAX_ATTEMPTS)).backoff_ms(Some(200))).await)?;
    let seen = Mutex::default();
    let workers = try_join_all((0..2).map(|_| work(run.client(run.account()), &seen)));
    match select(pin!(publish_and_check(&run, &client, &seen)), pin!(workers)).await {
        Either::Left((checked, _)) => checked,
        Either::Right((failed, _)) => failed.map(drop),
    }
}

async fn publish_and_check(run: &Run, client: &Client, seen: &Mutex<Seen>) -> Result<(), String> {
    let mut published = BTreeSet::new();
    while run.goes_on() || published.len() < 4 {
        let n = published.len();
        let job = PublishRequest::default().topic(TOPIC.into()).message(message("failures", &(n % 4).to_string()));
        let key = if n % 5 == 0 { "k" } else { "" };
        let job = job.key(key.into()).delay_ms(run.between(0, 1) as i64 * 700);
        published.insert(must_succeed("a job", client.call(job).await)?.id);
        run.pause(600).await;
    }
    drained(run, client).await?;
    if run.leapt() {
        return Ok(());
    }
    let list = DeadLettersRequest::default().topic(TOPIC.into()).limit(1000);
    let dead = must_succeed("the dead letters", client.call(list).await)?.dead_letters;
    if dead.is_empty() || dead.iter().any(|letter| letter.attempts != MAX_ATTEMPTS) {
        return violation(format!("every fourth job must use up its attempts, but the dead letters are {dead:?}"));
    }
    let dead: BTreeSet<String> = dead.into_iter().map(|letter| letter.id).collect();
    wait_for(run, seen, &(&published - &dead)).await?;
    lock(seen).is_replayed = true;
    while lock(seen).acknowledged != published {
        let replay = ReplayDeadLettersRequest::default().topic(TOPIC.into()).group(GROUP.into()).all(true);
        must_succeed("a replay", client.call(replay).await)?;
        run.pause(400).await;
    }
    Ok(())
}

/// Waits until the consumer group has nothing left to do. A lost job would either still count as lag, or make
/// [`wait_for`] fail.
async fn drained(run: &Run, client: &Client) -> Result<(), String> {
    loop {
        let state = must_succeed("the groups", client.call(GroupsRequest::default().topic(TOPIC.into())).await)?;
        if state.delayed + state.groups[0].lag == 0 || run.leapt() {
            return Ok(());
        }
        run.pause(400).await;
    }
}

/// Waits until the workers have received confirmation that exactly these jobs are acknowledged. The last replies may
/// still be in flight.
async fn wait_for(run: &Run, seen: &Mutex<Seen>, jobs: &BTreeSet<String>) -> Result<(), String> {
    for _ in 0..100 {
        if lock(seen).acknowledged == *jobs {
            return Ok(());
        }
        run.pause(200).await;
    }
    violation(format!("jobs are lost, or both acknowledged and dead: {:?}", &lock(seen).acknowledged ^ jobs))
}

/// Runs a worker. It returns only if a guarantee is violated.
async fn work(client: Client, seen: &Mutex<Seen>) -> Result<(), String> {
    let consume = ConsumeRequest::default().topic(TOPIC.into()).group(GROUP.into()).manual_ack(true).ack_wait(3);
    loop {
        let mut jobs = must_succeed("a stream", client.follow(consume.clone()).await)?;
        while let Some(job) = jobs.next().await {
            let ConsumeResponse { id, message, attempt, gap, .. } = must_succeed("the next job", job)?;
            if gap || attempt > MAX_ATTEMPTS {
                return violation(format!("job {id} came after a gap ({gap}) or with too many attempts ({attempt})"));
            }
            let failures: i32 = message.0["failures"].as_str().and_then(|text| text.parse().ok()).unwrap_or(0);
            let (topic, group, ids) = (TOPIC.to_string(), GROUP.to_string(), vec![id.clone()]);
            if attempt > failures || lock(seen).is_replayed {
                let counted = must_succeed("an Ack", client.call(AckRequest { topic, group, ids }).await)?.events == 1;
                if counted && !lock(seen).acknowledged.insert(id.clone()) {
                    return violation(format!("job {id} was acknowledged twice"));
                }
                continue;
            }
            let nack = NackRequest::default().topic(topic).group(group).ids(ids).attempt(attempt);
            let counted = must_succeed("a Nack", client.call(nack).await)?.events == 1;
            let mut seen = lock(seen);
            if counted && !seen.is_replayed && !seen.rejected.insert((id.clone(), attempt)) {
                return violation(format!("attempt {attempt} of job {id} failed twice"));
            }
        }
    }
}
