//! An endpoint that is declared as a query cannot be registered as a command.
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

fn get(_: &mut Tx, _: GetRequest) -> Result<GetResponse> {
    Ok(GetResponse {})
}

fn main() {
    Service::new("demo", "").command(get);
}
