//! A real single-node cluster on loopback, inside the test process.

use cluster::meta::Services;
use cluster::trust::{Keyring, file};
use node_server::ingress::IngressState;
use node_server::shutdown;
use node_server::start::{Config, Mode, run};
use std::path::Path;
use std::time::Duration;
use tokio::runtime::Builder;
use tokio::sync::oneshot;
use tokio::time::timeout;

pub const TIMEOUT: Duration = Duration::from_secs(60);

pub fn keyring(data: &Path) -> Keyring {
    file::load(&data.join(file::FILE)).unwrap().keyring().unwrap()
}

/// Starts a node on the data directory, runs `work` with its address, and stops it. The node has its own async runtime,
/// like a separate process, so dropping the runtime releases everything that holds the engines open.
pub fn live(data: &Path, work: impl AsyncFnOnce(String)) {
    let runtime = Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap();
    runtime.block_on(run_node(data, work));
}

async fn run_node(data: &Path, work: impl AsyncFnOnce(String)) {
    let any = ([127, 0, 0, 1], 0).into();
    let start = Config {
        move_rate: 5 << 20,
        data: data.into(),
        http: any,
        listen: any,
        advertise: None,
        public_url: None,
        tls: None,
        groups: 2,
        replication: 3,
        zone: String::new(),
        weight: 1,
        services: Services::All,
        outbound: node_egress::Reach::Off,
        observe: Default::default(),
        mcp: vec![],
        join: vec![],
        expect: None,
        secret_file: None,
        ballast: Some(0),
        access: Mode::Dev,
    };
    let (stopper, stop) = shutdown::channel();
    let (tell, told) = oneshot::channel();
    let ready = move |ingress: &IngressState| {
        let listen = ingress.status.status()["nodes"][0]["listen"].as_str().unwrap_or_default().to_string();
        let _ = tell.send(listen);
    };
    let node = tokio::spawn(run(start, services::all(), stop, Box::new(ready)));
    let Ok(listen) = timeout(TIMEOUT, told).await.expect("the node should be ready in time") else {
        panic!("the node stopped before it was ready: {:?}", node.await.unwrap());
    };
    work(listen).await;
    stopper.stop();
    node.await.unwrap().unwrap();
}
