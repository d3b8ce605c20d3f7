//! The tests of the services that run users' code, linked into one program.

#[path = "../actor/tests/actor/main.rs"]
mod actor;
#[path = "../app/tests/app/main.rs"]
mod app;
#[path = "../cron/tests/cron/main.rs"]
mod cron;
#[path = "../function/tests/function/main.rs"]
mod function;
#[path = "../package/tests/package/main.rs"]
mod package;
#[path = "../workflow/tests/workflow/main.rs"]
mod workflow;
