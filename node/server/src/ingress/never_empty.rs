//! The fields that make a call act on everything, or on a default, if they are empty. Endpoint tables declare them.

use sdk::screen::Sender;
use serde_json::Value;
use wire::Error;
use wire::endpoint::property::Property::{NeverEmpty, NeverOmitted};
use wire::error::reasons::BAD_FIELD;
use wire::extension::Versions;

/// Returns those of the fields that a request leaves empty, or refuses the request if its sender is strict.
pub(super) fn check(versions: &Versions, request: &Value, sender: &Sender) -> Result<Vec<String>, Error> {
    let (endpoint, mut empty) = (versions.released(), vec![]);
    for property in endpoint.properties() {
        let (NeverEmpty(field) | NeverOmitted(field)) = property else { continue };
        let mut given = request.as_object().into_iter().flatten();
        let is_omitted = property == NeverOmitted(field) && !given.any(|(name, _)| name.eq_ignore_ascii_case(field));
        if !is_omitted && versions.empty_fields(request, &[(field, BAD_FIELD)]).is_empty() {
            continue;
        }
        if sender.is_strict() {
            let detail = format!("{field}: has no value, so the call would act on everything or on a default");
            return Err(BAD_FIELD.refuse(detail).at(&endpoint.id()));
        }
        empty.push(field.to_string());
    }
    Ok(empty)
}
