//! Finds a server and asks for its status.

use super::protocol::{self, PING, STATUS, not_minecraft};
use super::status;
use crate::api::*;
use hickory_proto::rr::{Name, RData, RecordType};
use sdk::fetch::{Host, NO_ANSWER};
use sdk::prelude::*;
use sdk::provider::Allowance;
use sdk::settings::Setting;
use service_support_network::address::host_and_port;
use service_support_network::{Cache, Connection, Target, dns, sockets, within};
use std::time::Duration;

static PER_MINUTE: Setting = Setting::number(
    "minecraft.calls_per_minute",
    "The most status requests that one account may send in a minute. Cached answers do not count.",
)
.default("30");
pub static CALLS: Allowance = Allowance::per(Duration::from_secs(60), "minecraft", &PER_MINUTE);

const DEFAULT_PORT: u16 = 25565;
const CACHED_FOR: Duration = Duration::from_secs(10);
const SRV_WAIT: Duration = Duration::from_millis(1500);
const STATUS_WAIT: Duration = Duration::from_secs(5);
const PONG_WAIT: Duration = Duration::from_secs(1);

pub async fn ping(cx: Cx, req: PingRequest) -> Result<PingResponse> {
    let (host, port) = host_and_port(&req.address).map_err(|why| BAD_ADDRESS.because(format!("address: {why}")))?;
    let key = format!("{host} {port:?}");
    let load = async {
        CALLS.spend(&cx, 1).await?;
        let (host, port) = match port {
            Some(port) => (host, port),
            None => within(&cx, SRV_WAIT, srv(&cx, &host)).await.flatten().unwrap_or((host, DEFAULT_PORT)),
        };
        Ok((ask(&cx, Target::of_caller(&cx, host, port)).await?, CACHED_FOR))
    };
    let cached = Cache::<PingResponse, 256>::get(&cx, key, load).await?;
    Ok(cached.value.updated(cached.at))
}

/// Returns the server that the host's SRV record names. As in the game, a failed lookup counts as no record.
async fn srv(cx: &Cx, host: &Host) -> Option<(Host, u16)> {
    let Host::Name(name) = host else { return None };
    let name = Some(name.trim_end_matches('.')).filter(|name| name.contains('.'))?;
    let name = Name::from_ascii(format!("_minecraft._tcp.{name}.")).ok()?;
    let (answer, _) = dns::query(cx, name, RecordType::SRV).await.ok()?;
    let records = answer.answers.iter().filter_map(|record| match &record.data {
        RData::SRV(srv) => Some(srv),
        _ => None,
    });
    let best = records.min_by_key(|srv| (srv.priority, u16::MAX - srv.weight))?;
    Some((host_and_port(best.target.to_ascii().trim_end_matches('.')).ok()?.0, best.port))
}

async fn ask(cx: &Cx, target: Target) -> Result<PingResponse> {
    let (sockets, node) = (sockets(cx)?, cx.node_context());
    let status = async {
        let mut connection = sockets.connect(&target).await?;
        let (host, started) = (target.host.to_string(), node.now());
        connection.write(&protocol::status_request(host.trim_matches(['[', ']']), target.port)).await?;
        let fields = protocol::receive(&mut *connection, STATUS).await?;
        let elapsed = started.until(node.now());
        let json = protocol::unsized_bytes(&fields)?.ok_or_else(|| not_minecraft("its status is incomplete"))?;
        Ok((connection, status::parse(json)?, elapsed))
    };
    let status = within(cx, STATUS_WAIT, status).await;
    let (mut connection, status, elapsed) = status.unwrap_or_else(|| Err(NO_ANSWER.refuse("no answer in 5 s")))?;
    // Some servers do not answer a ping. The duration of the status request is then used as the latency.
    let latency = within(cx, PONG_WAIT, round_trip(node, &mut *connection)).await.flatten().unwrap_or(elapsed);
    Ok(status.latency(u32::try_from(latency.as_millis()).unwrap_or(u32::MAX).max(1)))
}

async fn round_trip(node: &NodeContext, connection: &mut dyn Connection) -> Option<Duration> {
    let (payload, started) = (node.random::<8>(), node.now());
    connection.write(&protocol::packet(PING, &payload)).await.ok()?;
    (protocol::receive(connection, PING).await.ok()? == payload).then(|| started.until(node.now()))
}
