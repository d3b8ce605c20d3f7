//! The workloads for the built-in services. Each file checks one guarantee while nodes fail.

mod accounts;
mod actor_bank;
#[cfg(all(test, feature = "mutants"))]
mod actor_mutants;
mod actor_till;
mod bank;
#[cfg(test)]
pub(crate) mod bank_after_loss;
#[cfg(test)]
mod chains;
#[cfg(test)]
mod conversions;
mod counters;
#[cfg(test)]
mod declared_triggers;
#[cfg(test)]
mod deletions;
mod edits;
mod end_users;
mod feed;
mod files;
mod functions;
mod history;
mod jobs;
#[cfg(test)]
mod media;
#[cfg(all(test, feature = "mutants"))]
mod mutants;
mod names;
mod outcomes;
#[cfg(test)]
mod queue;
mod ranges;
#[cfg(test)]
mod record_files;
mod registers;
#[cfg(test)]
mod relay;
#[cfg(test)]
mod renames;
mod searches;
mod sign_ins;
mod tables;
#[cfg(test)]
mod tests;
mod timers;
mod transactions;
mod trips;
#[cfg(test)]
mod user_tables;
#[cfg(test)]
mod vectors;
mod workflows;

use crate::cluster::{Plan, Services};
use crate::workload::Workload;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// Returns the workloads of the world `services`. Each has its own account.
pub fn all() -> Vec<Workload> {
    vec![
        Workload::new("bank", bank::run),
        Workload::new("counters", counters::run),
        Workload::new("edits", edits::run),
        Workload::new("feed", feed::run),
        Workload::new("files", files::run),
        Workload::new("history", history::run),
        // `cron` backs off for 30 s after its second attempt, and the lease of a lost node may have to expire too.
        Workload::new("jobs", jobs::run).within_ms(60_000),
        Workload::new("names", names::run),
        Workload::new("outcomes", outcomes::run),
        Workload::new("registers", registers::run),
        Workload::new("searches", searches::run),
        Workload::new("tables", tables::run),
        Workload::new("timers", timers::run),
    ]
}

/// Returns the plan and workloads for a seed of the world `storm`. It adds the `accounts` workload and, for one seed in
/// ten, files of several pieces.
pub fn storm(seed: u64) -> (Plan, Vec<Workload>) {
    let (mut plan, mut workloads) = (Plan::storm(seed), all());
    workloads.push(Workload::new("accounts", accounts::run));
    if seed % 10 == 9 {
        plan = plan.roomy();
        workloads.push(Workload::new("pieces", files::pieces));
    }
    (plan, workloads)
}

/// Returns the services and workloads of the world `apps`: end users under rules, transactions, functions and sign-ins.
pub(crate) fn apps() -> (Services, Vec<Workload>) {
    let services = || {
        use services::{cache, db, event, function, user, wallet};
        vec![cache::service(), db::service(), event::service(), function::service(), user::service(), wallet::service()]
    };
    // A failed event waits up to 64 s for its retry.
    let functions = Workload::new("functions", functions::run).within_ms(120_000);
    let transactions = Workload::new("transactions", transactions::run);
    let sign_ins = Workload::new("sign_ins", sign_ins::run);
    (Arc::new(services), vec![Workload::new("end_users", end_users::run), functions, transactions, sign_ins])
}

/// Returns the services and workloads of the world `actors`: two banks, whose actors are run by scripts in one and by
/// workers in the other.
pub(crate) fn actors() -> (Services, Vec<Workload>) {
    let services = || vec![services::actor::service(), services::wallet::service()];
    // The time limit is long, because an actor that repeatedly loses its runner is woken less and less often.
    let bank = |name, has_workers| Workload::new(name, move |run| actor_bank::run(run, has_workers)).within_ms(180_000);
    let till = Workload::new("till", actor_till::run).within_ms(180_000);
    (Arc::new(services), vec![bank("scripts", false), bank("workers", true), till])
}

/// Returns the services and the workload of the world `workflows`.
pub(crate) fn workflows() -> (Services, Vec<Workload>) {
    let services = || vec![services::actor::service(), services::wallet::service(), services::workflow::service()];
    (
        Arc::new(services),
        vec![
            Workload::new("checkouts", workflows::run).within_ms(180_000),
            Workload::new("trips", trips::run).within_ms(180_000),
        ],
    )
}

/// Returns a few workloads that notice any row which a regrouping has lost, kept or shown too late.
pub(crate) fn of_moving_rows() -> Vec<Workload> {
    vec![
        Workload::new("bank", bank::run),
        Workload::new("feed", feed::run),
        Workload::new("history", history::run),
        Workload::new("ranges", ranges::run),
        Workload::new("timers", timers::run),
    ]
}

/// Returns the services and workloads for a seed of the world `regroup`, which takes turns among those of the others.
pub(crate) fn of_any_world(seed: u64) -> (Services, Vec<Workload>) {
    match seed % 5 {
        0 => (services(), all()),
        1 => (services(), of_moving_rows()),
        2 => apps(),
        3 => actors(),
        _ => workflows(),
    }
}

/// Returns the services that the workloads need: some built-in ones and the probe.
pub fn services() -> Services {
    Arc::new(|| {
        vec![
            services::cache::service(),
            services::comments::service(),
            services::contact::service(),
            services::cron::service(),
            services::db::service(),
            services::event::service(),
            services::file::service(),
            services::search::service(),
            services::lists::service(),
            services::notes::service(),
            crate::probe::service(),
            services::user::service(),
            services::wallet::service(),
        ]
    })
}

/// Locks state that the clients of a workload share, ignoring poisoning.
fn lock<T>(shared: &Mutex<T>) -> MutexGuard<'_, T> {
    shared.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Returns the error for a violated guarantee.
fn violation<T>(why: String) -> Result<T, String> {
    Err(why)
}

/// Turns the error of a call that must succeed into a violation. `what` names the call in the message.
fn must_succeed<T>(what: &str, answer: Result<T, wire::Error>) -> Result<T, String> {
    answer.map_err(|error| format!("a call that must succeed was refused ({what}): {error}"))
}
