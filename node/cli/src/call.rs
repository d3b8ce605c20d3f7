//! `commons call SERVICE ENDPOINT …` builds a JSON request from its arguments, sends it and prints the response.

use super::args::Call;
use super::fields::Author;
use super::file_values::REQUEST_BYTES_MAX;
use super::{describe, fields, on_runtime};
use clap::ValueEnum;
use client::Client;
use node_command::connect::ConnectArgs;
use node_command::failure::Failure;
use node_command::output::Format;
use node_command::spinner::Spinner;
use node_command::{output, table};
use sdk::describe::DescribedEndpoint;
use serde_json::Value;
use std::io::Read;
use std::process::ExitCode;
use std::time::Duration;
use wire::Kind;

/// A call whose arguments have been parsed.
struct PreparedCall {
    service: String,
    endpoint: DescribedEndpoint,
    request: Value,
}

pub fn run(mut call: Call, mut target: ConnectArgs, output: Option<Format>) -> ExitCode {
    let mut format = output;
    let done = on_runtime(async {
        let Some(prepared) = prepare(&mut call, &mut target, &mut format).await? else { return Ok(()) };
        target.is_direct_call = true;
        let client = target.connect().await?;
        send(client, &call, prepared, format.unwrap_or(Format::Json)).await
    });
    match done {
        Ok(()) => ExitCode::SUCCESS,
        // Replies are JSON by default, but errors are JSON only with an explicit `--output json`.
        Err(failure) => failure.report(format.unwrap_or(Format::Table), Some(&target)),
    }
}

/// Parses the arguments. Returns `None` if they asked for help, which has then been printed.
async fn prepare(
    call: &mut Call,
    target: &mut ConnectArgs,
    format: &mut Option<Format>,
) -> Result<Option<PreparedCall>, Failure> {
    let (service, endpoint, author) = find(call, target).await?;
    let read = || charset::read_from(std::io::stdin().take(REQUEST_BYTES_MAX));
    let usage = |what: String| Failure::Usage(format!("{service} {}: {what}", endpoint.name));
    let mut given = fields::parse(&endpoint.request, author, &call.rest, read).map_err(usage)?;
    if given.wants_help {
        output::line(&describe::text::endpoint(&service, &endpoint));
        return Ok(None);
    }
    for (name, value) in std::mem::take(&mut given.options) {
        match name.as_str() {
            "trace" => call.trace = value == "true",
            "request-id" => call.request_id = Some(value),
            "stale-ok" => call.stale_ok = value == "true",
            "timeout" => call.timeout = Some(value.parse().map_err(|_| usage("--timeout takes milliseconds".into()))?),
            "output" => {
                *format = Some(
                    Format::from_str(&value, true).map_err(|_| usage("--output takes table, json or yaml".into()))?,
                )
            }
            _ => set_connection_option(target, &name, value),
        }
    }
    if let Some(id) = &call.request_id {
        node_server::ingress::check_request_id(id).map_err(|error| usage(format!("--request-id: {}", error.detail)))?;
    }
    Ok(Some(PreparedCall { service, endpoint, request: given.request }))
}

fn set_connection_option(target: &mut ConnectArgs, name: &str, value: String) {
    match name {
        "context" => target.context = Some(value),
        "node" => target.node = Some(value),
        "token" => target.token = Some(value),
        "token-file" => target.token_file = Some(value.into()),
        _ => target.ca = Some(value.into()),
    }
}

/// Returns the name of the called service, and the description of the endpoint.
async fn find(call: &Call, target: &ConnectArgs) -> Result<(String, DescribedEndpoint, Author), Failure> {
    let in_catalogue =
        async || match describe::endpoint(&describe::linked_for(&call.service), &call.service, &call.endpoint) {
            // The node may have an endpoint that this binary lacks.
            Err(unknown) if target.is_known() => {
                let theirs = node_command::connect::services_of_node(target).await.map_err(|_| unknown)?;
                describe::endpoint(&theirs, &call.service, &call.endpoint)
            }
            found => found,
        };
    if !describe::is_installation(&call.service) {
        return in_catalogue().await.map(|(service, endpoint)| (service, endpoint, Author::BuiltIn));
    }
    let mut chosen = target.clone();
    for (name, value) in fields::connection_options(&call.rest) {
        set_connection_option(&mut chosen, &name, value);
    }
    let unknown = match describe::endpoint(&describe::installations(&chosen).await?, &call.service, &call.endpoint) {
        Ok((service, endpoint)) => return Ok((service, endpoint, Author::Package)),
        Err(unknown) => unknown,
    };
    if let Ok((service, endpoint)) = in_catalogue().await {
        return Ok((service, endpoint, Author::BuiltIn));
    }
    // A request without flags needs no description. The node then says why it is refused, or runs it for an end user.
    let mut endpoint = node_server::described::endpoint(&call.endpoint, &Default::default());
    endpoint.request["additionalProperties"] = true.into();
    match fields::parse(&endpoint.request, Author::Package, &call.rest, || Ok("{}".into())) {
        Ok(given) if !given.wants_help => Ok((call.service.clone(), endpoint, Author::Package)),
        _ => Err(unknown),
    }
}

async fn send(mut client: Client, call: &Call, prepared: PreparedCall, format: Format) -> Result<(), Failure> {
    if let Some(id) = &call.request_id {
        client = client.with_request_id(id);
    }
    if let Some(ms) = call.timeout {
        client = client.with_deadline(Duration::from_millis(ms));
    }
    if call.trace {
        let trace = client::Trace { trace: rand::random(), span: [0; 8] };
        output::remark(&format!("to see the trace, run: commons trace {}", sdk::hex(&trace.trace)));
        client = client.with_trace(trace);
    }
    if call.stale_ok {
        client = client.stale_ok();
    }
    let PreparedCall { service, endpoint, request } = prepared;
    let warn = |reply: &Value| {
        if describe::unqualified(&service) == "db" {
            output::warnings(reply);
        }
    };
    if endpoint.kind == Kind::Stream {
        let mut items = client.stream_json(&service, &endpoint.name, &request).await?;
        while let Some(item) = items.next().await {
            let item = item?;
            warn(&item);
            output::show_item(format, &item, table::show)?;
        }
        return Ok(());
    }
    let spinner = Spinner::start("waiting for the reply");
    let told = client.call_json_detailed(&service, &endpoint.name, &request).await?;
    drop(spinner);
    if told.stale {
        output::remark("this reply may be out of date: the node answered from its local data");
    }
    warn(&told.reply);
    output::show(format, &told.reply, table::show)
}
