//! The types of `actors::leaving`, until that has landed.

#[derive(Clone, Default, serde::Serialize, serde::Deserialize, schemars::JsonSchema)]
pub struct EraseRequest {
    pub account: String,
}
#[derive(Clone, Default, serde::Serialize, serde::Deserialize, schemars::JsonSchema)]
pub struct StoredRequest {
    pub account: String,
}
#[derive(Clone, Default, serde::Serialize, serde::Deserialize, schemars::JsonSchema)]
pub struct EraseResponse {
    pub rows: u64,
}
#[derive(Clone, Default, serde::Serialize, serde::Deserialize, schemars::JsonSchema)]
pub struct StoredResponse {
    pub bytes: u64,
    pub services: Vec<StoredBy>,
}
#[derive(Clone, Default, serde::Serialize, serde::Deserialize, schemars::JsonSchema)]
pub struct StoredBy {
    pub service: String,
    pub rows: u64,
    pub bytes: u64,
}
impl wire::Request for EraseRequest {
    type Response = EraseResponse;
    type Kind = wire::endpoint::kind::Handler;
    const SERVICE: &'static str = "_";
    const ENDPOINT: &'static str = "Erase";
}
impl wire::Request for StoredRequest {
    type Response = StoredResponse;
    type Kind = wire::endpoint::kind::Handler;
    const SERVICE: &'static str = "_";
    const ENDPOINT: &'static str = "Stored";
}
