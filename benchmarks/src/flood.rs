//! One account floods a node while another writes 200 times a second: first at about ten times its quota, then without a quota
//! and with ten times the calls under way that saturate the node.
//!
//! Left out: the flood's clients take their share of the node's cores, and rest for about as long as `Retry-After` says.

use crate::Bench;
use crate::cases::SET;
use crate::figures::figure;
use crate::load::{self, Load, Round, VALUE_BYTES};
use crate::report::Figure;
use crate::stores::{Commons, Writer, binary};
use anyhow::{Context, Result};
use futures::future::try_join_all;
use rand::distr::{Alphanumeric, SampleString};
use serde_json::{Value, json};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// Calls a second.
const QUOTA: u32 = 2000;

pub async fn run(bench: &Bench) -> Result<Vec<Figure>> {
    let ours = Arc::new(Commons::start(bench, &binary()?, 1).await?);
    let limited = account(&ours, "limited", json!([{"calls_per_second": QUOTA}])).await?;
    let (greedy, modest) = (account(&ours, "greedy", json!([])).await?, account(&ours, "modest", json!([])).await?);
    let length = 3 * bench.wanted.round;
    // On a thread of its own, or it would measure its wait for the flood's clients.
    let round = async |token: &str, workers, rate| {
        let (ours, token, device) = (ours.clone(), token.to_string(), bench.device.clone());
        let load = Load { work: SET, workers, length, rate };
        let run = move || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
            runtime.block_on(async { load::round(ours.rpc(workers, &token).await?, load, &ours.pids(), &device).await })
        };
        tokio::task::spawn_blocking(run).await?
    };
    let p99 = |when: &str, round: Round| {
        figure("flood", format!("ms p99 of a modest account {when}"), round.p99.as_secs_f64() * 1e3)
    };
    let mut figures = vec![p99("alone", round(&modest, 8, Some(200.0)).await?)];
    let peak = round(&greedy, 256, None).await?.commands_per_second;
    for (how, token, most) in [("with", limited, f64::from(QUOTA)), ("without", greedy, peak)] {
        let ((done, refused), beside) =
            tokio::try_join!(flood(&ours, &token, length + load::BEGINNING), round(&modest, 8, Some(200.0)))?;
        figures.extend([
            p99(&format!("beside a flood {how} a quota"), beside),
            figure("flood", format!("% of {most:.0} calls/s get done, {refused:.0}/s refused"), 100.0 * done / most),
            p99("right after", round(&modest, 8, Some(200.0)).await?),
        ]);
    }
    figures.push(figure("flood", "MiB resident after both", ours.nodes[0].process.resident_mib()?));
    Ok(figures)
}

/// Calls a second that were done, and refused.
async fn flood(ours: &Commons, token: &str, length: Duration) -> Result<(f64, f64)> {
    let flooders = try_join_all((0..10).map(|_| ours.rpc(256, token))).await?;
    let (began, rest) = (Instant::now(), || load::wait(Duration::from_millis(rand::random_range(0..200))));
    let all = flooders.into_iter().flatten().map(|mut writer| {
        tokio::spawn(async move {
            let (value, mut counts) = (Alphanumeric.sample_string(&mut rand::rng(), VALUE_BYTES), [0.0; 2]);
            rest().await;
            loop {
                let key = format!("key:{:012}", rand::random_range(0..load::KEYS));
                let refused = writer.set(&key, &value).await.is_err();
                if began.elapsed() >= length {
                    return counts;
                }
                counts[usize::from(refused)] += 1.0 / length.as_secs_f64();
                if refused {
                    rest().await;
                }
            }
        })
    });
    Ok(try_join_all(all).await?.iter().fold((0.0, 0.0), |sum, [done, refused]| (sum.0 + done, sum.1 + refused)))
}

/// Its token.
async fn account(ours: &Commons, name: &str, quotas: Value) -> Result<String> {
    let root = ours.client(&ours.token).await?;
    root.call_json("account", "Create", &json!({"account": name, "quotas": quotas})).await?;
    let made = root.call_json("account", "CreateToken", &json!({"account": name, "scopes": ["cache"]})).await?;
    Ok(made["secret"].as_str().context("a token")?.into())
}
