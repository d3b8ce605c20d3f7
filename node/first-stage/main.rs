//! The `commons` binary with only the services that the README's payments and Getting started need, and without the script
//! engine. It compiles in half the time, so `cargo xtask dev` runs it while the first build of the whole binary goes on.

use futures::future::BoxFuture;
use guest::engine::{Engine, Failure, Host, Invocation, Program, Report, SharedEngine};
use node_cli::Linked;
use sdk::Service;
use service_support_sql::{Session, SqlEngine};
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

/// The list of all services. Depending on that crate would compile them.
const CATALOGUE: &str = include_str!("../../services/src/lib.rs");

fn services() -> Vec<Service> {
    vec![
        service_app::service(),
        service_cache::service(),
        service_db::service(),
        service_email::service(),
        service_event::service(),
        service_file::service(),
        service_helloworld::service(),
        service_otp::service(),
        service_secret::service(),
        service_sms::service(),
        service_space::service(),
        service_spam::service(),
        service_user::service(),
        service_wallet::service(),
    ]
}

/// Only `commons dev` starts this binary's nodes, and those keep their mail in the outbox.
fn services_with_outbox() -> Vec<Service> {
    let services = service_email::with_fallback(services(), service_email::Fallback::Outbox);
    service_user::with_mail(services, service_user::MailProvider::Outbox)
}

/// Tells whoever deploys an app with a server module, or sends SQL, to wait for the second stage.
struct UnbuiltEngine;

impl Engine for UnbuiltEngine {
    fn run<'a>(&'a self, _: &'a Program, _: Invocation, _: &'a dyn Host) -> BoxFuture<'a, Report> {
        Box::pin(async { Failure::Unavailable(actors::unbuilt::message("the script engine")).into() })
    }
}

impl service_support_sql::Engine for UnbuiltEngine {
    fn start(&self, _: Arc<str>, _: Duration) -> BoxFuture<'_, sdk::Result<Box<dyn Session>>> {
        let being_built = sdk::Reason::unavailable("being_built");
        Box::pin(async move { Err(being_built.refuse(actors::unbuilt::message("the SQL engine"))) })
    }
}

fn main() -> ExitCode {
    let linked = services();
    let all = CATALOGUE.lines().filter_map(|line| Some(line.trim().strip_prefix('"')?.split_once("\" => ")?.0));
    actors::unbuilt::register(all.filter(|name| linked.iter().all(|service| service.name() != *name)).collect());
    let services_with_mail = |_| services_with_outbox();
    node_cli::main(Linked {
        services,
        services_with_mail,
        engine: Some(|_| SharedEngine(Arc::new(UnbuiltEngine))),
        sql_engine: Some(|| SqlEngine(Arc::new(UnbuiltEngine))),
        open_sqlite: None,
        workbook_reader: None,
        unzip: None,
        data_sets: Vec::new,
        upgrade_saved_release: None,
        commit: None,
    })
}
