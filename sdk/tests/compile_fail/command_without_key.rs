//! A command must declare the key that selects its entity.
use sdk::prelude::*;

endpoints! { demo:
    Command Put(PutRequest) -> PutResponse;
}

/// The request of `Put`.
#[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct PutRequest {}

/// The reply of `Put`.
#[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct PutResponse {}

fn main() {}
