//! This module holds the services of the binary that runs the command line.
//!
//! They are process-wide, because clap calls value parsers and completers as plain functions without a context.

use crate::Mail;
use sdk::Service;
use std::sync::OnceLock;

/// How to build the binary's services. They are functions because most commands need no service.
#[derive(Clone, Copy)]
pub struct Linked {
    /// Returns all services.
    pub services: fn() -> Vec<Service>,
    /// Returns all services, with the mail provider that `commons start` was given.
    pub services_with_mail: fn(Mail) -> Vec<Service>,
}

static LINKED: OnceLock<Linked> = OnceLock::new();

/// Sets the services of this process. Only the first call has an effect.
pub fn register(linked: Linked) {
    let _ = LINKED.set(linked);
}

pub fn services() -> Vec<Service> {
    (linked().services)()
}

pub fn services_with_mail(mail: Mail) -> Vec<Service> {
    (linked().services_with_mail)(mail)
}

fn linked() -> &'static Linked {
    #[cfg(test)]
    register(Linked { services: services::all, services_with_mail: |_| services::all() });
    LINKED.get().expect("`main` registers the services first")
}
