//! Resolves host names to addresses with the system's resolver.

use futures::future::BoxFuture;
use sdk::fetch::Host;
use std::io;
use std::net::{SocketAddr, ToSocketAddrs};
use std::sync::Arc;
use tokio::sync::{Semaphore, oneshot};

/// A resolver of host names. Tests supply their own.
pub trait Names: Send + Sync {
    fn look_up(&self, host: &Host, port: u16) -> BoxFuture<'static, io::Result<Vec<SocketAddr>>>;
}

/// The maximum number of concurrent lookups. A lookup holds a thread until its nameserver answers, even if its caller
/// has stopped waiting.
const LOOKUPS: usize = 32;

pub struct SystemNames {
    permits: Arc<Semaphore>,
}

impl Default for SystemNames {
    fn default() -> SystemNames {
        SystemNames { permits: Arc::new(Semaphore::new(LOOKUPS)) }
    }
}

impl Names for SystemNames {
    fn look_up(&self, host: &Host, port: u16) -> BoxFuture<'static, io::Result<Vec<SocketAddr>>> {
        let name = match host {
            Host::Address(address) => {
                let found = vec![SocketAddr::new(*address, port)];
                return Box::pin(async { Ok(found) });
            }
            Host::Name(name) => name.clone(),
        };
        let permits = self.permits.clone();
        Box::pin(async move {
            let permit = permits.acquire_owned().await.map_err(io::Error::other)?;
            let (tell, told) = oneshot::channel();
            // Use a separate thread, because the node waits for the runtime's threads when it stops.
            std::thread::Builder::new().name("lookup".into()).spawn(move || {
                let found = (name.as_str(), port).to_socket_addrs().map(Iterator::collect);
                drop(permit);
                // The caller may have stopped waiting.
                let _ = tell.send(found);
            })?;
            told.await.map_err(io::Error::other)?
        })
    }
}
