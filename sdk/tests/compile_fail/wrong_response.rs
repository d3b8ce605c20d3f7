//! A function must return the response type of its endpoint.
use sdk::prelude::*;

endpoints! { demo:
    Query Get(GetRequest) -> GetResponse, key id;
}

/// The request of `Get`.
#[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct GetRequest {
    pub id: String,
}

/// The reply of `Get`.
#[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct GetResponse {}

/// A type that is not the reply of `Get`.
#[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct Other {}

fn get(_: &View, _: GetRequest) -> Result<Other> {
    Ok(Other {})
}

fn main() {
    Service::new("demo", "").query(get);
}
