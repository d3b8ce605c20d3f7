//! The requests that a script makes of the node: calls of the catalogue, and operations on streams.

use super::order::{Next, Order};
use crate::child::call::{CANCEL_CHECKED_EVERY, Call, check_size, json_of_call};
use crate::child::held::Share;
use crate::child::simulated::Simulated;
use crate::protocol::{REQUESTS_MAX, Reply, Request, read_with_body};
use guest::engine::lockstep::{self, Pause, Resume};
use guest::engine::slots::{IDLE_AFTER, SLEEP_MIN};
use guest::engine::{CALL_BYTES_MAX, Failure, HostCall, STREAM_BYTES_MAX, StreamCall};
use guest::http::{Header, HttpRequest, HttpResponse};
use serde::Deserialize;
use serde_json::json;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};
use tokio::sync::mpsc;
use wasmtime::{Result, bail, ensure};
use wire::Bytes;

/// How long a script's exception waits for its calls. It is short, because the exception may be a call's timeout.
const FINISH_WITHIN: Duration = Duration::from_secs(2);

type Pairs = Vec<(String, String)>;

/// A request as the prelude encodes it. Its payload (an HTTP body, JSON or a chunk of a stream) is passed separately.
#[derive(Deserialize)]
#[serde(rename_all = "lowercase")]
enum Operation {
    /// The service, the endpoint, and the key that identifies the call across retries.
    Call(String, String, String),
    /// The stream, the method, the URL, the headers, whether to follow redirects, and whether the body is streamed.
    Fetch(u32, String, String, Pairs, bool, bool),
    /// The stream, the service and the endpoint.
    Open(u32, String, String),
    /// The stream, the status, the headers, and whether the body is streamed.
    Respond(u32, u16, Pairs, bool),
    Watch([u32; 1]),
    Read([u32; 1]),
    Write([u32; 1]),
    End([u32; 1]),
    Close([u32; 1]),
}

/// Each reply comes with a ticket: the number by which the prelude identifies the request.
type Channel = (mpsc::UnboundedSender<(u32, Reply)>, mpsc::UnboundedReceiver<(u32, Reply)>);

#[derive(Default)]
pub struct Requests {
    /// It is created on first use.
    channel: Option<Channel>,
    /// The calls of the catalogue whose replies the prelude has not yet taken, by ticket.
    calls: BTreeMap<u32, Share>,
    /// The number of requests whose replies the prelude has not yet taken.
    in_flight: usize,
    written_bytes: usize,
    /// Under the virtual clock of `commons test`, requests are collected here and sent when the script next pauses.
    /// Each has the length of its payload.
    unsent: Vec<((u32, lockstep::Request), usize)>,
    order: Order,
}

impl Requests {
    /// Checks a request against the limits, and sends it.
    pub fn start(&mut self, call: &Call, json: &[u8], data: Vec<u8>) -> Result<()> {
        let (ticket, operation): (u32, Operation) = serde_json::from_slice(json)?;
        let check =
            |url: &str, headers: &[Header], body: &[u8]| check_size("a request", call.limits, url, headers, body);
        let length = data.len();
        let request = match operation {
            Operation::Call(service, endpoint, key) => {
                let json = json_of_call(call.limits, &format!("{service}{endpoint}{key}"), &data)?;
                self.calls.insert(ticket, call.link.held.share(json.len()));
                Request::Call(HostCall::Call { service, endpoint, json, key })
            }
            Operation::Fetch(stream, method, url, pairs, follows_redirects, has_more) => {
                let request = HttpRequest::default().method(method).url(url).headers(headers(pairs)).body(Bytes(data));
                check(&request.url, &request.headers, &request.body.0)?;
                Request::Stream(stream, StreamCall::Fetch { request, follows_redirects, has_more })
            }
            Operation::Open(stream, service, endpoint) => {
                check(&format!("{service}{endpoint}"), &[], &data)?;
                let json = String::from_utf8_lossy(&data).into_owned();
                Request::Stream(stream, StreamCall::Open { service, endpoint, json })
            }
            Operation::Respond(stream, status, pairs, has_more) => {
                let response = response(status, pairs, data);
                check_size("the response", call.limits, "", &response.headers, &response.body.0)?;
                Request::Stream(stream, StreamCall::Respond { response, has_more })
            }
            Operation::Write([stream]) => {
                check("", &[], &data)?;
                self.written_bytes += data.len();
                if self.written_bytes > STREAM_BYTES_MAX {
                    bail!(Failure::Limit(format!("the function streamed more than {} MiB", STREAM_BYTES_MAX >> 20)));
                }
                Request::Stream(stream, StreamCall::Write(Bytes(data)))
            }
            Operation::Watch([stream]) => Request::Stream(stream, StreamCall::Watch),
            Operation::Read([stream]) => Request::Stream(stream, StreamCall::Read),
            Operation::End([stream]) => Request::Stream(stream, StreamCall::End),
            Operation::Close([stream]) => Request::Stream(stream, StreamCall::Close),
        };
        if let Some(mut tape) = call.link.tape() {
            self.order.start(&mut tape, ticket, &request);
        }
        match (request, call.simulated.is_some()) {
            (Request::Call(call), true) => self.unsent.push(((ticket, lockstep::Request::Call(call)), length)),
            (Request::Stream(stream, call), true) => {
                self.unsent.push(((ticket, lockstep::Request::Stream(stream, call)), length))
            }
            (request, _) => self.send(call, ticket, request)?,
        }
        Ok(())
    }

    fn channel(&mut self) -> &mut Channel {
        self.channel.get_or_insert_with(mpsc::unbounded_channel)
    }

    fn send(&mut self, call: &Call, ticket: u32, request: Request) -> Result<()> {
        ensure!(self.in_flight < REQUESTS_MAX, "too many calls are in flight");
        self.in_flight += 1;
        let sender = self.channel().0.clone();
        let held = call.link.held.clone();
        call.link.request(request, move |reply| {
            reply.iter().for_each(|reply| held.add(reply.response.body.0.len()));
            drop(sender.send((ticket, reply)));
        });
        Ok(())
    }

    async fn receive(&mut self, call: &Call, timeout: Option<Duration>) -> Result<Option<(u32, Reply)>> {
        let (time, start) = (timeout.unwrap_or(Duration::MAX), Instant::now());
        let is_sleeping = self.calls.is_empty() && timeout.is_some_and(|time| time >= SLEEP_MIN);
        let numbered = loop {
            let slice = time.saturating_sub(start.elapsed()).min(call.time_left()?).min(CANCEL_CHECKED_EVERY);
            if let Ok(numbered) = self.channel().1.try_recv() {
                break numbered;
            }
            if start.elapsed() >= time {
                return Ok(None);
            }
            if is_sleeping || start.elapsed() >= IDLE_AFTER {
                call.link.note_idle();
            }
            if let Ok(Some(numbered)) = tokio::time::timeout(slice, self.channel().1.recv()).await {
                break numbered;
            }
        };
        self.in_flight -= 1;
        Ok(Some(numbered))
    }

    /// Works like [`Requests::receive`] for a script under a virtual clock. The script pauses, and the host decides how
    /// much time passes and which reply it gets.
    async fn pause(
        &mut self,
        call: &Call,
        clock: &Simulated,
        requests: Vec<(u32, lockstep::Request)>,
        timeout: Option<Duration>,
    ) -> Result<Option<(u32, Reply)>> {
        let pause = Pause { requests, timeout, logs: call.log.take() };
        self.send(call, 0, Request::Pause(pause))?;
        let Some((_, Ok(resumed))) = self.receive(call, None).await? else {
            bail!("the host did not resume the script")
        };
        let Some(Resume { now, reply }) = read_with_body(&mut &resumed.response.body.0[..]) else {
            bail!("the host resumed the script with a message that is not valid")
        };
        call.link.held.remove(resumed.response.body.0.len());
        clock.advance_to(now);
        Ok(reply)
    }

    async fn next_arrival(&mut self, call: &Call, timeout: Option<Duration>) -> Result<Option<(u32, Reply)>> {
        let Some(clock) = &call.simulated else { return self.receive(call, timeout).await };
        // Requests that are too large for one message take several pauses, in which no time passes.
        loop {
            let requests = self.take_unsent();
            if self.unsent.is_empty() {
                return self.pause(call, clock, requests, timeout).await;
            }
            if let Some(arrival) = self.pause(call, clock, requests, Some(Duration::ZERO)).await? {
                return Ok(Some(arrival));
            }
        }
    }

    /// Takes the first unsent requests, as many as fit into one message.
    fn take_unsent(&mut self) -> Vec<(u32, lockstep::Request)> {
        let mut total = 0;
        let fitting = self.unsent.iter().take_while(|(_, length)| {
            total += length;
            total <= CALL_BYTES_MAX
        });
        let count = fitting.count();
        self.unsent.drain(..count).map(|(request, _)| request).collect()
    }

    /// Returns the reply that the script must get next, or `None` if its timer comes first.
    async fn next_in_order(&mut self, call: &Call, timeout: Option<Duration>) -> Result<Option<(u32, Reply)>> {
        let started = call.running_time();
        loop {
            let next = call.link.tape().map(|mut tape| self.order.next(&mut tape, timeout.is_some()));
            let arrival = match next {
                None => return self.next_arrival(call, timeout).await,
                Some(Next::Reply(ticket, reply)) => return Ok(Some((ticket, reply))),
                Some(Next::Timer) => None,
                Some(Next::Awaited) => self.next_arrival(call, None).await?,
                Some(Next::Any) => {
                    self.next_arrival(call, timeout.map(|time| time.saturating_sub(call.running_time() - started)))
                        .await?
                }
            };
            let Some(arrival) = arrival else { break };
            self.order.arrived.push_back(arrival);
        }
        if let Some(mut tape) = call.link.tape() {
            self.order.fire_timer(&mut tape);
        }
        Ok(None)
    }

    /// Waits for the calls of a script that has thrown, and discards their replies. The node drops the calls that remain
    /// when the script ends, and may not have sent them yet, because it first stores the journal.
    pub async fn finish_calls(&mut self, call: &Call) {
        let until = call.running_time() + FINISH_WITHIN;
        self.calls.retain(|open, _| self.order.arrived.iter().all(|(ticket, _)| ticket != open));
        while !self.calls.is_empty() {
            let left = until.saturating_sub(call.running_time());
            let Ok(Some((ticket, _))) = self.next_arrival(call, Some(left)).await else { return };
            self.calls.remove(&ticket);
        }
    }

    /// Waits for a reply, for at most `ms` if that is given. Returns the reply's metadata as JSON for the prelude, and
    /// its body.
    pub async fn wait(&mut self, call: &Call, ms: Option<f64>) -> Result<Option<(String, Vec<u8>)>> {
        let timeout = ms.map(|ms| Duration::try_from_secs_f64(ms / 1e3).unwrap_or_default());
        let Some((ticket, reply)) = self.next_in_order(call, timeout).await? else { return Ok(None) };
        if let (Ok(reply), None) = (&reply, &call.simulated) {
            call.link.held.remove(reply.response.body.0.len());
        }
        let is_call = self.calls.remove(&ticket).is_some();
        Ok(Some(match reply {
            Ok(reply) if is_call => (format!(r#"{{"ticket":{ticket}}}"#), reply.response.body.0),
            Ok(reply) => {
                let (status, headers) = (reply.response.status, pairs(&reply.response.headers));
                let (url, has_more) = (reply.redirected_to, reply.has_more);
                let head =
                    json!({ "ticket": ticket, "status": status, "headers": headers, "url": url, "hasMore": has_more });
                (head.to_string(), reply.response.body.0)
            }
            Err(error) => (json!({ "ticket": ticket, "error": error }).to_string(), vec![]),
        }))
    }
}

pub fn response(status: u16, pairs: Pairs, body: Vec<u8>) -> HttpResponse {
    HttpResponse::default().status(status).headers(headers(pairs)).body(Bytes(body))
}

fn headers(pairs: Pairs) -> Vec<Header> {
    pairs.into_iter().map(|(name, value)| Header::new(name, value)).collect()
}

pub fn pairs(headers: &[Header]) -> Vec<[&str; 2]> {
    headers.iter().map(|header| [&*header.name, &*header.value]).collect()
}
