//! This module sets up logging. Logs go to stderr, because stdout is reserved for results.

use super::args::LogFormat;
use node_command::output;
use node_server::telemetry::Logs;
use tracing_subscriber::EnvFilter;
use tracing_subscriber::prelude::*;

/// Starts logging at the level in `RUST_LOG`, or `info`. A node also stores its lines in `kept`, for `commons logs`.
pub fn start(format: LogFormat, kept: Option<Logs>) {
    let filter = EnvFilter::try_from_default_env().unwrap_or_else(|_| EnvFilter::new("info,chitchat=error"));
    // A line that cannot be written is dropped, because reporting that on the same broken stderr would panic.
    let lines = tracing_subscriber::fmt::layer().with_writer(std::io::stderr).log_internal_errors(false);
    let lines = match format {
        LogFormat::Text => lines.with_ansi(output::takes_colour(&std::io::stderr())).with_target(false).boxed(),
        LogFormat::Json => lines.json().with_ansi(false).boxed(),
    };
    let _ = tracing_subscriber::registry().with(lines).with(kept).with(filter).try_init();
}
