//! Reading vCard files: finding the cards, and deciding where each property of a card goes.

use super::property::{Escapes, Properties, Property, components, text};
use crate::service::book::{Book, Draft, NamePart, has_all_words};
use crate::service::fields::join_filled;
use std::collections::BTreeMap;

const PROPERTIES_MAX: usize = 1000;
const NOT_ENCLOSED: &str = "BEGIN:VCARD and END:VCARD must enclose it";
const NO_END: &str = "END:VCARD is missing";

const BINARY: &str = "Not imported, because a contact cannot hold pictures, sounds or other binary data.";
const BOOKKEEPING: &str = "Not imported, because it only has a meaning in the program that wrote the file.";
const PARAMETER: &str = "The value is imported without this parameter.";
const NESTED: &str = "Not imported, because a contact cannot hold another card.";

/// Properties that describe the card and not the person.
const BOOKKEEPING_PROPERTIES: &str = "PRODID REV UID CLASS PROFILE MAILER CLIENTPIDMAP ABUID ABADR ABSHOWAS IMAGETYPE \
    IMAGEHASH MS-OL-DESIGN MS-OL-DEFAULT-POSTAL-ADDRESS EVOLUTION-FILE-AS MOZILLA-HTML ADDRESSING-GRAMMAR";
/// Properties that hold a user name on a messaging service.
const MESSENGERS: &str = "AIM GADUGADU GOOGLE-TALK GROUPWISE GTALK ICQ JABBER MSN QQ SIP SKYPE SKYPE-USERNAME TWITTER \
    YAHOO";
/// Parameters that the reader acts on.
const USED_PARAMETERS: &str = "TYPE ENCODING CHARSET VALUE X-APPLE-OMIT-YEAR X-SERVICE-TYPE SERVICE-TYPE";

fn is_in(list: &str, name: &str) -> bool {
    list.split(' ').any(|known| known == name)
}

/// Reads a text whose lines end with LF.
pub fn read(text: &str) -> Result<Book, String> {
    // Joining files that lack a final line break puts two cards on one line.
    let text = text.replace("\nEND:VCARDBEGIN:VCARD", "\nEND:VCARD\nBEGIN:VCARD");
    let (mut book, mut properties) = (Book::default(), Properties::of(&text).peekable());
    let is_begin = |property: &Property| property.is("BEGIN", "VCARD");
    while let Some(first) = properties.next() {
        if !is_begin(&first) {
            while properties.next_if(|property| !is_begin(property)).is_some() {}
            book.skip(first.line, NOT_ENCLOSED)?;
            continue;
        }
        let (mut card, mut draft, mut has_end) = (vec![], Draft::default(), false);
        while let Some(property) = properties.next_if(|property| !has_end && !is_begin(property)) {
            if property.is("END", "VCARD") {
                has_end = true;
            } else if property.is("AGENT", "") && properties.next_if(is_begin).is_some() {
                // In version 2.1, `AGENT` can hold a nested card, such as an assistant's. The nested card is skipped.
                properties.find(|nested| nested.is("END", "VCARD"));
                draft.warn("AGENT", NESTED);
            } else if card.len() <= PROPERTIES_MAX {
                card.push(property);
            }
        }
        if !has_end {
            book.skip(first.line, NO_END)?;
        } else if card.len() > PROPERTIES_MAX {
            book.skip(first.line, format!("a card has at most {PROPERTIES_MAX} properties"))?;
        } else {
            read_card(&card, &mut draft);
            book.add(first.line, draft)?;
        }
    }
    Ok(book)
}

fn read_card(card: &[Property], draft: &mut Draft) {
    let escapes = if card.iter().any(|property| property.is("VERSION", "2.1")) { Escapes::V2 } else { Escapes::V3 };
    let is_label = |property: &&Property| property.name == "X-ABLABEL" && !property.group.is_empty();
    // Apple and Google put a custom label in a property of its own. Apple's built-in labels look like `_$!<Spouse>!$_`.
    let label = |property: &Property| {
        let label = text(&property.decoded().unwrap_or_default(), escapes);
        label.trim().trim_start_matches("_$!<").trim_end_matches(">!$_").chars().take(256).collect::<String>()
    };
    let labels: BTreeMap<_, _> = card.iter().filter(is_label).map(|it| (&it.group, label(it))).collect();
    // A `LABEL` is the printed form of an address. These properties are read last, so that they can be compared with
    // the card's addresses.
    let (printed, others): (Vec<_>, Vec<_>) = card.iter().filter(|it| !is_label(it)).partition(|it| it.name == "LABEL");
    for property in others.into_iter().chain(printed) {
        let label = labels.get(&property.group).filter(|label| !label.is_empty());
        read_property(property, label.map(String::as_str), escapes, draft);
    }
}

fn read_property(property: &Property, custom_label: Option<&str>, escapes: Escapes, draft: &mut Draft) {
    let (source, name) = (property.name.as_str(), property.name.trim_start_matches("X-"));
    if name == "VERSION" || (property.value.trim().is_empty() && name != "ADR") {
        return;
    }
    if is_in(BOOKKEEPING_PROPERTIES, name) {
        return draft.warn(source, BOOKKEEPING);
    }
    let is_text = is_in("FN N NOTE ADR LABEL ORG TITLE ROLE NICKNAME TEL EMAIL URL CATEGORIES", name);
    let is_binary = !is_text && (property.is_base64() || property.value.starts_with("data:"));
    let Some(value) = (!is_binary).then(|| property.decoded()).flatten() else { return draft.warn(source, BINARY) };
    for (parameter, _) in property.parameters.iter().filter(|(parameter, _)| !is_in(USED_PARAMETERS, parameter)) {
        draft.warn(&format!("{source};{parameter}"), PARAMETER);
    }
    let service = property.parameter("X-SERVICE-TYPE").or(property.parameter("SERVICE-TYPE"));
    let label = service.or(custom_label).map_or_else(|| property.types(), String::from);
    let (whole, parts) = (text(&value, escapes), |separator| components(&value, separator, escapes));
    match name {
        "" => draft.keep("a line that is not a property", "", &value),
        "FN" => draft.add(source, "name", "", &whole),
        "N" if draft.name_parts.iter().all(String::is_empty) => read_name(&parts(';'), draft),
        "TEL" | "MS-TEL" => draft.add(source, "phones", &label, whole.trim().trim_start_matches("tel:")),
        "EMAIL" => draft.add(source, "emails", &label, whole.trim().trim_start_matches("mailto:")),
        "URL" => draft.add(source, "links", &label, &whole),
        "PHOTO" | "LOGO" if whole.starts_with("http") => draft.add(source, "links", &name.to_lowercase(), &whole),
        "PHOTO" | "LOGO" => draft.warn(source, BINARY),
        "ADR" => {
            let address = Some(join_filled(parts(';'), ", ")).filter(|address| !address.is_empty());
            let printed = || text(property.parameter("LABEL").unwrap_or_default(), escapes);
            draft.add(source, "addresses", &label, &address.unwrap_or_else(printed));
        }
        "LABEL" if draft.contact.addresses.iter().any(|address| has_all_words(&address.location, &whole)) => {}
        "LABEL" if !draft.contact.addresses.iter().any(|address| address.label == label) => {
            draft.add(source, "addresses", &label, &whole);
        }
        "BDAY" => {
            let without_year = property.parameter("X-APPLE-OMIT-YEAR").and_then(|year| whole.strip_prefix(year));
            let without_year = without_year.map(|rest| format!("--{}", rest.trim_start_matches('-')));
            draft.add(source, "birthday", "", &without_year.unwrap_or(whole));
        }
        "NOTE" => draft.add(source, "note", "", &whole),
        "CATEGORIES" => parts(',').iter().for_each(|tag| draft.add(source, "tags", "", tag)),
        "SOCIALPROFILE" | "IMPP" | "MS-IMADDRESS" => draft.add(source, "social_medias", &label, &whole),
        _ if is_in(MESSENGERS, name) => draft.add(source, "social_medias", &name.to_lowercase(), &whole),
        "ORG" | "NICKNAME" => {
            let parts = parts(';');
            if draft.other_name.is_empty() {
                draft.other_name = parts.iter().map(|part| part.trim()).find(|it| !it.is_empty()).unwrap_or("").into();
            }
            draft.keep(source, &note_label(name), &join_filled(parts, ", "));
        }
        // The first component is the kind of the value, such as `vnd.android.cursor.item/nickname`.
        "ANDROID-CUSTOM" => {
            let parts = parts(';');
            let kind = parts[0].rsplit('/').next().unwrap_or_default();
            draft.keep(source, &note_label(kind), &join_filled(&parts[1..], ", "));
        }
        _ => draft.keep(source, &custom_label.map_or_else(|| note_label(name), String::from), &whole),
    }
}

/// Reads the components of `N`. RFC 9554 adds a second family name and a generation after the first five.
fn read_name(components: &[String], draft: &mut Draft) {
    use NamePart::*;
    let order = [Family, Given, Middle, Prefix, Suffix, Family].into_iter().chain(std::iter::repeat(Suffix));
    for (part, component) in order.zip(components) {
        let known = &mut draft.name_parts[part as usize];
        *known = join_filled(std::iter::once(known.as_str()).chain(component.split(',')), " ");
    }
}

/// Returns the label under which a property appears in the note, such as `Phonetic first name` for
/// `PHONETIC-FIRST-NAME`.
fn note_label(name: &str) -> String {
    let words = match name {
        "ORG" => "company".into(),
        "TITLE" => "job title".into(),
        "N" => "other name".into(),
        "LABEL" => "printed address".into(),
        "TZ" => "time zone".into(),
        "ABDATE" => "date".into(),
        "ABRELATEDNAMES" => "related".into(),
        _ => name.trim_start_matches("MS-").replace(['-', '_'], " ").to_lowercase(),
    };
    let mut chars = words.chars();
    chars.next().into_iter().flat_map(char::to_uppercase).chain(chars).collect()
}
