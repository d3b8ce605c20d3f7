//! This module turns the flags of `commons start`, `commons dev` and `commons repair` into calls of the server and the
//! development supervisor.

use super::args::{Dev, Start};
use super::{logs, node_config, signals};
use crate::dev;
use cluster::meta::Services;
use cluster::meta::layouts::AUTO;
use cluster::trust::file as secrets;
use node_command::connect::ConnectArgs;
use node_command::failure::Failure;
use node_command::output;
use node_command::spinner::Spinner;
use node_egress::Reach;
use node_server::error::StartError;
use node_server::ingress::IngressState;
use node_server::ingress::http::tls;
use node_server::recovery::remedy;
use node_server::start::{Config, Mode, Options, SHUTDOWN_DELAY, run_with};
use std::collections::BTreeSet;
use std::path::Path;

/// The default of `--replication`.
const REPLICATION: u8 = 3;

/// The flags with which RocksDB is compiled on macOS. `cargo install` ignores those in `.cargo/config.toml`.
const CXXFLAGS: [Option<&str>; 3] = [
    option_env!("CXXFLAGS"),
    option_env!("CXXFLAGS_aarch64_apple_darwin"),
    option_env!("CXXFLAGS_x86_64_apple_darwin"),
];

/// Runs a node until it receives a shutdown signal.
pub fn start(start: Start, connection: &ConnectArgs) -> Result<(), Failure> {
    logs::start(start.log_format, Some(start.observe.logs.clone()));
    if let Some(warning) = node_config::check(&start, connection).map_err(Failure::Usage)? {
        tracing::warn!("{warning}");
    }
    if let Some((user, _)) = super::owner::other_owner(&start.data) {
        tracing::warn!(
            user,
            "this node runs as root, so the user who owns its data directory cannot open its new files"
        );
    }
    if cfg!(target_os = "macos") && !CXXFLAGS.iter().flatten().any(|flags| flags.contains("HAVE_FULLFSYNC")) {
        tracing::warn!("this binary was built without CXXFLAGS=-DHAVE_FULLFSYNC, so a power cut may lose writes");
    }
    runtime()?.block_on(async {
        let (stopper, stop) =
            signals::on_signal().map_err(|why| Failure::Run(format!("cannot listen for signals: {why}")))?;
        if start.with_parent {
            signals::on_end_of_stdin(stopper.clone());
        }
        let (http, listen, data) = (start.http, start.listen, start.data.clone());
        let directory = data.clone();
        let mail = start.mail.provider(start.dev)?;
        let config = Config {
            data: start.data,
            http,
            listen,
            advertise: start.advertise,
            public_url: start.public_url,
            tls: start.tls_cert.zip(start.tls_key).map(|(cert, key)| tls::Files { cert, key }),
            groups: start.groups.unwrap_or(AUTO),
            replication: start.replication.unwrap_or(REPLICATION),
            observe: *start.observe,
            mcp: start.mcp,
            join: start.join,
            expect: start.expect,
            secret_file: start.secret_file,
            ballast: start.ballast,
            move_rate: start.move_rate,
            zone: start.zone.unwrap_or_default(),
            weight: start.weight,
            services: services(&start.services)?,
            // In development, the servers that services call usually run on the same machine.
            outbound: start.outbound.unwrap_or(if start.dev { Reach::Private } else { Reach::Public }),
            access: if start.dev { Mode::Dev } else { Mode::Token },
        };
        let options = Options::default().require_token(start.require_token).cors_origins(start.cors_origin);
        let mut options = start.node_flags.apply(options);
        signals::end_in_time(stop.clone(), options.shutdown_delay.unwrap_or(SHUTDOWN_DELAY));
        options.engine = node_command::linked::engine(&data);
        options.secret_source = start.secret_source;
        (options.given_groups, options.given_replication) = (start.groups, start.replication);
        options.sql_engine = node_command::linked::sql_engine();
        options.workbook_reader = node_command::linked::workbook_reader();
        let is_open = start.dev && !start.require_token;
        let ready = move |ingress: &IngressState| {
            let token = if is_open {
                "not needed on this machine".to_string()
            } else if secrets::is_encrypted(&data.join(secrets::FILE)) {
                format!("printed by commons secret token --data {}", data.display())
            } else {
                data.join("token").display().to_string()
            };
            let status = ingress.status.status();
            let nodes = status["nodes"].as_array().map_or(0, Vec::len);
            let tolerates = status["tolerates_failures"].as_u64().unwrap_or_default();
            let advice = status["advice"].as_str();
            tracing::info!(%http, %listen, data = %data.display(), token, nodes, tolerates, advice, "ready");
        };
        let ran =
            run_with(config, options, node_command::linked::services_with_mail(mail), stop, Box::new(ready)).await;
        // Dropping the stopper stops the node, so it is kept until here.
        drop(stopper);
        ran.map_err(|why| match why {
            StartError::List(why) => Failure::Usage(why.to_string()),
            why => Failure::Run(remedy::explain(&why, &directory)),
        })
    })
}

/// Parses `--services`, which is empty for all services, `none`, or a list of service names.
fn services(said: &[String]) -> Result<Services, Failure> {
    match said {
        [] => Ok(Services::All),
        [none] if none == "none" => Ok(Services::Only(BTreeSet::new())),
        names => names.iter().map(|name| service(name)).collect::<Result<_, _>>().map(Services::Only),
    }
}

fn service(said: &str) -> Result<String, Failure> {
    let known: Vec<&str> = node_command::linked::services().iter().map(|service| service.name()).collect();
    let name = said.trim().to_lowercase();
    if known.contains(&name.as_str()) {
        return Ok(name);
    }
    if name == "none" {
        return Err(Failure::Usage("--services: `none` cannot be combined with service names".into()));
    }
    let nearest = known.iter().min_by_key(|one| strsim::damerau_levenshtein(one, &name)).copied().unwrap_or_default();
    let all = known.join(", ");
    Err(Failure::Usage(format!("--services: there is no service {said:?}; did you mean {nearest}? (services: {all})")))
}

/// Truncates a damaged log, and prints what was lost.
pub fn repair(data: &Path) -> Result<(), Failure> {
    let spinner = Spinner::start("reading the log");
    let report =
        node_server::recovery::repair::repair(data).map_err(|why| Failure::Run(remedy::explain(&why, data)))?;
    drop(spinner);
    output::line(report.trim_end());
    Ok(())
}

/// Runs development nodes on this machine until a shutdown signal arrives.
pub fn dev(dev: Dev) -> Result<(), Failure> {
    logs::start(super::args::LogFormat::Text, None);
    runtime()?.block_on(async {
        let (stopper, stop) =
            signals::on_signal().map_err(|why| Failure::Run(format!("cannot listen for signals: {why}")))?;
        let plan =
            dev::Plan { nodes: dev.nodes, data: dev.data, http: dev.http, listen: dev.listen, outbound: dev.outbound };
        let ran = dev::run_with(plan, dev.require_token, stop).await;
        drop(stopper);
        ran.map_err(|why| Failure::Run(why.to_string()))
    })
}

fn runtime() -> Result<tokio::runtime::Runtime, Failure> {
    tokio::runtime::Runtime::new().map_err(|why| Failure::Run(format!("cannot start threads: {why}")))
}
