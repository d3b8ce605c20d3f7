//! Finding contacts by words and by birthdays. Both read the address book, page by page.

use super::api::*;
use super::commands::{BY_CREATED, CONTACT};
use jiff::{Timestamp, civil::Date, tz::Offset};
use sdk::prelude::*;
use service_support_common::inner;
use service_support_common::records::Dated;

const BIRTHDAYS_MAX: usize = 1000;

pub fn by_words() -> Listing<SearchRequest, Dated<ContactInfo>> {
    Listing::of(&CONTACT, |_, row: Dated<ContactInfo>, req: &SearchRequest| {
        fits(&row.record, &req.query).then_some(row.record)
    })
    .by(&BY_CREATED)
}

fn fits(contact: &ContactInfo, query: &str) -> bool {
    let name = contact.name.to_lowercase();
    let emails: Vec<String> = contact.emails.iter().map(|email| email.address.to_lowercase()).collect();
    let begins = |word: &str| {
        name.split_whitespace().chain(name.split('-')).any(|part| part.starts_with(word))
            || emails.iter().any(|email| email.starts_with(word))
    };
    let number = digits(query);
    let is_number = !number.is_empty() && !query.contains(char::is_alphabetic);
    (is_number && contact.phones.iter().any(|phone| digits(&phone.number).starts_with(&number)))
        || query.to_lowercase().split_whitespace().all(begins)
}

fn digits(text: &str) -> String {
    text.chars().filter(char::is_ascii_digit).collect()
}

pub async fn birthdays(cx: Cx, req: BirthdaysRequest) -> Result<BirthdaysResponse> {
    let mut request = BornRequest { now: cx.here().now(), days: req.days, ..BornRequest::default() };
    let mut birthdays = vec![];
    loop {
        let page = inner::call(&cx, request.clone()).await?;
        birthdays.extend(page.birthdays);
        birthdays.sort_by_key(|birthday| birthday.in_days);
        birthdays.truncate(BIRTHDAYS_MAX);
        if page.cursor.is_empty() {
            return Ok(BirthdaysResponse { birthdays });
        }
        request.cursor = page.cursor;
    }
}

pub fn by_birthday() -> Listing<BornRequest, Dated<ContactInfo>> {
    Listing::of(&CONTACT, |_, Dated { record, .. }, req: &BornRequest| {
        let in_days = days_until(&record.birthday, req.now).filter(|days| *days <= req.days)?;
        Some(Birthday { id: record.id, name: record.name, in_days })
    })
}

/// `None`: the text is no date.
fn days_until(birthday: &str, now: Time) -> Option<u32> {
    let born: Date = match birthday.trim().strip_prefix("--") {
        // A leap year has every day.
        Some(without_year) => format!("2000{}", without_year.replace('-', "")).parse().ok()?,
        None => birthday.trim().parse().ok()?,
    };
    let today = Offset::UTC.to_datetime(Timestamp::from_nanosecond(now.0.into()).ok()?).date();
    let kept_in = |year| Date::new(year, born.month(), born.day()).or_else(|_| Date::new(year, 2, 28)).ok();
    let next = kept_in(today.year()).filter(|day| *day >= today).or_else(|| kept_in(today.year() + 1))?;
    (next - today).get_days().try_into().ok()
}
