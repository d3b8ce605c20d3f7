//! Finds the function, class, workflow or database that a call addresses, without decoding its request.

use actors::requests::Field;
use wire::Endpoint;

const NAME_BYTES_MAX: u8 = 64;

/// Returns the name, and the field of the call's record that shows it.
pub(super) fn of<'a>(endpoint: &Endpoint, body: &'a [u8]) -> Option<(Field, &'a str)> {
    let field = match (endpoint.service, endpoint.name) {
        ("function", "Call") | ("actor", "Call" | "Send") | ("workflow", "Start" | "Signal") => Field::Target,
        ("db", "Transact" | "Sql") => Field::Table,
        _ => return None,
    };
    // These released requests are growable structs whose first field is the name. It follows the codec's version, the
    // number of fields and its own length.
    let [wire::codec::VERSION, _, bytes @ 1..=NAME_BYTES_MAX, rest @ ..] = body else { return None };
    Some((field, std::str::from_utf8(rest.get(..usize::from(*bytes))?).ok()?))
}
