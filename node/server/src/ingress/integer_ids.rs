//! Ids are text, but data that has an edition can also be addressed by an integer, as in `{"id": 412}`.

use serde_json::{Value, json};
use wire::error::reasons::BAD_FIELD;
use wire::extension::Versions;

/// JavaScript may have rounded a larger integer to the id of another record.
const EXACT_MAX: u64 = (1 << 53) - 1;

/// Returns whether [`to_text`] would change a request.
pub(super) fn are_in(versions: &Versions, request: &Value) -> bool {
    (integer_id(request).is_some() && declares_id(versions, None))
        || request.as_object().into_iter().flatten().any(|(name, value)| are_in_list(versions, name, value))
}

/// Converts the `id` of a request and those of the items of its lists. The caller's own data stays as it is.
pub(super) fn to_text(versions: &Versions, request: &mut Value) {
    let convert = |object: &mut Value| {
        if let Some(id) = integer_id(object) {
            object["id"] = id.to_string().into();
        }
    };
    convert(request);
    for (name, value) in request.as_object_mut().into_iter().flatten() {
        if are_in_list(versions, name, value) {
            value.as_array_mut().into_iter().flatten().for_each(convert);
        }
    }
}

fn are_in_list(versions: &Versions, name: &str, list: &Value) -> bool {
    list.as_array().into_iter().flatten().any(|item| integer_id(item).is_some()) && declares_id(versions, Some(name))
}

fn integer_id(object: &Value) -> Option<i64> {
    object["id"].as_i64().filter(|id| id.unsigned_abs() <= EXACT_MAX)
}

/// Returns whether `id` is a field of the request, or of the items of one of its lists.
fn declares_id(versions: &Versions, list: Option<&str>) -> bool {
    // Only a declared field is reported as empty.
    let probe = list.map_or_else(|| json!({"id": null}), |name| json!({name: [{"id": null}]}));
    !versions.empty_fields(&probe, &[("id", BAD_FIELD)]).is_empty()
}
