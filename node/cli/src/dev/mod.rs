//! `commons dev` runs nodes as child processes, restarts them when they exit, and stops them when it ends.
//!
//! Each child's stdin is a pipe that nothing is written to, and the child stops when the pipe closes. So on every Unix
//! the children end with their parent, even if the parent is killed.

mod backoff;
mod child;
mod probe;
mod report;

use cluster::trust::file;
use node_egress::Reach;
use node_server::shutdown::Stop;
use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;

/// The nodes to run.
#[derive(Clone, Debug)]
pub struct Plan {
    pub nodes: u16,
    pub data: PathBuf,
    /// The first node's addresses; the others are on the next ports.
    pub http: SocketAddr,
    pub listen: SocketAddr,
    /// Which servers the services may send requests to.
    pub outbound: Reach,
}

/// One node of the plan.
#[derive(Clone, Debug)]
pub struct Node {
    pub name: String,
    /// The node to join. It is `None` for the first node, which creates the cluster.
    pub join: Option<SocketAddr>,
    /// The shared secret file, if there are several nodes.
    pub secret: Option<PathBuf>,
    pub data: PathBuf,
    pub http: SocketAddr,
    pub listen: SocketAddr,
    pub outbound: Reach,
}

impl Plan {
    fn nodes(&self) -> io::Result<Vec<Node>> {
        let next = |first: SocketAddr, nth: u16| {
            let port =
                first.port().checked_add(nth).ok_or_else(|| io::Error::other(format!("no port after {first}")))?;
            Ok::<_, io::Error>(SocketAddr::new(first.ip(), port))
        };
        let node = |nth: u16| {
            let name = format!("node-{}", nth + 1);
            let join = (nth > 0).then_some(self.listen);
            let secret = (self.nodes > 1).then(|| self.secret());
            let (http, listen) = (next(self.http, nth)?, next(self.listen, nth)?);
            Ok(Node { data: self.data.join(&name), name, join, secret, http, listen, outbound: self.outbound })
        };
        (0..self.nodes).map(node).collect()
    }

    fn secret(&self) -> PathBuf {
        self.data.join("secret")
    }

    /// Creates the shared secret file. If the first node has run alone before, its secret is used.
    fn share_secret(&self) -> io::Result<()> {
        let own = self.data.join("node-1").join(file::FILE);
        if !self.secret().exists() && own.exists() {
            let secrets = file::load(&own).map_err(io::Error::other)?;
            return file::save(&self.secret(), &secrets).map_err(io::Error::other);
        }
        file::load_or_create(&self.secret()).map(drop).map_err(io::Error::other)
    }
}

/// Runs the nodes until `stop` is signalled, then waits for their processes to shut down.
pub async fn run(plan: Plan, stop: Stop) -> io::Result<()> {
    run_with(plan, false, stop).await
}

/// Works like [`run`]. With `require_token`, the nodes refuse calls that have no valid token.
pub(crate) async fn run_with(plan: Plan, require_token: bool, stop: Stop) -> io::Result<()> {
    let program = std::env::current_exe()?;
    std::fs::create_dir_all(&plan.data)?;
    if plan.nodes > 1 {
        plan.share_secret()?;
    }
    let nodes = plan.nodes()?;
    report::beginning(&plan);
    let watched = nodes.iter().map(|node| child::keep(&program, node, require_token, stop.clone()));
    let ended = futures::future::join_all(watched).await;
    report::end();
    ended.into_iter().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nodes_get_successive_ports_and_separate_data_directories() {
        let plan = Plan {
            nodes: 3,
            data: "d".into(),
            http: "127.0.0.1:8080".parse().unwrap(),
            listen: "[::1]:7070".parse().unwrap(),
            outbound: Reach::Private,
        };
        let shown: Vec<String> =
            plan.nodes().unwrap().iter().map(|n| format!("{} {} {}", n.data.display(), n.http, n.listen)).collect();
        assert_eq!(
            shown,
            [
                "d/node-1 127.0.0.1:8080 [::1]:7070",
                "d/node-2 127.0.0.1:8081 [::1]:7071",
                "d/node-3 127.0.0.1:8082 [::1]:7072"
            ]
        );
        let last = Plan { http: "127.0.0.1:65535".parse().unwrap(), nodes: 2, ..plan };
        assert!(last.nodes().is_err());
    }
}
