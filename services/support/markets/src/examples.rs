//! Examples that are answered from a recording, and the sandbox in which tests run them.

use sdk::{Fetched, Request, Sandbox, Service, Time};
use serde_json::Value;
pub use serde_json::json;

/// The time of the examples, which is noon on Tuesday, 2026-03-17.
pub const NOW: Time = Time(1_773_748_800_000_000_000);

/// Adds examples that are written as JSON. Fields that are left out have their default value.
pub trait JsonExamples {
    /// Adds an example. If the response has a `source` field, its `updated` field is set to [`NOW`].
    fn json_example<R: Request>(self, title: &'static str, request: Value, response: Value) -> Service;
}

impl JsonExamples for Service {
    fn json_example<R: Request>(self, title: &'static str, request: Value, mut response: Value) -> Service {
        if response.get("source").is_some() {
            response["updated"] = NOW.to_string().into();
        }
        let request: R = serde_json::from_value(request).expect("the example matches its API type");
        self.example(title, request, serde_json::from_value(response).expect("the example matches its API type"))
    }
}

/// Returns a sandbox whose clock shows [`NOW`].
pub fn sandbox(service: Service) -> Sandbox {
    let sandbox = Sandbox::new(service);
    sandbox.advance(Time(0).until(NOW));
    sandbox
}

/// Returns a provider's response, for [`Sandbox::answer_fetches`].
pub fn response(status: u16, body: impl ToString) -> sdk::Result<Fetched> {
    Ok(Fetched { status, headers: vec![], body: body.to_string().into_bytes(), url: String::new() })
}
