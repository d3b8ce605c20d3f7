//! `commons call SERVICE ENDPOINT …`

use super::args::Call;
use super::connect::ConnectArgs;
use super::failure::Failure;
use super::output::{self, Format};
use super::spinner::Spinner;
use super::{describe, fields, on_runtime, table};
use clap::ValueEnum;
use client::Client;
use sdk::describe::{DescribedEndpoint, describe as described};
use serde_json::Value;
use std::io::Read;
use std::process::ExitCode;
use std::time::Duration;
use wire::Kind;
use wire::fit::Fit;

/// More than any request may hold.
const STDIN_BYTES_MAX: u64 = 16 << 20;

/// What to call, once all that was typed is understood.
struct Wanted {
    service: String,
    endpoint: DescribedEndpoint,
    request: Value,
}

pub fn run(mut call: Call, mut target: ConnectArgs, output: Option<Format>) -> ExitCode {
    let mut format = output;
    let done = on_runtime(async {
        let Some(wanted) = understand(&mut call, &mut target, &mut format).await? else { return Ok(()) };
        let client = target.connect().await?;
        make(client, &call, wanted, format.unwrap_or(Format::Json)).await
    });
    match done {
        Ok(()) => ExitCode::SUCCESS,
        // A call prints JSON by itself; errors come as JSON too when that was asked for.
        Err(failure) => failure.tell(format.unwrap_or(Format::Table)),
    }
}

/// `None`: help was asked for and given.
async fn understand(
    call: &mut Call,
    target: &mut ConnectArgs,
    format: &mut Option<Format>,
) -> Result<Option<Wanted>, Failure> {
    let own = described(&crate::linked::services());
    let found = match describe::endpoint(&own, &call.service, &call.endpoint) {
        // This binary does not know it: the node may, if one was named.
        Err(unknown) if target.is_known() => {
            let theirs = describe::of_node(target).await.map_err(|_| unknown)?;
            describe::endpoint(&theirs, &call.service, &call.endpoint)?
        }
        found => found?,
    };
    let (service, endpoint) = found;
    let read = || {
        let mut text = String::new();
        std::io::stdin().take(STDIN_BYTES_MAX).read_to_string(&mut text).map(|_| text)
    };
    let usage = |what: String| Failure::Usage(format!("{service} {}: {what}", endpoint.name));
    let given = fields::parse(&Fit::of(&endpoint.request), &call.rest, read).map_err(usage)?;
    if given.wants_help {
        output::line(&describe::text::endpoint(&service, &endpoint));
        return Ok(None);
    }
    for (name, value) in given.options {
        match name.as_str() {
            "context" => target.context = Some(value),
            "trace" => call.trace = value == "true",
            "node" => target.node = Some(value),
            "token" => target.token = Some(value),
            "token-file" => target.token_file = Some(value.into()),
            "ca" => target.ca = Some(value.into()),
            "request-id" => call.request_id = Some(value),
            "stale-ok" => call.stale_ok = value == "true",
            "timeout" => call.timeout = Some(value.parse().map_err(|_| usage("--timeout takes milliseconds".into()))?),
            _ => {
                *format = Some(
                    Format::from_str(&value, true).map_err(|_| usage("--output takes table, json or yaml".into()))?,
                )
            }
        }
    }
    if let Some(id) = &call.request_id {
        node_server::ingress::check_request_id(id).map_err(|error| usage(format!("--request-id: {}", error.detail)))?;
    }
    Ok(Some(Wanted { service, endpoint, request: given.request }))
}

async fn make(mut client: Client, call: &Call, wanted: Wanted, format: Format) -> Result<(), Failure> {
    if let Some(id) = &call.request_id {
        client = client.with_request_id(id);
    }
    if let Some(ms) = call.timeout {
        client = client.with_deadline(Duration::from_millis(ms));
    }
    if call.trace {
        let trace = client::Trace { trace: rand::random(), span: [0; 8] };
        output::remark(&format!("to see its way: commons trace {}", sdk::hex(&trace.trace)));
        client = client.with_trace(trace);
    }
    if call.stale_ok {
        client = client.stale_ok();
    }
    let Wanted { service, endpoint, request } = wanted;
    if endpoint.kind == Kind::Stream {
        let mut items = client.stream_json(&service, &endpoint.name, &request).await?;
        while let Some(item) = items.next().await {
            output::show_item(format, &item?, table::show)?;
        }
        return Ok(());
    }
    let spinner = Spinner::start("waiting for the reply");
    let told = client.call_json_told(&service, &endpoint.name, &request).await?;
    drop(spinner);
    if told.stale {
        output::remark("this may be behind: the node did not ask the others");
    }
    output::show(format, &told.reply, table::show)
}
