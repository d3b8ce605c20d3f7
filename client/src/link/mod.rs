//! A link is one connection to a node. It multiplexes many calls, which are written in batches and answered in any
//! order.

mod driver;
mod socket;
mod url;

pub use url::is_url;

use crate::Error;
use crate::tls::{self, Tls};
use bytes::BytesMut;
use driver::Driver;
use socket::Socket;
use std::any::TypeId;
use std::collections::BTreeSet;
use std::io;
use std::net::IpAddr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, timeout_at};
use wire::codec;
use wire::frame::{Frame, Kind};
use wire::ids::ClusterId;
use wire::rpc::{Credit, Hello, Reply, Welcome};
use wire::{Outcome, frame};

/// How many calls may wait to be written. Further callers block, up to their deadlines.
const QUEUE: usize = 1_024;
/// The time limit for connecting to one address, which leaves time to try the others.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);

/// The result of a call on one connection.
#[derive(Debug)]
pub enum CallResult {
    Reply(Reply),
    /// The error, and the trace id under which the node has logged the call.
    Failed(wire::Error, Option<[u8; 16]>),
    /// The connection broke. If `sent` is false, the node never received the call.
    Lost {
        sent: bool,
    },
}

/// An event on a stream.
#[derive(Debug)]
pub enum Event {
    /// The stream has started, and will deliver every item from now on.
    Live,
    Item(Reply),
    End,
    Failed(wire::Error),
    Lost,
}

enum Outgoing {
    Call { frame: Frame, answer: oneshot::Sender<CallResult> },
    Open { frame: Frame, items: mpsc::Sender<Event>, credit: u32 },
}

enum Control {
    Cancel(u64),
    Credit(u64, u32),
}

/// The handle through which callers use a connection.
pub struct Link {
    outgoing: mpsc::Sender<Outgoing>,
    /// The channel for cancellations and flow-control credits. It is separate so that they never wait for queued calls.
    /// It is unbounded because each call sends only a few small messages.
    control: mpsc::UnboundedSender<Control>,
    next: AtomicU64,
    /// The request types for which this node has a different schema. They are sent as JSON.
    json: Mutex<BTreeSet<TypeId>>,
}

impl Link {
    pub fn is_alive(&self) -> bool {
        !self.outgoing.is_closed()
    }

    /// Sends a call and waits for its result. Dropping the future cancels the call.
    pub async fn call(&self, mut frame: Frame) -> CallResult {
        frame.stream = self.next.fetch_add(1, Ordering::Relaxed);
        let mut cancel = Cancel { link: self, stream: frame.stream, armed: true };
        let (answer, answered) = oneshot::channel();
        if self.outgoing.send(Outgoing::Call { frame, answer }).await.is_err() {
            cancel.armed = false;
            return CallResult::Lost { sent: false };
        }
        // If the sender was dropped, the call was still in the queue.
        let result = answered.await.unwrap_or(CallResult::Lost { sent: false });
        cancel.armed = false;
        result
    }

    /// Opens a stream, and grants the node flow-control credit for `window` items.
    pub async fn open(&self, mut frame: Frame, window: u32) -> Option<(u64, mpsc::Receiver<Event>)> {
        let stream = self.next.fetch_add(1, Ordering::Relaxed);
        frame.stream = stream;
        // The two extra slots are for the events that start and end the stream.
        let (items, events) = mpsc::channel(window as usize + 2);
        self.outgoing.send(Outgoing::Open { frame, items, credit: window }).await.ok()?;
        Some((stream, events))
    }

    pub fn credit(&self, stream: u64, items: u32) {
        let _ = self.control.send(Control::Credit(stream, items));
    }

    pub fn cancel(&self, stream: u64) {
        let _ = self.control.send(Control::Cancel(stream));
    }

    pub fn takes_json(&self, request: TypeId) -> bool {
        self.json.lock().unwrap_or_else(PoisonError::into_inner).contains(&request)
    }

    pub fn send_json_from_now_on(&self, request: TypeId) {
        self.json.lock().unwrap_or_else(PoisonError::into_inner).insert(request);
    }
}

/// A guard that cancels a call on the node when its caller stops waiting.
struct Cancel<'a> {
    link: &'a Link,
    stream: u64,
    armed: bool,
}

impl Drop for Cancel<'_> {
    fn drop(&mut self) {
        if self.armed {
            self.link.cancel(self.stream);
        }
    }
}

/// Connects to a node and performs the protocol handshake.
pub async fn connect(
    node: &str,
    tls: Option<&Tls>,
    hello: &Hello,
    deadline: Instant,
) -> Result<(Link, ClusterId), Error> {
    let deadline = deadline.min(Instant::now() + CONNECT_TIMEOUT);
    let target = is_url(node).then(|| url::Target::parse(node, &hello.token)).transpose()?;
    let connecting = async {
        if let Some(target) = target {
            let greeted = handshake(Box::pin(target.connect(tls)).await?, hello).await;
            return greeted.map_err(|_| io::Error::other("the node is stopping, or is too old to be reached by URL"));
        }
        let stream = dial(node).await?;
        match tls {
            None => handshake(stream, hello).await,
            Some(tls) => handshake(tls.secure(stream).await?, hello).await,
        }
    };
    let failed = |why: String| Error::Unreachable { node: node.into(), why, outcome: Outcome::NotRun };
    match timeout_at(deadline, connecting).await {
        Err(_) => Err(failed("no answer in time".into())),
        Ok(Err(broken)) if tls::is_certificate_error(&broken) => Err(Error::Untrusted { node: node.into() }),
        Ok(Err(broken)) => Err(failed(broken.to_string())),
        Ok(Ok(Err(refused))) => Err(Error::Answered(refused)),
        Ok(Ok(Ok(connected))) => Ok(connected),
    }
}

/// Returns whether a `HOST:PORT` is on this machine.
pub fn is_loopback(address: &str) -> bool {
    let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
    host == "localhost" || host.trim_matches(['[', ']']).parse().is_ok_and(|ip: IpAddr| ip.is_loopback())
}

async fn dial(node: &str) -> io::Result<TcpStream> {
    let stream = TcpStream::connect(node).await?;
    stream.set_nodelay(true)?;
    let probe = socket2::TcpKeepalive::new().with_time(Duration::from_secs(10)).with_interval(Duration::from_secs(5));
    socket2::SockRef::from(&stream).set_tcp_keepalive(&probe.with_retries(3))?;
    Ok(stream)
}

async fn handshake(mut stream: impl Socket, hello: &Hello) -> io::Result<Result<(Link, ClusterId), wire::Error>> {
    let mut out = BytesMut::new();
    Frame::new(Kind::Hello, 0, codec::encode(hello).map_err(io::Error::other)?).encode(&mut out);
    stream.write_all(&out).await?;
    stream.flush().await?;
    let mut input = BytesMut::with_capacity(4 << 10);
    let frame = loop {
        if let Some(frame) = Frame::decode(&mut input).map_err(protocol_error)? {
            break frame;
        }
        if stream.read_buf(&mut input).await? == 0 {
            return Err(io::Error::new(
                io::ErrorKind::UnexpectedEof,
                "it closed the connection; is this a node's RPC port?",
            ));
        }
    };
    match frame.kind {
        Kind::Welcome => {
            let welcome: Welcome = codec::decode(&frame.payload).map_err(io::Error::other)?;
            let (outgoing, queue) = mpsc::channel(QUEUE);
            let (control, controls) = mpsc::unbounded_channel();
            tokio::spawn(Driver::new(input).run(stream, queue, controls));
            let link = Link { outgoing, control, next: AtomicU64::new(1), json: Mutex::default() };
            Ok(Ok((link, welcome.cluster)))
        }
        Kind::Error => Ok(Err(codec::decode(&frame.payload).map_err(io::Error::other)?)),
        kind => Err(io::Error::other(format!("it answered the hello with {kind:?}"))),
    }
}

fn protocol_error(why: frame::FrameError) -> io::Error {
    io::Error::other(format!("it does not speak our protocol ({why}); is this a node's RPC port?"))
}

/// Builds a frame that grants credit for `items` more items.
fn credit_frame(stream: u64, items: u32) -> Frame {
    let payload = codec::encode(&Credit { items }).expect("encoding a number cannot fail");
    Frame::new(Kind::Credit, stream, payload)
}
