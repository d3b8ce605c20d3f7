//! What an import has read from a file: the contacts to create, and the report for the caller.
//!
//! A reader fills a [`Draft`] for each card or row and adds it to the [`Book`]. Every value ends up in a field of the
//! contact, in its note as a line `Label: value`, or in a warning that says that it was left out.

use super::birthday::{BirthDate, detect_order};
use super::commands;
use super::fields::{add, join_filled};
use super::search::is_cjk;
use crate::api::*;
use service_support_text::fold;
use std::collections::{BTreeMap, BTreeSet};
use wire::{Endpoint, Error};

/// The most memory that the contacts of one file may take. They can be much larger than the file, because a long
/// heading may be stored with every short cell below it.
const BOOK_BYTES_MAX: usize = 128 << 20;
/// The approximate memory of a list entry, without its text.
const ENTRY_BYTES: usize = 96;
/// Once there are this many different warnings, further ones are counted under the name "other properties".
const WARNINGS_MAX: usize = 500;
const PROPERTY_BYTES_MAX: usize = 100;
/// The limits of `Create` on tags.
const TAGS_MAX: usize = 32;
const TAG_BYTES_MAX: usize = 64;

pub const IN_NOTE: &str = "Kept in the note, because a contact has no field for it.";
pub const NO_ROOM: &str = "Not imported, because the note has no room for it.";
pub const NO_NAME: &str = "The contact has no name, so its company, nickname, email address or phone number is used.";
pub const AMBIGUOUS_DATE: &str = "Kept as text, because the day and the month could be either way round. Set \
    `date_order` to read such dates.";
pub const NOT_A_DATE: &str = "Kept as text, because it is not a date with a day, a month and a four-digit year.";
pub const DAMAGED_TEXT: &str = "Some characters were not valid in the file's character set and appear as U+FFFD.";

/// The parts of a name, in the order in which they are written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NamePart {
    Prefix,
    Given,
    Middle,
    Family,
    Suffix,
}

/// One card or row while it is being read.
#[derive(Default)]
pub struct Draft {
    pub contact: CreateRequest,
    /// Indexed by [`NamePart`].
    pub name_parts: [String; 5],
    /// The company or nickname. It is used as the name of a contact that has no personal name.
    pub other_name: String,
    /// The lines to add to the note, each with the property or column that it came from.
    extras: Vec<(String, String)>,
    warnings: BTreeSet<(String, &'static str)>,
}

impl Draft {
    /// Adds a value to a field, unless it is blank. `source` is the property or column that it came from.
    pub fn add(&mut self, source: &str, field: &str, label: &str, value: &str) {
        let (contact, value) = (&mut self.contact, value.trim_matches(|c: char| c.is_whitespace() || c == '\0'));
        if value.contains('\u{fffd}') {
            self.warnings.insert((source.into(), DAMAGED_TEXT));
        }
        match field {
            _ if value.is_empty() => {}
            "name" if contact.name == value => {}
            "name" if !contact.name.is_empty() => self.keep(source, "Other name", value),
            "birthday" if !contact.birthday.is_empty() => self.keep(source, "Birthday", value),
            "tags" if value.len() > TAG_BYTES_MAX || contact.tags.len() == TAGS_MAX => self.keep(source, "Tag", value),
            "note" => contact.note = join_filled([&contact.note, value], "\n"),
            _ => add(contact, field, label.trim().into(), value.into()),
        }
    }

    /// Adds a value that fits no contact field to the note, as a line. Blank values are skipped.
    pub fn keep(&mut self, source: &str, label: &str, value: &str) {
        if value.contains('\u{fffd}') {
            self.warn(source, DAMAGED_TEXT);
        }
        if !value.trim().is_empty() {
            self.extras.push((source.into(), join_filled([label, value], ": ")));
        }
    }

    pub fn warn(&mut self, source: &str, message: &'static str) {
        self.warnings.insert((source.into(), message));
    }

    fn choose_name(&mut self) {
        let [_, given, _, family, _] = &self.name_parts;
        let mut parts = self.name_parts.clone();
        // Chinese, Japanese and Korean names start with the family name.
        if given.starts_with(is_cjk) && family.starts_with(is_cjk) {
            parts.swap(NamePart::Given as usize, NamePart::Family as usize);
        }
        let full = join_filled(parts, " ");
        if self.contact.name.is_empty() {
            self.add("name", "name", "", &full);
        } else if !has_all_words(&self.contact.name, &full) {
            self.keep("name", "Full name", &full);
        }
        if self.contact.name.is_empty() {
            let email = self.contact.emails.first().map(|email| &email.address);
            let phone = self.contact.phones.first().map(|phone| &phone.number);
            let other = Some(&self.other_name).filter(|name| !name.is_empty());
            self.contact.name = other.or(email).or(phone).cloned().unwrap_or_default();
            self.warn("name", NO_NAME);
        }
    }

    fn finish(&mut self) {
        self.choose_name();
        for (source, line) in std::mem::take(&mut self.extras) {
            let note = &mut self.contact.note;
            let fits = note.len() + 1 + line.len() <= NOTE_BYTES_MAX;
            if fits {
                note.extend([if note.is_empty() { "" } else { "\n" }, &line]);
            }
            self.warnings.insert((source, if fits { IN_NOTE } else { NO_ROOM }));
        }
    }
}

/// Returns whether `text` contains every word of `words`, so that keeping both would add nothing.
pub fn has_all_words(text: &str, words: &str) -> bool {
    // This size limit keeps the comparison cheap. Longer texts count as different.
    if text.len().max(words.len()) > NOTE_BYTES_MAX / 8 {
        return false;
    }
    let text = fold(text);
    let is_separator = |c: char| !c.is_alphanumeric();
    let known: BTreeSet<&str> = text.split(is_separator).collect();
    let is_known = |word: &str| known.contains(word) || (word.starts_with(is_cjk) && text.contains(word));
    fold(words).split(is_separator).filter(|word| !word.is_empty()).all(is_known)
}

/// The contacts of a file, and what there is to report about it.
#[derive(Default)]
pub struct Book {
    /// The contacts to create, each with the line on which it starts.
    pub contacts: Vec<(u32, CreateRequest)>,
    pub skipped: Vec<SkippedContact>,
    /// The first line and the count of each warning, by property and message.
    warnings: BTreeMap<(String, &'static str), (u32, u32)>,
    bytes: usize,
    /// The `Create` endpoint, cached so that its limits are compiled only once.
    create: Option<Endpoint>,
}

impl Book {
    /// Adds the contact, or skips it if it breaks a rule of `Create`. An error means that the file is too large.
    pub fn add(&mut self, line: u32, mut draft: Draft) -> Result<(), String> {
        draft.finish();
        let Draft { contact, warnings, .. } = draft;
        let limits = self.create.get_or_insert_with(Endpoint::of::<CreateRequest>).limits();
        let checked = limits.check(&contact).map_err(Error::from).and_then(|()| commands::draft(contact.clone()));
        if let Err(error) = checked {
            return self.skip(line, error.detail);
        }
        self.next_number()?;
        self.bytes += memory_of(&contact);
        if self.bytes > BOOK_BYTES_MAX {
            return Err(format!("the contacts take more than {} MiB: split the file", BOOK_BYTES_MAX >> 20));
        }
        warnings.into_iter().for_each(|(property, message)| self.warn(line, &property, message));
        self.contacts.push((line, contact));
        Ok(())
    }

    /// Records that a card or row is left out. An error means that the file is too large.
    pub fn skip(&mut self, line: u32, reason: impl Into<String>) -> Result<(), String> {
        let number = self.next_number()?;
        self.skipped.push(SkippedContact { number, line, reason: reason.into() });
        Ok(())
    }

    fn next_number(&self) -> Result<u32, String> {
        match self.contacts.len() + self.skipped.len() {
            count @ ..IMPORT_MAX => Ok(count as u32 + 1),
            _ => Err(format!("at most {IMPORT_MAX} contacts at a time")),
        }
    }

    pub fn warn(&mut self, line: u32, property: &str, message: &'static str) {
        let mut key = (property[..property.floor_char_boundary(PROPERTY_BYTES_MAX)].to_string(), message);
        if self.warnings.len() >= WARNINGS_MAX && !self.warnings.contains_key(&key) {
            key.0 = "other properties".into();
        }
        self.warnings.entry(key).or_insert((line, 0)).1 += 1;
    }

    /// Rewrites the birthdays as ISO 8601 dates. This runs last, because a single date can reveal the order of day and
    /// month in all the others.
    pub fn read_birthdays(&mut self, order: DateOrder) {
        let mut contacts = std::mem::take(&mut self.contacts);
        let order = match order {
            DateOrder::Detect => detect_order(contacts.iter().map(|(_, contact)| contact.birthday.as_str())),
            stated => stated,
        };
        for (line, contact) in contacts.iter_mut().filter(|(_, contact)| !contact.birthday.is_empty()) {
            match BirthDate::parse_typed(&contact.birthday, order) {
                Some(date) => contact.birthday = date.to_string(),
                None if BirthDate::parse_typed(&contact.birthday, DateOrder::DayFirst).is_some() => {
                    self.warn(*line, "birthday", AMBIGUOUS_DATE);
                }
                None => self.warn(*line, "birthday", NOT_A_DATE),
            }
        }
        self.contacts = contacts;
    }

    /// Returns the contacts to create, and the response without their ids.
    pub fn into_parts(self) -> (Vec<CreateRequest>, ImportResponse) {
        let warning = |((property, message), (line, count)): ((String, &str), (u32, u32))| ImportWarning {
            property,
            message: message.into(),
            count,
            line,
        };
        let warnings = self.warnings.into_iter().map(warning).collect();
        let contacts = self.contacts.into_iter().map(|(_, contact)| contact).collect();
        (contacts, ImportResponse { ids: vec![], skipped: self.skipped, warnings })
    }
}

fn memory_of(contact: &CreateRequest) -> usize {
    let CreateRequest { phones, emails, links, addresses, social_medias, tags, .. } = contact;
    let entries = phones.len() + emails.len() + links.len() + addresses.len() + social_medias.len() + tags.len();
    entries * ENTRY_BYTES + wire::endpoint::encode(contact).map_or(0, |bytes| bytes.len())
}
