//! A `Gather` endpoint must declare its pagination, so that no reply is unbounded.
use sdk::prelude::*;

endpoints! { demo:
    Gather List(ListRequest) -> ListResponse;
}

/// The request of `List`.
#[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct ListRequest {}

/// The reply of `List`.
#[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct ListResponse {}

fn main() {}
