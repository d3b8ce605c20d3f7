//! Finds the function, class, workflow, database or package endpoint that a call addresses, without decoding its request.

use crate::accounts::installations::runs_main;
use actors::requests::Field;
use wire::Endpoint;

const NAME_BYTES_MAX: u8 = 64;

/// Returns the name, and the field of the call's record that shows it.
pub(super) fn of<'a>(endpoint: &Endpoint, body: &'a [u8]) -> Option<(Field, &'a str)> {
    if runs_main(endpoint) {
        // The request of an endpoint that only reads is wrapped in one more struct.
        return Some((Field::Name, first_text(body.get(1 + usize::from(endpoint.reads)..)?)?));
    }
    let field = match (endpoint.service, endpoint.name) {
        ("function", "Call") | ("actor", "Call" | "Send") | ("workflow", "Start" | "Signal") => Field::Target,
        ("db", "Transact" | "Sql") => Field::Table,
        _ => return None,
    };
    Some((field, first_text(body.strip_prefix(&[wire::codec::VERSION])?)?))
}

/// These requests are growable structs whose first field is the name. It follows the number of fields and its own length.
fn first_text(fields: &[u8]) -> Option<&str> {
    let [_, bytes @ 1..=NAME_BYTES_MAX, rest @ ..] = fields else { return None };
    std::str::from_utf8(rest.get(..usize::from(*bytes))?).ok()
}
