//! An example's reply must have the response type of its endpoint.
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

fn main() {
    Service::new("demo", "").example("Get", GetRequest::default(), "here it is");
}
