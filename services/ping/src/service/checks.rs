//! The ICMP, TCP and HTTP checks.

use crate::api::*;
use sdk::fetch::{Fetch, FetchOptions, Host, NO_ANSWER, TLS_FAILED, Url};
use sdk::prelude::*;
use sdk::provider::Allowance;
use sdk::settings::Setting;
use service_support_network::{
    CONNECTION_REFUSED, Connection, ICMP_DENIED, Sockets, Target, UNKNOWN_HOST, address, http, sockets, within,
};
use std::time::Duration;

static PER_MINUTE: Setting =
    Setting::number("ping.calls_per_minute", "The most checks that one account may make in a minute.").default("30");
pub static CALLS: Allowance = Allowance::per(Duration::from_secs(60), "ping", &PER_MINUTE);

const ECHOES: u8 = 4;
const CONNECT: Duration = Duration::from_secs(3);
const READ: Duration = Duration::from_secs(3);
/// The time limit for an `Ip` or `Url` check. It is shorter than a call's default deadline, so that there is time to
/// report that the target did not respond.
const WHOLE_CHECK: Duration = Duration::from_secs(9);
const LINE_BYTES_MAX: usize = 4096;
const BODY_BYTES_MAX: usize = 1 << 20;
const REDIRECTS_MAX: usize = 10;
const MAIL_PORTS: [u16; 3] = [25, 465, 587];

pub async fn ip(cx: Cx, req: IpRequest) -> Result<IpResponse> {
    let (host, None) = host_and_port(&req.address)? else {
        return Err(BAD_ADDRESS.because("address: ICMP has no ports; use ping.Tcp to check one"));
    };
    let (sockets, target) = (sockets(&cx)?, Target::of_caller(&cx, host, 0));
    CALLS.spend(&cx, 1).await?;
    let check = async {
        let round_trips = match sockets.echo(&target, ECHOES, cx.node_context().random()).await {
            Err(error) if error.is(&ICMP_DENIED) => return over_tcp(&cx, &*sockets, &target).await,
            round_trips => round_trips?,
        };
        let response = IpResponse::default().sent(ECHOES.into()).received(round_trips.len() as i32);
        Ok(match round_trips.iter().sum::<Duration>().checked_div(round_trips.len() as u32) {
            Some(mean) => response.status("OK".into()).latency(latency(mean)),
            None => response.status("timeout".into()),
        })
    };
    in_time(&cx, WHOLE_CHECK, check).await.or_else(|error| Ok(IpResponse::default().status(reason(error)?)))
}

async fn over_tcp(cx: &Cx, sockets: &dyn Sockets, target: &Target) -> Result<IpResponse> {
    let connect = |port| async move {
        let (target, started) = (Target { port, ..target.clone() }, cx.node_context().now());
        in_time(cx, CONNECT, sockets.connect(&target)).await?;
        Ok(IpResponse::default().status("OK (tcp)".into()).latency(latency(started.until(cx.node_context().now()))))
    };
    match connect(443).await {
        Err(_) => connect(80).await,
        response => response,
    }
}

pub async fn tcp(cx: Cx, req: TcpRequest) -> Result<TcpResponse> {
    let (host, Some(port)) = host_and_port(&req.address)? else {
        return Err(BAD_ADDRESS.because("address needs a port, as in example.com:443"));
    };
    if !req.data.is_empty() {
        check_port(port)?;
    }
    let (sockets, target) = (sockets(&cx)?, Target::of_caller(&cx, host, port));
    CALLS.spend(&cx, 1).await?;
    let check = async {
        let mut connection = in_time(&cx, CONNECT, sockets.connect(&target)).await?;
        let mut line = vec![];
        if !req.data.is_empty() {
            // The port is open even if no whole line arrives.
            within(&cx, READ, first_line(&mut *connection, req.data.as_bytes(), &mut line)).await.transpose()?;
        }
        let end = line.iter().position(|byte| *byte == b'\n').map_or(line.len(), |at| at + 1);
        let data = String::from_utf8_lossy(&line[..end.min(LINE_BYTES_MAX)]).into();
        Ok(TcpResponse { status: "OK".into(), data })
    };
    check.await.or_else(|error| Ok(TcpResponse::default().status(reason(error)?)))
}

async fn first_line(connection: &mut dyn Connection, data: &[u8], line: &mut Vec<u8>) -> Result<()> {
    connection.write(data).await?;
    while !line.contains(&b'\n') && line.len() < LINE_BYTES_MAX && connection.read(line).await? {}
    Ok(())
}

pub async fn url(cx: Cx, req: UrlRequest) -> Result<UrlResponse> {
    let url = address::web_url(&req.address).and_then(|url| address::strict(&url));
    let url = url.map_err(|why| BAD_ADDRESS.because(format!("failed to parse url: {why}")))?;
    let method = http::method(&req.method).map_err(|why| BAD_METHOD.because(why))?;
    CALLS.spend(&cx, 1).await?;
    let fetch = Fetch { method, timeout: WHOLE_CHECK, max_body: BODY_BYTES_MAX, ..Fetch::get(url.to_string()) };
    match http::follow(&cx, fetch, FetchOptions::default(), REDIRECTS_MAX, |url: &Url| check_port(url.port)).await {
        Ok(mut reply) => {
            // The body is read so that the server can finish its work. The status is reported even if reading the body
            // fails.
            while let Ok(Some(_)) = reply.next_piece().await {}
            Ok(UrlResponse { status: http::status_line(reply.head.status), code: reply.head.status.into() })
        }
        Err(error) => Ok(UrlResponse::default().status(reason(error)?)),
    }
}

fn host_and_port(address: &str) -> Result<(Host, Option<u16>)> {
    address::host_and_port(address).map_err(|why| BAD_ADDRESS.because(format!("address: {why}")))
}

fn check_port(port: u16) -> Result<()> {
    if MAIL_PORTS.contains(&port) {
        return Err(FORBIDDEN_PORT.because(format!("not allowed: data may not be sent to the mail port {port}")));
    }
    Ok(())
}

async fn in_time<T>(cx: &Cx, limit: Duration, work: impl Future<Output = Result<T>>) -> Result<T> {
    within(cx, limit, work).await.unwrap_or_else(|| Err(NO_ANSWER.refuse("timeout")))
}

/// Converts a failure of the target to a status text. If this node itself rejected the check, the error is returned
/// unchanged.
fn reason(error: Error) -> Result<String> {
    // tidy: text because this only leaves out the host, and the reason decides the status
    let cause = error.detail.split_once(": ").map_or(&*error.detail, |(_host, cause)| cause);
    match error.code {
        _ if error.is(&UNKNOWN_HOST) => Ok("no such host".into()),
        _ if error.is(&CONNECTION_REFUSED) => Ok("connection refused".into()),
        _ if error.is(&TLS_FAILED) => Ok(format!("tls: {cause}")),
        504 => Ok("timeout".into()),
        502 => Ok(cause.split(" (os error").next().unwrap_or_default().to_lowercase()),
        _ => Err(error),
    }
}

/// Formats a duration as Go does, with at most three decimals.
pub fn latency(time: Duration) -> String {
    match time.as_micros() {
        micros @ ..1000 => format!("{}µs", micros.max(1)),
        micros @ ..1_000_000 => format!("{}ms", micros as f64 / 1000.0),
        _ => format!("{}s", time.as_millis() as f64 / 1000.0),
    }
}
