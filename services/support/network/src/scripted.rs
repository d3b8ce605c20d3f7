//! Mock sockets for tests. A function plays the part of the servers.

use crate::{Connection, Network, Sockets, Target};
use futures::FutureExt;
use futures::future::{BoxFuture, pending};
use sdk::{Error, Result, Sandbox};
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

/// An operation that the service under test performs on a mock server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action<'a> {
    Resolve,
    Connect,
    Write(&'a [u8]),
    Datagram(&'a [u8]),
    Echo,
}

/// How the target reacts.
#[derive(Clone, Debug)]
pub enum Reaction {
    /// It succeeds and sends these bytes.
    Sends(Vec<u8>),
    /// It sends these bytes and closes the connection.
    Closes(Vec<u8>),
    /// The target answers ICMP echo requests with these round-trip times.
    Echoes(Vec<Duration>),
    /// It never answers.
    Silence,
    Fails(Error),
}

type Script = dyn Fn(&Target, Action<'_>) -> Reaction + Send + Sync;

/// Mock sockets that call a function (the script) to decide how the server reacts to each operation.
#[derive(Clone)]
pub struct Scripted(Arc<Script>);

impl Scripted {
    /// Gives the sandbox sockets that follow `script`.
    pub fn provide(sandbox: &Sandbox, script: impl Fn(&Target, Action<'_>) -> Reaction + Send + Sync + 'static) {
        sandbox.provide(Arc::new(Network(Arc::new(Scripted(Arc::new(script))))));
    }

    async fn react(&self, target: &Target, action: Action<'_>) -> Result<Vec<u8>> {
        match (self.0)(target, action) {
            Reaction::Sends(bytes) | Reaction::Closes(bytes) => Ok(bytes),
            Reaction::Fails(error) => Err(error),
            Reaction::Echoes(_) | Reaction::Silence => pending().await,
        }
    }
}

impl Sockets for Scripted {
    fn resolve<'a>(&'a self, target: &'a Target) -> BoxFuture<'a, Result<()>> {
        self.react(target, Action::Resolve).map(|result| result.map(drop)).boxed()
    }

    fn connect<'a>(&'a self, target: &'a Target) -> BoxFuture<'a, Result<Box<dyn Connection>>> {
        Box::pin(async move {
            let unread = self.react(target, Action::Connect).await?.into();
            let connection =
                ScriptedConnection { script: self.0.clone(), target: target.clone(), unread, is_open: true };
            Ok(Box::new(connection) as Box<dyn Connection>)
        })
    }

    fn exchange<'a>(&'a self, target: &'a Target, datagram: &'a [u8]) -> BoxFuture<'a, Result<Vec<u8>>> {
        self.react(target, Action::Datagram(datagram)).boxed()
    }

    fn echo<'a>(&'a self, target: &'a Target, _: u8, _: [u8; 16]) -> BoxFuture<'a, Result<Vec<Duration>>> {
        Box::pin(async move {
            match (self.0)(target, Action::Echo) {
                Reaction::Echoes(round_trips) => Ok(round_trips),
                Reaction::Fails(error) => Err(error),
                _ => Ok(vec![]),
            }
        })
    }
}

struct ScriptedConnection {
    script: Arc<Script>,
    target: Target,
    unread: VecDeque<u8>,
    is_open: bool,
}

impl Connection for ScriptedConnection {
    fn write<'a>(&'a mut self, bytes: &'a [u8]) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let reaction = (self.script)(&self.target, Action::Write(bytes));
            self.is_open &= !matches!(reaction, Reaction::Closes(_));
            match reaction {
                Reaction::Sends(bytes) | Reaction::Closes(bytes) => self.unread.extend(bytes),
                Reaction::Fails(error) => return Err(error),
                Reaction::Echoes(_) | Reaction::Silence => {}
            }
            Ok(())
        })
    }

    /// Delivers one byte at a time, so that tests cover every way in which a message can be split.
    fn read<'a>(&'a mut self, buffer: &'a mut Vec<u8>) -> BoxFuture<'a, Result<bool>> {
        Box::pin(async move {
            let next = self.unread.pop_front();
            if next.is_none() && self.is_open {
                pending::<()>().await;
            }
            buffer.extend(next);
            Ok(next.is_some())
        })
    }
}
