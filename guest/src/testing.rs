//! An engine and a gateway for `Sandbox` tests of services, which do not compile a real engine.

use crate::engine::{Engine, Failure, Host, HostCall, Invocation, Program, Report, SharedEngine};
use crate::gateway::{Gateway, GuestCall, SharedGateway};
use crate::http::HttpResponse;
use futures::future::BoxFuture;
use sdk::{Error, Reason, Result};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

type Answer = dyn Fn(&str, &Invocation) -> (Vec<HostCall>, Report) + Send + Sync;

struct FakeEngine(Box<Answer>);

/// Returns a fake engine. It passes the code and the invocation to `answer`, which returns the host calls to make and
/// the report to end with.
pub fn engine(answer: impl Fn(&str, &Invocation) -> (Vec<HostCall>, Report) + Send + Sync + 'static) -> SharedEngine {
    SharedEngine(Arc::new(FakeEngine(Box::new(answer))))
}

/// Returns the report of a guest that responded with this JSON and logged nothing.
pub fn responded(json: &str) -> Report {
    Report { result: Ok(HttpResponse::json(200, json)), logs: vec![] }
}

impl Engine for FakeEngine {
    fn run<'a>(&'a self, _: &'a Program, invocation: Invocation, host: &'a dyn Host) -> BoxFuture<'a, Report> {
        Box::pin(async move {
            let code = match host.code().await {
                Ok(code) => code,
                Err(error) => return Failure::Unavailable(error.detail).into(),
            };
            let (calls, report) = (self.0)(&String::from_utf8_lossy(&code), &invocation);
            for call in calls {
                // The report is fixed, so the reply has no effect on it.
                let _ = host.call(call).await;
            }
            report
        })
    }
}

/// A gateway that records its calls and answers each with `{"value":"fake"}`. A scope is allowed only if it, or
/// `admin`, is held.
#[derive(Clone, Default)]
pub struct FakeGateway(Arc<Mutex<Vec<GuestCall>>>);

impl FakeGateway {
    pub fn shared(&self) -> SharedGateway {
        SharedGateway(Arc::new(self.clone()))
    }

    pub fn calls(&self) -> MutexGuard<'_, Vec<GuestCall>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Gateway for FakeGateway {
    fn call(&self, call: GuestCall) -> BoxFuture<'static, Result<String, Error>> {
        self.calls().push(call);
        Box::pin(async { Ok(r#"{"value":"fake"}"#.into()) })
    }

    fn check_scopes(&self, held: &[String], wanted: &[String]) -> Result<()> {
        let lacking = wanted.iter().find(|scope| !held.iter().any(|held| held == *scope || held == "admin"));
        lacking.map_or(Ok(()), |scope| Err(Reason::forbidden("forbidden").refuse(format!("lacks {scope}"))))
    }
}
