//! Tests the Rust examples in the docs. Each must compile against the real client and send the documented request.

use client::{Client, Error};
use serde_json::Value;
use services::*;
use std::sync::Mutex;
use wire::Request;

/// A mock with the client's methods, which records the requests instead of sending them.
struct Recorder(Mutex<Vec<(&'static str, &'static str, Value)>>);

impl Recorder {
    async fn call<R: Request>(&self, request: R) -> Result<R::Response, ()> {
        self.keep(&request)
    }

    async fn stream<R: Request>(&self, request: R) -> Result<Nothing<R::Response>, ()> {
        self.keep(&request)
    }

    /// Records the request and returns an error, which ends the example because there is no node to reply.
    fn keep<R: Request, T>(&self, request: &R) -> Result<T, ()> {
        let body = wire::endpoint::encode(request).expect("a request can be encoded");
        let sent = wire::Endpoint::of::<R>().request_without_defaults(&body).expect("a request can be decoded");
        self.0.lock().expect("not poisoned").push((R::SERVICE, R::ENDPOINT, sent));
        Err(())
    }
}

/// A placeholder for the stream type. The mock never opens a stream.
struct Nothing<T>(Option<Result<T, ()>>);

impl<T> Nothing<T> {
    async fn next(&mut self) -> Option<Result<T, ()>> {
        self.0.take()
    }
}

macro_rules! example {
    ($name:ident, $service:literal, $endpoint:literal, $request:literal, |$client:ident| $code:block) => {
        mod $name {
            use super::*;

            /// Checks that the code printed in the docs compiles against the real client.
            #[allow(dead_code, unused_variables, reason = "compiled, not called: no node is here")]
            async fn with_the_client($client: Client) -> Result<(), Error> {
                $code
                Ok(())
            }

            #[allow(unused_variables)]
            async fn recorded($client: &Recorder) -> Result<(), ()> {
                $code
                Ok(())
            }

            #[tokio::test]
            async fn each_example_sends_the_documented_request() {
                let recorder = Recorder(Mutex::default());
                assert_eq!(recorded(&recorder).await, Err(()));
                let request = serde_json::from_str($request).expect("the example is JSON");
                assert_eq!(*recorder.0.lock().expect("not poisoned"), [($service, $endpoint, request)]);
            }
        }
    };
}

#[rustfmt::skip]
mod calls;
