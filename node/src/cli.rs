//! The entry points of the `commons` binary.
//!
//! The exit code is 0 on success, 1 if a service or the cluster answered with an error, and 2 on wrong usage or if no node
//! could be reached.

use crate::linked;
use node_cli::{Linked, Mail};
use sdk::Service;
use services::user::MailProvider;
use std::process::ExitCode;

/// Runs the command line with your own services beside the built-in ones, as `examples/poll` does. Call it once.
pub fn main_with(own: Vec<Service>) -> ExitCode {
    match linked::add(own) {
        Ok(()) => main(),
        Err(why) => node_cli::usage_error(why),
    }
}

/// Runs the command line with the built-in services.
pub fn main() -> ExitCode {
    let linked = Linked {
        services: linked::services,
        services_with_mail,
        engine: Some(wasm::engine),
        sql_engine: Some(sql::engine),
        open_sqlite: Some(sql::file::open),
        workbook_reader: Some(service_support_workbook::READER),
        unzip: Some(crate::unzip::unzip),
        data_sets: services::data_sets,
        upgrade_saved_release: Some(migrations::upgrade_saved_release),
        commit: Some(env!("COMMONS_COMMIT")).filter(|commit| !commit.is_empty()),
    };
    wasm::run_child().or_else(sql::run_child).unwrap_or_else(|| node_cli::main(linked))
}

fn services_with_mail(mail: Mail) -> Vec<Service> {
    linked::services_with_mail(match mail {
        Mail::None => MailProvider::None,
        Mail::Outbox => MailProvider::Outbox,
        Mail::SendGrid { url, key, from } => MailProvider::SendGrid { url, key, from },
    })
}
