//! The API of sunnah.com.

use crate::api::*;
use sdk::provider::{Auth, PROVIDER_NOT_FOUND, Provider};
use sdk::settings::Setting;
use sdk::{Cx, Result, Time};
use serde::Deserialize;
use serde_json::Value;
use std::time::Duration;

static API: Setting =
    Setting::url("sunnah.api", "The base URL of the API of sunnah.com.").default("https://api.sunnah.com/v1");
pub static KEY: Setting =
    Setting::text("sunnah.api_key", "The key for sunnah.com, which gives keys on request.").secret();
pub static SUNNAH: Provider =
    Provider::new("sunnah.com", &API).auth(Auth::Header("x-api-key", &KEY)).public_rate(5, Duration::from_secs(1));

const MONTH: Duration = Duration::from_secs(30 * 86_400);

#[derive(Deserialize)]
struct List {
    data: Vec<serde_json::Map<String, Value>>,
    total: i32,
}

pub async fn read<T: FromProvider>(cx: &Cx, path: &[&str], page: i32, limit: i32) -> Result<Page<T>> {
    let request = path.iter().fold(SUNNAH.get(""), |request, segment| request.segment(segment));
    let reply = match request.query("page", page).query("limit", limit).cache(MONTH, 12 * MONTH).json::<List>(cx).await
    {
        // The provider also answers 404 for a page beyond the end.
        Err(error) if error.is(&PROVIDER_NOT_FOUND) && page > 1 => {
            let first: Page<T> = Box::pin(read(cx, path, 1, limit)).await?;
            return Ok(Page { items: vec![], page, ..first });
        }
        Err(error) if error.is(&PROVIDER_NOT_FOUND) => return Err(NOT_FOUND.because("not found")),
        reply => reply?,
    };
    let List { data, total } = reply.value;
    // The provider returns an empty list for an unknown collection or book. However, a book that exists may have no
    // chapters.
    if total == 0 && path.last() != Some(&"chapters") {
        return Err(NOT_FOUND.because("not found"));
    }
    let items = data.into_iter().map(|item| T::from_provider(&Value::Object(item))).collect();
    Ok(Page { items, page, limit, total, source: reply.source.into(), updated: reply.updated, stale: reply.stale })
}

pub async fn check(cx: &Cx) -> Result<String> {
    let list = SUNNAH.get("/collections").query("limit", 1).json::<List>(cx).await?.value;
    Ok(format!("sunnah.com has {} collections", list.total))
}

/// An item of one of the provider's lists.
pub trait FromProvider {
    fn from_provider(item: &Value) -> Self;
}

/// Returns a field as text. The provider sends some numbers as strings, and null for what it lacks.
fn text(value: &Value) -> String {
    value.as_str().map(String::from).or(value.as_number().map(ToString::to_string)).unwrap_or_default()
}

/// Returns the leading digits, so that `35b` is 35 and `1.00` is 1.
pub fn number(value: &Value) -> i32 {
    text(value).split(|c: char| !c.is_ascii_digit()).next().and_then(|digits| digits.parse().ok()).unwrap_or(0)
}

/// Returns a field of the entry for one language.
fn translated(entries: &Value, language: &str, field: &str) -> String {
    let entry = entries.as_array().into_iter().flatten().find(|entry| entry["lang"] == language);
    entry.map(|entry| text(&entry[field])).unwrap_or_default()
}

impl FromProvider for Collection {
    fn from_provider(item: &Value) -> Collection {
        Collection {
            name: text(&item["name"]),
            title: translated(&item["collection"], "en", "title"),
            arabic_title: translated(&item["collection"], "ar", "title"),
            summary: translated(&item["collection"], "en", "shortIntro"),
            hadiths: number(&item["totalHadith"]),
        }
    }
}

impl FromProvider for Book {
    fn from_provider(item: &Value) -> Book {
        Book {
            id: number(&item["bookNumber"]),
            name: translated(&item["book"], "en", "name"),
            arabic_name: translated(&item["book"], "ar", "name"),
            hadiths: number(&item["numberOfHadith"]),
            key: text(&item["bookNumber"]),
        }
    }
}

impl FromProvider for Chapter {
    fn from_provider(item: &Value) -> Chapter {
        Chapter {
            id: number(&item["chapterId"]),
            key: text(&item["chapterId"]),
            book: number(&item["bookNumber"]),
            title: translated(&item["chapter"], "en", "chapterTitle"),
            arabic_title: translated(&item["chapter"], "ar", "chapterTitle"),
        }
    }
}

impl FromProvider for Hadith {
    fn from_provider(item: &Value) -> Hadith {
        Hadith {
            id: number(&item["hadithNumber"]),
            number: text(&item["hadithNumber"]),
            chapter: number(&item["chapterId"]),
            chapter_key: text(&item["chapterId"]),
            chapter_title: translated(&item["hadith"], "en", "chapterTitle"),
            arabic_chapter_title: translated(&item["hadith"], "ar", "chapterTitle"),
            text: translated(&item["hadith"], "en", "body"),
            arabic_text: translated(&item["hadith"], "ar", "body"),
        }
    }
}

/// One page of a list.
pub struct Page<T> {
    pub items: Vec<T>,
    pub page: i32,
    pub limit: i32,
    pub total: i32,
    pub source: String,
    pub updated: Time,
    pub stale: bool,
}
