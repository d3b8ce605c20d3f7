//! The only code of this crate that reads an error's text.
//!
//! The binary form of an error is stored in rows, and cannot get more fields. It therefore has further data as JSON
//! after the message, which is called the attachment. The words of the message play no part.

use serde::Serialize;
use serde::de::DeserializeOwned;

/// The ASCII record separator. JSON escapes it, so the last one in a text starts the attachment.
const SEPARATOR: char = '\u{1e}';

/// Appends an attachment to a message. An empty one is left out, unless the message could be mistaken for having one.
pub(crate) fn append<T: Serialize + Default + PartialEq>(message: &mut String, attachment: &T) {
    if *attachment != T::default() || message.contains(SEPARATOR) {
        message.push(SEPARATOR);
        message.push_str(&serde_json::to_string(attachment).expect("numbers and strings are valid JSON"));
    }
}

/// Removes the attachment of a message and returns it, if there is one.
pub(crate) fn take<T: DeserializeOwned>(message: &mut String) -> Option<T> {
    let (words, json) = message.rsplit_once(SEPARATOR)?;
    let attachment = serde_json::from_str(json).ok()?;
    message.truncate(words.len());
    Some(attachment)
}
