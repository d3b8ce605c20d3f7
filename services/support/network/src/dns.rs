//! A DNS client that asks the cluster's recursive resolvers.
//!
//! It does not use the machine's resolver, which would show callers the names of the operator's own network.

use crate::address::host_and_port;
use crate::{Sockets, Target, sockets, within};
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use hickory_proto::op::{Edns, Message, MessageType, OpCode, Query, ResponseCode};
use hickory_proto::rr::{Name, RecordType};
use sdk::fetch::{BAD_ANSWER, Host, NO_ANSWER};
use sdk::settings::Setting;
use sdk::{Cx, Error, Result};
use std::time::Duration;

/// The resolvers that are asked.
pub static RESOLVERS: Setting = Setting::text(
    "dns.resolvers",
    "Up to four recursive DNS resolvers, each as HOST or HOST:PORT, separated by commas. Every account can read all \
     names that they know.",
)
.default("1.1.1.1, 8.8.8.8")
.validated(|list| resolvers(list).map(drop));

/// After this long without an answer, the next resolver is asked too.
const HEDGE: Duration = Duration::from_millis(800);
const UDP_WAIT: Duration = Duration::from_secs(2);
const TCP_WAIT: Duration = Duration::from_secs(3);
/// The largest UDP payload that is not fragmented on common networks.
const PAYLOAD_BYTES: u16 = 1232;

fn resolvers(list: &str) -> Result<Vec<(Host, Option<u16>)>, String> {
    let entries = list.split(|c: char| c == ',' || c.is_whitespace()).filter(|entry| !entry.is_empty());
    let resolvers: Vec<_> = entries.map(host_and_port).collect::<Result<_, _>>()?;
    if (1..=4).contains(&resolvers.len()) { Ok(resolvers) } else { Err("expected one to four resolvers".into()) }
}

/// Returns the first good answer and the name of its resolver. A server failure is returned only if no resolver gives a
/// good answer.
pub async fn query(cx: &Cx, name: Name, kind: RecordType) -> Result<(Message, &'static str)> {
    let mut request = Message::new(u16::from_be_bytes(cx.node_context().random()), MessageType::Query, OpCode::Query);
    request.metadata.recursion_desired = true;
    // This asks the resolver to report whether it validated the answer (RFC 6840, section 5.7).
    request.metadata.authentic_data = true;
    let mut edns = Edns::new();
    edns.set_max_payload(PAYLOAD_BYTES);
    request.add_query(Query::query(name, kind)).set_edns(edns);

    let sockets = sockets(cx)?;
    let list = resolvers(&cx.settings().require(&RESOLVERS)?).map_err(|_| RESOLVERS.missing())?;
    let mut waiting = list.into_iter().map(|(host, port)| Target::of_operator(cx, host, port.unwrap_or(53)));
    let (mut asked, mut best) = (FuturesUnordered::new(), Err(late()));
    loop {
        asked.extend(waiting.next().map(|resolver| ask(cx, &*sockets, resolver, &request)));
        let next = if waiting.len() > 0 { within(cx, HEDGE, asked.next()).await } else { Some(asked.next().await) };
        match next {
            None => {}
            Some(None) => return best,
            Some(Some(Ok(answer))) if is_good(&answer.0) => return Ok(answer),
            Some(Some(result)) => best = best.or(result),
        }
    }
}

fn is_good(answer: &Message) -> bool {
    matches!(answer.metadata.response_code, ResponseCode::NoError | ResponseCode::NXDomain)
}

/// Queries over UDP, and then over TCP if the answer is truncated or does not arrive. Only TCP works through a proxy.
async fn ask(cx: &Cx, sockets: &dyn Sockets, resolver: Target, request: &Message) -> Result<(Message, &'static str)> {
    let bytes = request.to_vec().map_err(|why| BAD_ANSWER.refuse(format!("the query cannot be encoded: {why}")))?;
    let datagram = within(cx, UDP_WAIT, sockets.exchange(&resolver, &bytes)).await;
    let answer = match datagram.and_then(|reply| decode(&reply.ok()?, request).ok()) {
        Some(answer) if !answer.metadata.truncation => answer,
        _ => {
            let reply = within(cx, TCP_WAIT, over_tcp(sockets, &resolver, &bytes)).await.ok_or_else(late)?;
            decode(&reply.map_err(without_address)?, request)?
        }
    };
    let name = match resolver.host.to_string().as_str() {
        "1.1.1.1" | "1.0.0.1" => "cloudflare",
        "8.8.8.8" | "8.8.4.4" => "google",
        _ => "configured",
    };
    Ok((answer, name))
}

async fn over_tcp(sockets: &dyn Sockets, resolver: &Target, request: &[u8]) -> Result<Vec<u8>> {
    let mut connection = sockets.connect(resolver).await?;
    connection.write(&[&(request.len() as u16).to_be_bytes(), request].concat()).await?;
    let mut received = vec![];
    while connection.read(&mut received).await? {
        if let Some((length, rest)) = received.split_first_chunk()
            && let Some(message) = rest.get(..u16::from_be_bytes(*length).into())
        {
            return Ok(message.to_vec());
        }
    }
    Err(BAD_ANSWER.refuse("the connection closed early"))
}

fn decode(reply: &[u8], request: &Message) -> Result<Message> {
    let answers_request = |reply: &Message| {
        // A resolver that refuses a query may leave the question out of its reply.
        let has_question = reply.queries == request.queries || reply.queries.is_empty() && !is_good(reply);
        reply.metadata.id == request.metadata.id && reply.metadata.message_type == MessageType::Response && has_question
    };
    let reply = Message::from_vec(reply).ok().filter(answers_request);
    reply.ok_or_else(|| BAD_ANSWER.refuse("the resolver's reply is not an answer to the query"))
}

fn late() -> Error {
    NO_ANSWER.refuse("no resolver in dns.resolvers answered in time")
}

/// Removes the resolver's address, which may be private, from an error. A resolver's failure is never reported as the
/// caller's fault.
fn without_address(error: Error) -> Error {
    match error.code {
        503 => error,
        504 => late(),
        _ => sdk::fetch::UNREACHABLE.refuse(format!("no resolver in dns.resolvers can be reached ({})", error.reason)),
    }
}
