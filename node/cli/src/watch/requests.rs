//! `commons requests` lists and follows an account's requests, or draws all that one of them caused.

use super::logs::is_temporary;
use super::waterfall::{Timeline, nested};
use super::{duration, remark_unreachable, time};
use crate::operate::ask;
use actors::system::PAGE_MAX;
use client::Client;
use node_command::failure::Failure;
use node_command::output;
use node_command::output::{Format, by_severity, one_line, show, show_item};
use node_server::accounts::api::{ReadTraceRequest, RecentCall, RecentCallsRequest, TraceSpan};
use serde_json::json;
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::{MissedTickBehavior, interval};
use wire::Rfc3339;

const POLL_EVERY: Duration = Duration::from_secs(1);
/// Each poll goes back this far, because the nodes' clocks differ and they answer at different moments.
const OVERLAP_NS: i64 = 5_000_000_000;
/// How many requests are remembered, so that none is printed twice.
const SEEN_MAX: usize = 50_000;

#[derive(clap::Args)]
pub struct Requests {
    /// The id from the list, or from the response's header Commons-Trace-Id; omit it to list requests
    #[arg(conflicts_with = "request_list")]
    id: Option<String>,
    /// The account, if it is not the token's own
    #[arg(long)]
    account: Option<String>,
    #[command(flatten)]
    list: List,
}

#[derive(clap::Args)]
#[group(id = "request_list")]
struct List {
    /// Keep printing new requests
    #[arg(short, long)]
    follow: bool,
    /// Only requests that failed, or that caused work which failed
    #[arg(long)]
    failed: bool,
    /// Only requests with this HTTP status
    #[arg(long, value_name = "CODE", value_parser = clap::value_parser!(i32).range(100..600))]
    status: Option<i32>,
    /// Only requests that took at least this many milliseconds
    #[arg(long, value_name = "MS")]
    slower_than: Option<u32>,
    /// Only requests to this app
    #[arg(long, value_name = "NAME", conflicts_with = "function")]
    app: Option<String>,
    /// Only requests to this function
    #[arg(long, value_name = "NAME")]
    function: Option<String>,
    /// Only requests whose path begins with this text
    #[arg(long, value_name = "PREFIX")]
    path: Option<String>,
    /// Only calls of this service
    #[arg(long, value_name = "NAME")]
    service: Option<String>,
    /// Only requests of the end user with this id or email address
    #[arg(long, value_name = "USER")]
    user: Option<String>,
    /// Also list the calls that functions, apps, workflows, the CLI and the console made
    #[arg(long)]
    all: bool,
    /// The number of recent requests to print
    #[arg(long, value_name = "N", default_value_t = 20, value_parser = clap::value_parser!(u16).range(..=i64::from(PAGE_MAX)))]
    limit: u16,
}

pub async fn run(client: &Client, Requests { id, account, list }: Requests, format: Format) -> Result<(), Failure> {
    let account = account.unwrap_or_default();
    let Some(id) = id else { return print_list(client, account, list, format).await };
    let reply = ask(client, &ReadTraceRequest::default().account(account).id(id)).await?;
    show(format, &reply, |reply| tree(&reply.spans))?;
    remark_unreachable(&reply.unreachable);
    if reply.truncated {
        output::remark("the request caused more work than is kept, so some is missing");
    }
    if !reply.missing_scopes.is_empty() {
        output::remark(&format!("log lines are hidden, because the token lacks {}", reply.missing_scopes.join(", ")));
    }
    Ok(())
}

async fn print_list(client: &Client, account: String, list: List, format: Format) -> Result<(), Failure> {
    let (app, function) =
        (list.app.map(|name| format!("app:{name}")), list.function.map(|name| format!("function:{name}")));
    let user = user_id(client, &account, list.user.unwrap_or_default()).await?;
    let request = RecentCallsRequest::default()
        .account(account)
        .requests(!list.all)
        .hide_tools(!list.all)
        .failed(list.failed)
        .code(list.status.unwrap_or(0))
        .min_duration_ms(list.slower_than.unwrap_or(0).into())
        .target(app.or(function).unwrap_or_default().to_ascii_lowercase())
        .path(list.path.map(|path| if path.starts_with('/') { path } else { format!("/{path}") }).unwrap_or_default())
        .service(list.service.unwrap_or_default())
        .user(user)
        .limit(if list.follow { PAGE_MAX.into() } else { list.limit.into() });
    let reply = ask(client, &request).await?;
    reply.calls.iter().take(list.limit.into()).rev().try_for_each(|call| show_item(format, call, line))?;
    remark_unreachable(&reply.unreachable);
    if list.follow {
        return follow(client, request, &reply.calls, reply.unreachable, format).await;
    }
    if reply.calls.is_empty() {
        output::remark("no recent requests match");
    }
    Ok(())
}

/// Looks up the user who has an address. An id may contain `@` too, so a text that is not found counts as one.
async fn user_id(client: &Client, account: &str, user: String) -> Result<String, Failure> {
    if !user.contains('@') {
        return Ok(user);
    }
    let why = if account.is_empty() {
        match client.call_json("user", "Read", &json!({ "email": user })).await {
            Ok(found) => return Ok(found["account"]["id"].as_str().unwrap_or(&user).into()),
            Err(client::Error::Answered(error)) if error.code == 404 => "no user has the address".into(),
            Err(client::Error::Answered(error)) => format!("the address cannot be looked up ({})", error.detail),
            Err(error) => return Err(error.into()),
        }
    } else {
        "an address cannot be looked up with --account".to_string()
    };
    output::remark(&format!("--user: {why}, so it is taken as an id"));
    Ok(user)
}

async fn follow(
    client: &Client,
    mut request: RecentCallsRequest,
    earlier: &[RecentCall],
    mut unreachable: Vec<u64>,
    format: Format,
) -> Result<(), Failure> {
    // A node derives `at` from its clock for each reply, so it is not part of the key.
    let key = |call: &RecentCall| (call.node, call.span.clone(), call.duration_us);
    let mut seen: BTreeMap<_, Rfc3339> = earlier.iter().map(|call| (key(call), call.at)).collect();
    let mut polls = interval(POLL_EVERY);
    polls.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        polls.tick().await;
        // An old request begins to match `failed` when the work that it caused fails.
        if !request.failed && unreachable.is_empty() {
            request.since = seen.values().max().map(|at| Rfc3339(at.0 - OVERLAP_NS));
        }
        let reply = match ask(client, &request).await {
            Err(Failure::Call(error)) if is_temporary(&error) => {
                output::remark(&format!("{error}; trying again"));
                continue;
            }
            reply => reply?,
        };
        let new: Vec<&RecentCall> =
            reply.calls.iter().rev().filter(|call| seen.insert(key(call), call.at).is_none()).collect();
        if new.len() == PAGE_MAX as usize {
            output::remark("requests arrive too fast to print them all; use a filter");
        }
        new.into_iter().try_for_each(|call| show_item(format, call, line))?;
        if reply.unreachable != unreachable {
            remark_unreachable(&reply.unreachable);
        }
        unreachable = reply.unreachable;
        if seen.len() > SEEN_MAX {
            let mut times: Vec<Rfc3339> = seen.values().copied().collect();
            times.sort_unstable();
            seen.retain(|_, at| *at >= times[SEEN_MAX / 2]);
        }
    }
}

fn status(code: i32) -> String {
    let severity = match code {
        500.. => "error",
        400..500 => "warn",
        _ => "",
    };
    by_severity(severity, &format!("{code:3}"))
}

/// Joins the values that are not empty, each after its prefix.
fn details(parts: &[(&str, &str)]) -> String {
    let parts = parts.iter().filter(|(_, value)| !value.is_empty()).map(|(prefix, value)| format!("{prefix}{value}"));
    one_line(&parts.collect::<Vec<_>>().join(" "))
}

fn line(call: &RecentCall) -> String {
    let name = if call.path.is_empty() { call.endpoint.clone() } else { format!("{} {}", call.method, call.path) };
    let details = details(&[
        ("", name.as_str()),
        ("", call.target.as_str()),
        ("table=", call.table.as_str()),
        ("user=", call.user.as_str()),
        ("reason=", call.reason.as_str()),
        ("rule=", call.rule.as_str()),
        ("", if call.caused_failure && call.code < 400 { "(caused a failure)" } else { "" }),
    ]);
    format!("{} {:32} {} {:>11}  {details}", time(call.at), call.id, status(call.code), duration(call.duration_us))
}

/// Draws one line for each span, with its log lines below it.
fn tree(spans: &[TraceSpan]) -> String {
    let timeline = Timeline::of(spans.iter().map(|span| (span.at, span.duration_us)));
    let mut lines: Vec<String> = spans.first().map(|first| time(first.at)).into_iter().collect();
    for (depth, span) in nested(spans, |span| (&span.span, &span.parent)) {
        let (bar, took) = (timeline.bar(span.at, span.duration_us), duration(span.duration_us));
        let (left, indent) = (format!("{bar} {took:>11}  n{:<2}", span.node), "  ".repeat(depth));
        lines.push(format!("{left} {}  {indent}{}", status(span.code), describe(span)));
        let margin = " ".repeat(left.chars().count() + " 200    ".len()) + &indent;
        for log in &span.logs {
            lines
                .extend(log.text.lines().map(|text| format!("{margin}| {}", by_severity(&log.level, &one_line(text)))));
        }
    }
    lines.join("\n")
}

fn describe(span: &TraceSpan) -> String {
    let name = if span.path.is_empty() { span.name.clone() } else { format!("{} {}", span.method, span.path) };
    let rows = if span.rows == 0 { String::new() } else { span.rows.to_string() };
    details(&[
        ("", span.kind.as_str()),
        ("", name.as_str()),
        ("to ", if ["request", "message"].contains(&span.kind.as_str()) { span.target.as_str() } else { "" }),
        ("key=", span.key.as_str()),
        ("table=", span.table.as_str()),
        ("rows=", rows.as_str()),
        ("user=", span.user.as_str()),
        ("reason=", span.reason.as_str()),
        ("rule=", span.rule.as_str()),
    ])
}
