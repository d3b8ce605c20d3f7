//! Import and Export. Both formats see a contact as labelled values of its fields.

use super::api::*;
use super::{commands, csv, vcard};
use sdk::prelude::*;
use service_support_common::inner;
use wire::{Endpoint, Outcome};

/// The labels and values in one of [`commands::FIELDS`].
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

/// The other way.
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

/// With a backslash before each of `special`, and line breaks as `\n`.
pub fn escape(text: &str, special: &str) -> String {
    let escaped =
        special.chars().fold(text.replace('\\', "\\\\"), |text, sign| text.replace(sign, &format!("\\{sign}")));
    escaped.replace("\r\n", "\n").replace(['\r', '\n'], "\\n")
}

/// Undoes [`escape`], and splits at each `separator` that was not escaped.
pub fn unescape(text: &str, separator: char) -> Vec<String> {
    let (mut parts, mut part, mut signs) = (vec![], String::new(), text.chars());
    while let Some(sign) = signs.next() {
        match sign {
            '\\' => part.extend(signs.next().map(|next| if matches!(next, 'n' | 'N') { '\n' } else { next })),
            _ if sign == separator => parts.push(std::mem::take(&mut part)),
            _ => part.push(sign),
        }
    }
    parts.push(part);
    parts
}

/// Adds to what was read so far, which is bounded while it is read.
pub fn push(contacts: &mut Vec<CreateRequest>, contact: CreateRequest) -> Result<(), String> {
    contacts.push(contact);
    if contacts.len() > BATCH_MAX { Err(format!("at most {BATCH_MAX} contacts at a time")) } else { Ok(()) }
}

pub async fn export(cx: Cx, req: ExportRequest) -> Result<ExportResponse> {
    let page = ListRequest { limit: BATCH_MAX as u32, cursor: req.cursor, ..ListRequest::default() };
    let ListResponse { contacts, cursor } = inner::call(&cx, page).await?;
    let write = move || match req.format {
        Format::Vcard => contacts.iter().map(vcard::write).collect(),
        Format::Csv => csv::write(&contacts),
    };
    Ok(ExportResponse { content: cx.compute(write).await?, cursor })
}

pub async fn import(cx: Cx, req: ImportRequest) -> Result<ImportResponse> {
    let contacts =
        cx.compute(move || read(&req)).await?.map_err(|why| BAD_IMPORT.because(format!("content: {why}")))?;
    let ids: Result<_> = cx.call_all(&contacts).await.into_iter().map(|made| Ok(made?.contact.id)).collect();
    // Others may have been made, whatever became of the one that failed.
    Ok(ImportResponse { ids: ids.map_err(|error| inner::as_own(error).with_outcome(Outcome::Unknown))? })
}

fn read(req: &ImportRequest) -> Result<Vec<CreateRequest>, String> {
    let content = req.content.trim_start_matches('\u{feff}');
    let contacts = match req.format {
        Format::Vcard => vcard::read(content)?,
        Format::Csv => csv::read(content)?,
    };
    let create = Endpoint::of::<CreateRequest>();
    for (n, contact) in (1..).zip(&contacts) {
        let checked =
            create.limits().check(contact).map_err(Error::from).and_then(|()| commands::draft(contact.clone()));
        checked.map_err(|error| format!("contact {n}: {}", error.detail))?;
    }
    Ok(contacts)
}
