//! Converts the usual JSON of `package.Serve` and `package.Reply` directly, because every call of a worker needs both.

use crate::accounts::scope;
use serde_json::Value;
use service_package::{ReplyRequest, ServeRequest, ServeResponse};
use wire::endpoint::{decode, encode};
use wire::{Endpoint, JsonObject, Request, exact};

/// Gives those two endpoints their [`TextCodec`](wire::endpoint::TextCodec), and returns any other as it is.
pub(super) fn with_codec(mut endpoint: Endpoint) -> Endpoint {
    match endpoint.name {
        _ if !scope::is_of_packages(&endpoint) => {}
        ServeRequest::ENDPOINT => endpoint.text.reply = print_item,
        ReplyRequest::ENDPOINT => endpoint.text.request = read_reply,
        _ => {}
    }
    endpoint
}

fn print_item(item: &[u8]) -> Option<String> {
    serde_json::to_string(&decode::<ServeResponse>(item).ok()?).ok().map(exact::print)
}

/// Reads a reply that has only a ticket and a response.
fn read_reply(text: &str) -> Option<Vec<u8>> {
    let mut fields = exact::parse_object(text).ok().filter(|fields| fields.len() == 2)?;
    let response = fields.get_mut("response").filter(|response| exact::digits(response).is_none())?.take();
    let (Value::String(ticket), Value::Object(response)) = (fields.get_mut("ticket")?.take(), response) else {
        return None;
    };
    encode(&ReplyRequest::default().ticket(ticket).response(JsonObject(response))).ok()
}
