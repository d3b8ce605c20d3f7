//! A handler must be an async function, because it may wait for other endpoints.
use sdk::prelude::*;

endpoints! { demo:
    Handler Ask(AskRequest) -> AskResponse;
}

/// The request of `Ask`.
#[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct AskRequest {}

/// The reply of `Ask`.
#[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct AskResponse {}

fn ask(_: Cx, _: AskRequest) -> Result<AskResponse> {
    Ok(AskResponse {})
}

fn main() {
    Service::new("demo", "").handler(ask);
}
