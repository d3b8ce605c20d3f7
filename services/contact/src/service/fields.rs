//! A contact seen as labelled values, which is how vCard and CSV both read and write it.
//!
//! Fields are named as in [`FIELDS`](super::commands::FIELDS).

use crate::api::*;

/// The most entries of one list that are read from a file. This exceeds the limit for a contact, so a list that is
/// truncated here still fails validation.
pub const ENTRIES_READ_MAX: usize = 128;

/// Returns the labels and values in the field with this name.
pub fn values<'c>(contact: &'c ContactInfo, field: &str) -> Vec<(&'c str, &'c str)> {
    let single = |text: &'c str| if text.is_empty() { vec![] } else { vec![("", text)] };
    match field {
        "name" => single(&contact.name),
        "birthday" => single(&contact.birthday),
        "note" => single(&contact.note),
        "phones" => contact.phones.iter().map(|it| (&*it.label, &*it.number)).collect(),
        "emails" => contact.emails.iter().map(|it| (&*it.label, &*it.address)).collect(),
        "links" => contact.links.iter().map(|it| (&*it.label, &*it.url)).collect(),
        "addresses" => contact.addresses.iter().map(|it| (&*it.label, &*it.location)).collect(),
        "social_medias" => contact.social_medias.iter().map(|it| (&*it.label, &*it.username)).collect(),
        _ => contact.tags.iter().flat_map(|tag| single(tag)).collect(),
    }
}

/// Adds a value to a list field, or sets a text field.
pub fn add(contact: &mut CreateRequest, field: &str, label: String, value: String) {
    match field {
        "name" => contact.name = value,
        "birthday" => contact.birthday = value,
        "note" => contact.note = value,
        "phones" => contact.phones.push(Phone { label, number: value }),
        "emails" => contact.emails.push(Email { label, address: value }),
        "links" => contact.links.push(Link { label, url: value }),
        "addresses" => contact.addresses.push(Address { label, location: value }),
        "social_medias" => contact.social_medias.push(SocialMedia { label, username: value }),
        _ => contact.tags.push(value),
    }
}

/// Puts a backslash before each backslash and each character of `special`, and writes line breaks as `\n`.
pub fn escape(text: &str, special: &str) -> String {
    let escaped = special.chars().fold(text.replace('\\', "\\\\"), |text, c| text.replace(c, &format!("\\{c}")));
    escaped.replace("\r\n", "\n").replace(['\r', '\n'], "\\n")
}

/// Undoes [`escape`]. A backslash is an escape only before one of `escaped`; any other backslash is ordinary text.
pub fn unescape(text: &str, escaped: &str) -> String {
    let (mut plain, mut chars) = (String::with_capacity(text.len()), text.chars().peekable());
    while let Some(c) = chars.next() {
        plain.push(match chars.next_if(|next| c == '\\' && escaped.contains(*next)) {
            Some('n' | 'N') => '\n',
            Some(next) => next,
            None => c,
        });
    }
    plain
}

/// Joins the parts that are not blank, without the spaces around them.
pub fn join_filled(parts: impl IntoIterator<Item = impl AsRef<str>>, separator: &str) -> String {
    let mut joined = String::new();
    for part in parts {
        let part = part.as_ref().trim();
        if !part.is_empty() && !joined.is_empty() {
            joined.push_str(separator);
        }
        joined.push_str(part);
    }
    joined
}
