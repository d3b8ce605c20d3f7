//! Compares searches for the ten nearest of 100,000 embeddings with PostgreSQL's extension pgvector.
//!
//! All cases search one table, which is loaded once. *Recall* is the share of the exact answer that a search finds, for
//! queries that are not in the table. The records hold no text, and nothing is written during the searches. The growth
//! of the node's memory includes the write buffers and caches that any load of this size fills.

mod data;
mod systems;

use crate::load::{self, Load, Work};
use crate::processes::{anonymous_mib, until};
use crate::report::{Comparison, Figure, figure};
use crate::{Bench, compare, stores};
use anyhow::{Context, Result};
use data::{Among, Embeddings, NEAREST};
use futures::future::try_join_all;
use std::time::Instant;
use systems::{Side, Systems};

/// The names of these cases on the command line.
pub const NAMES: &[&str] = &[EXACT.id, FILTERED.id, HNSW.id];

struct Case {
    id: &'static str,
    what: &'static str,
    among: Among,
    peer: &'static str,
    /// The highest acceptable ratio of CPU time per search.
    cpu_ratio_max: Option<f64>,
}

const EXACT: Case = Case {
    id: "vector",
    what: "the ten nearest vectors",
    among: Among::All,
    peer: "pgvector, exact",
    cpu_ratio_max: Some(0.2),
};
const FILTERED: Case = Case {
    id: "vectorfilter",
    what: "the ten nearest of 1 % of the vectors",
    among: Among::OneOwner,
    peer: "pgvector, B-tree",
    cpu_ratio_max: Some(2.0),
};
const HNSW: Case = Case { id: "vectorhnsw", peer: "pgvector, HNSW", cpu_ratio_max: None, ..EXACT };
const SIDES: [Side; 2] = [Side::Commons, Side::Postgres];
const GROWTH_MIB_MAX: f64 = 128.0;

pub async fn run(bench: &Bench) -> Result<(Vec<Comparison>, Vec<Figure>)> {
    let args = &bench.args;
    // The index comes last, because PostgreSQL would use it in the other cases too.
    let mut cases = vec![EXACT, FILTERED, HNSW];
    cases.retain(|case| args.names(case.id) || (args.has(case.id) && args.embeddings.is_some()));
    let Some(id) = cases.first().map(|case| case.id) else { return Ok(Default::default()) };
    let data = Embeddings::read(args.embeddings.as_ref().context("these cases need `--embeddings FILE`")?, args.keys)?;
    let systems = Systems::start(bench, &stores::binary()?, data).await?;
    let node = &systems.commons.nodes[0].process;
    let (resident_before, anonymous_before) = (node.resident_mib()?, anonymous_mib(node.pid())?);
    let mut figures = vec![
        figure(id, "records per second loaded into Commons", systems.load(Side::Commons).await?),
        figure(id, "records per second loaded into PostgreSQL", systems.load(Side::Postgres).await?),
    ];
    for statement in ["VACUUM ANALYZE texts", "CHECKPOINT"] {
        systems.postgres.writer().await?.query(statement).await?;
    }
    // An idle node has also computed the codes of all vectors.
    until(async || systems.commons.ensure_compacted().await).await?;
    figures.push(figure(id, "MiB more resident memory after the load", node.resident_mib()? - resident_before));
    let mut compared = Vec::new();
    for case in &cases {
        if case.id == HNSW.id {
            figures.push(figure(case.id, "s to build the HNSW index", build_hnsw(&systems).await?));
        }
        figures.extend(recall(&systems, case).await.context(case.id)?);
        for &workers in args.writers.as_deref().unwrap_or(&[1]) {
            compared.push(searches(bench, &systems, case, workers).await.context(case.id)?);
        }
    }
    let growth = figure(id, "MiB more resident memory after the searches", node.resident_mib()? - resident_before);
    figures.push(Figure { target: Some((GROWTH_MIB_MAX, GROWTH_MIB_MAX)), ..growth });
    figures.push(figure(id, "MiB of that growth is anonymous", anonymous_mib(node.pid())? - anonymous_before));
    Ok((compared, figures))
}

/// Builds the index with pgvector's default parameters and enough memory for the graph, and returns the seconds.
async fn build_hnsw(systems: &Systems) -> Result<f64> {
    let (mut session, began) = (systems.postgres.writer().await?, Instant::now());
    session.query("SET maintenance_work_mem = '512MB'; SET max_parallel_maintenance_workers = 0").await?;
    session.query("CREATE INDEX ON texts USING hnsw (embedding vector_cosine_ops)").await?;
    Ok(began.elapsed().as_secs_f64())
}

/// Runs every query once on each side, which also warms their caches.
async fn recall(systems: &Systems, case: &Case) -> Result<Vec<Figure>> {
    let queries = &systems.data.queries;
    let thresholds: Vec<f32> = queries.iter().map(|query| systems.data.threshold(query, case.among)).collect();
    let mut figures = Vec::new();
    for (side, name) in SIDES.into_iter().zip(["Commons", case.peer]) {
        let mut searcher = systems.searcher(side, case.among).await?;
        let mut hits = 0;
        for (query, threshold) in queries.iter().zip(&thresholds) {
            hits += searcher.nearest(query).await?.iter().filter(|cosine| *cosine >= threshold).count();
        }
        let percent = 100.0 * hits as f64 / (NEAREST * queries.len()) as f64;
        figures.push(figure(case.id, format!("% recall: {name}"), percent));
    }
    Ok(figures)
}

async fn searches(bench: &Bench, systems: &Systems, case: &Case, workers: usize) -> Result<Comparison> {
    let load = Load { work: Work::Search, workers, length: bench.args.round, rate: bench.args.rate };
    let mut rounds = [Vec::new(), Vec::new()];
    for turn in compare::turns(bench.args.rounds) {
        let round = compare::undisturbed(bench, async || {
            let searchers = try_join_all((0..workers).map(|_| systems.searcher(SIDES[turn], case.among))).await?;
            load::round(searchers, load, &systems.pids(SIDES[turn])?, &bench.device).await
        });
        rounds[turn].push(round.await?);
    }
    Ok(Comparison {
        id: case.id,
        what: case.what,
        workers,
        peer: case.peer.into(),
        ranked: true,
        target: None,
        cpu_target: case.cpu_ratio_max.map(|ratio| (ratio, ratio)),
        rounds,
    })
}
