//! A single node in the test's process, whose state engine counts what is read and written.

use bytes::Bytes;
use cluster::meta::Services;
use cluster::trust::{Keyring, Secret};
use node_server::accounts::{self, Access};
use node_server::assembly::{Assembled, NodeParts, Opened};
use node_server::ingress::http::public_routes::Routes;
use node_server::ingress::{Catalogue, Identity, IngressState, http, rpc};
use node_server::shutdown::Stop;
use node_server::telemetry::{self, Observer};
use std::net::SocketAddr;
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use storage::disk::RealDisk;
use storage::state::rocks::{self, Presence, Rocks};
use storage::state::{Batch, Engine, Error, Order, Stats, View};
use tokio::net::TcpListener;
use wire::ids::{ClusterId, Incarnation, NodeId};

pub const OPERATOR_TOKEN: &str = "cmn_0123456789abcdef";

/// The lookups and scans, whether or not they found a row.
pub static READS: AtomicUsize = AtomicUsize::new(0);
/// The snapshots that were opened. Each query opens one, and so does each batch of commands.
pub static QUERIES: AtomicUsize = AtomicUsize::new(0);
/// The rows that were put or deleted.
pub static WRITES: AtomicUsize = AtomicUsize::new(0);
/// The batches that were applied. While only one call runs, each commit is a batch.
pub static COMMITS: AtomicUsize = AtomicUsize::new(0);

struct Counting<T>(T);

impl Engine for Counting<Rocks> {
    fn write(&self, batch: Batch) -> Result<(), Error> {
        COMMITS.fetch_add(1, Relaxed);
        WRITES.fetch_add(batch.ops.len(), Relaxed);
        self.0.write(batch)
    }

    fn view(&self, read: &mut dyn FnMut(&dyn View)) {
        QUERIES.fetch_add(1, Relaxed);
        self.0.view(&mut |view| read(&Counting(view)));
    }

    fn flush(&self) -> Result<(), Error> {
        self.0.flush()
    }

    fn stats(&self) -> Stats {
        self.0.stats()
    }

    fn bytes_in(&self, range: Range<&[u8]>) -> u64 {
        self.0.bytes_in(range)
    }
}

impl View for Counting<&dyn View> {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, Error> {
        READS.fetch_add(1, Relaxed);
        self.0.get(key)
    }

    fn visit(&self, range: Range<&[u8]>, order: Order, row: storage::state::OnRow) -> Result<(), Error> {
        READS.fetch_add(1, Relaxed);
        self.0.visit(range, order, row)
    }
}

/// Starts a node that traces no calls, and returns it with the addresses of its HTTP and RPC listeners.
pub async fn start(folder: &Path, stop: Stop) -> (Assembled, SocketAddr, SocketAddr) {
    let listen = async || TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (http_listener, rpc_listener) = (listen().await, listen().await);
    let (http_address, rpc_address) = (http_listener.local_addr().unwrap(), rpc_listener.local_addr().unwrap());
    let identity = Identity { cluster: ClusterId([7; 16]), node: NodeId(1) };
    let engine = Rocks::open(&folder.join("state"), Presence::MayCreate, &rocks::Settings::default()).unwrap();
    let parts = NodeParts {
        engine: Arc::new(Counting(engine)),
        disk: Arc::new(RealDisk::open(folder.join("log")).unwrap()),
        folder: folder.into(),
        cluster: identity.cluster,
        node: identity.node,
        incarnation: Incarnation(1),
        is_new: true,
        provenance: storage::data_dir::location::Provenance::Original,
        kept: None,
        token: OPERATOR_TOKEN.into(),
        groups: 2,
        replication: 3,
        public_url: format!("http://localhost:{}", http_address.port()),
        http: http_address.to_string(),
        listen: rpc_address.to_string(),
        zone: String::new(),
        weight: 1,
        services: Services::All,
        outbound: node_egress::Reach::Off,
        ballast: Some(0),
        move_rate: 5 << 20,
        keyring: Keyring::new(Secret::random()).unwrap(),
    };
    let services = services::all();
    let routed = [&services[..], &[accounts::service()]].concat();
    let on_fatal = Arc::new(|fatal| panic!("{fatal}"));
    let node = Opened::new(parts).unwrap().start(routed, Arc::default(), on_fatal).await.unwrap();
    let observer = Observer::start(&node, &telemetry::Settings { traces_per_second: 0, ..Default::default() });
    let dispatch = Arc::new(node.router.clone());
    let ingress = Arc::new(IngressState {
        identity,
        catalogue: Catalogue::new(&services),
        access: Access::with_token(OPERATOR_TOKEN, accounts::LOCAL).with_accounts(dispatch.clone()),
        gate: observer.gate.clone(),
        dispatch,
        status: node.status.clone(),
        calls: observer.calls.clone(),
        mcp: vec![],
    });
    let routes = Routes::new(&services, node.router.site().clone(), node.resources.get_or_default());
    tokio::spawn(http::serve(http_listener, ingress.clone(), routes, None, stop.clone()));
    tokio::spawn(rpc::serve(rpc_listener, ingress, stop));
    (node, http_address, rpc_address)
}
