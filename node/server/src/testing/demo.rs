//! The `demo` service: endpoints of every shape, without implementations. The tests of `node-cli` include this file too.

use schemars::JsonSchema;
use sdk::Service;
use serde::{Deserialize, Serialize};

wire::endpoints! { demo:
    Command Credit(CreditRequest) -> CreditResponse, key id or "default";
    Query Balance(BalanceRequest) -> CreditResponse, key id or "default";
    Stream Watch(WatchRequest) -> WatchItem;
    internal Command Secret(SecretRequest) -> CreditResponse, key id;
    body(10 << 20) Local Weigh(WeighRequest) -> CreditResponse;
}

/// Add to a balance.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct CreditRequest {
    pub id: String,
    /// how much to add
    pub amount: i64,
    pub small: i32,
    pub visible: bool,
    pub session_id: String,
    pub tags: Vec<String>,
    pub part: Option<Part>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Part {
    pub n: u64,
}

/// Ask for a balance.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct BalanceRequest {
    #[schemars(length(max = 64))]
    pub id: String,
}

/// Stream a count.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct WatchRequest {
    pub messages: i64,
}

/// Send a large request.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct WeighRequest {
    pub file: wire::Bytes,
    pub label: String,
}

/// An internal endpoint, which no listener offers.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct SecretRequest {
    pub id: String,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct CreditResponse {
    pub balance: i64,
    pub note: String,
    pub part: Option<Part>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct WatchItem {
    pub n: i64,
}

pub fn services() -> Vec<Service> {
    let demo = Service::new("demo", "For tests of the listeners");
    vec![
        demo.not_yet::<CreditRequest>("test")
            .not_yet::<BalanceRequest>("test")
            .not_yet::<WatchRequest>("test")
            .not_yet::<SecretRequest>("test")
            .not_yet::<WeighRequest>("test"),
    ]
}
