//! The complete `commons` command with one extra service: polls, with one vote for each voter and live results.
//!
//! ```text
//! poll dev
//! curl localhost:8080/v1/poll/Create -d '{"id":"lunch","question":"What do we eat?","choices":["soup","rice"]}'
//! curl -N localhost:8080/v1/poll/Watch -d '{"id":"lunch"}' &
//! poll call poll Vote --id lunch --voter ada --choice soup
//! ```

mod api;
mod service;
#[cfg(test)]
mod tests;

fn main() -> std::process::ExitCode {
    node::cli::main_with(vec![service::service()])
}
