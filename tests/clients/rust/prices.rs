// Example code that deserializes and serializes the model.
// extern crate serde;
// #[macro_use]
// extern crate serde_derive;
// extern crate serde_json;
//
// use generated_module::prices;
//
// fn main() {
//     let json = r#"{"answer": 42}"#;
//     let model: prices = serde_json::from_str(&json).unwrap();
// }

use serde::{Serialize, Deserialize};

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct Prices {
    pub pay_request: Option<PayRequest>,

    pub pay_response: Option<PayResponse>,

    pub quote_request: Option<QuoteRequest>,

    pub quote_response: Option<QuoteResponse>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct PayRequest {
    pub order: Option<String>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct PayResponse {
    pub paid: Option<i64>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct QuoteRequest {
    pub count: Option<i64>,

    pub item: String,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct QuoteResponse {
    pub cents: i64,
}
