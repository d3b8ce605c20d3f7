//! This module decides which endpoints are *destructive*, meaning that they can delete data. The console leaves their
//! forms empty and asks for confirmation before it sends them.

use sdk::describe::{DescribedEndpoint, Field};
use wire::{Endpoint, has_destructive_verb};

/// Returns whether the endpoint is destructive. That is the case if it has the `destructive` flag, if it accepts an
/// operation such as `delete` (as `db.Batch` does), or if it has a name such as `Pop` or `KVDelete`.
pub fn is_destructive(endpoint: &Endpoint, described: &DescribedEndpoint) -> bool {
    !endpoint.reads && (endpoint.destructive || suggests_deletion(described))
}

/// Returns whether an endpoint's name or one of its operations means deleting. A package declares no more than that.
pub fn suggests_deletion(described: &DescribedEndpoint) -> bool {
    let starts = described.name.match_indices(char::is_uppercase).map(|(at, _)| &described.name[at..]);
    let mut words = starts.map(|rest| &rest[..rest[1..].find(char::is_uppercase).map_or(rest.len(), |end| end + 1)]);
    words.any(is_verb) || offers_deletion(&described.fields)
}

fn offers_deletion(fields: &[Field]) -> bool {
    fields.iter().any(|field| {
        let choices = field.kind.split_once("one of ").map_or("", |(_, choices)| choices);
        choices.split(", ").any(is_verb) || offers_deletion(&field.fields)
    })
}

fn is_verb(word: &str) -> bool {
    has_destructive_verb(&word.to_lowercase()) || word.eq_ignore_ascii_case("pop")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn destructive_endpoints_are_recognised_by_their_flag_or_name_or_a_delete_operation() {
        let mut found = vec![];
        for service in services::all() {
            for described in sdk::describe::describe(std::slice::from_ref(&service)).remove(0).endpoints {
                if is_destructive(service.public_endpoint(&described.name).unwrap(), &described) {
                    found.push(format!("{}.{}", service.name(), described.name));
                }
            }
        }
        for name in ["db.Truncate", "db.DropTable", "db.Batch", "lists.Remove", "lists.Pop", "user.LogoutAll"] {
            assert!(found.contains(&name.into()), "{name} is not in {found:?}");
        }
        for name in ["db.Read", "db.Create", "wallet.Credit", "cache.Set", "image.Resize"] {
            assert!(!found.contains(&name.into()), "{name} is in {found:?}");
        }
    }
}
