//! The endpoints. Each reads one page of a list from the operator's data set, or else from the provider.

use super::import::{DATA, count_key, item_key};
use super::provider::{self, FromProvider, Page, SUNNAH};
use crate::api::*;
use sdk::{Cx, Result};
use serde::de::DeserializeOwned;

/// Reads the list at `path`, which has the same form in the data set and in the provider's URLs.
async fn read<T>(cx: &Cx, path: &[&str], page: i32, limit: i32) -> Result<Page<T>>
where
    T: DeserializeOwned + FromProvider,
{
    let (page, limit) = (page.max(1), if limit > 0 { limit } else { 50 });
    let list = path.join("/");
    let Some(count) = DATA.get::<i32>(cx, &count_key(&list)).await? else {
        if !SUNNAH.is_configured(cx)? {
            let mut error = provider::KEY.missing();
            error.detail += ", or add hadith with `commons data add sunnah FILE`";
            return Err(error);
        }
        return provider::read(cx, path, page, limit).await;
    };
    let total = count.value.ok_or_else(|| NOT_FOUND.because("not found"))?;
    let [from, to] = [page - 1, page].map(|page| item_key(&list, (page * limit) as usize));
    let found = DATA.range(cx, &from, &to, limit as usize).await?.ok_or_else(|| DATA.missing())?;
    Ok(Page { items: found.value, page, limit, total, source: found.source, updated: found.updated, stale: false })
}

fn path_segment(typed: &str) -> Result<String> {
    let name = typed.trim().to_lowercase();
    let is_name = !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || "_-".contains(c));
    if is_name { Ok(name) } else { Err(NOT_FOUND.because("not found")) }
}

/// Returns the number and the key of the book that a request names.
fn book_of(number: i32, key: &str) -> Result<(i32, String)> {
    let key = if key.is_empty() { number.max(1).to_string() } else { path_segment(key)? };
    Ok((provider::number(&key.as_str().into()), key))
}

pub async fn collections(cx: Cx, request: CollectionsRequest) -> Result<CollectionsResponse> {
    let Page { items, source, updated, stale, .. } = read(&cx, &["collections"], request.page, request.limit).await?;
    Ok(CollectionsResponse { collections: items, source, updated, stale })
}

pub async fn books(cx: Cx, request: BooksRequest) -> Result<BooksResponse> {
    let collection = path_segment(&request.collection)?;
    let Page { items: mut books, page, limit, total, source, updated, stale } =
        read::<Book>(&cx, &["collections", &collection, "books"], request.page, request.limit).await?;
    // A data set stores no keys, because its books have unique numbers.
    for book in books.iter_mut().filter(|book| book.key.is_empty()) {
        book.key = book.id.to_string();
    }
    Ok(BooksResponse { collection, page, limit, total, books, source, updated, stale })
}

pub async fn chapters(cx: Cx, request: ChaptersRequest) -> Result<ChaptersResponse> {
    let (collection, (book, key)) = (path_segment(&request.collection)?, book_of(request.book, &request.book_key)?);
    let path = ["collections", &collection, "books", &key, "chapters"];
    let Page { items: chapters, page, limit, total, source, updated, stale } =
        read(&cx, &path, request.page, request.limit).await?;
    Ok(ChaptersResponse { collection, book, page, limit, total, chapters, source, updated, stale })
}

pub async fn hadiths(cx: Cx, request: HadithsRequest) -> Result<HadithsResponse> {
    let (collection, (book, key)) = (path_segment(&request.collection)?, book_of(request.book, &request.book_key)?);
    let path = ["collections", &collection, "books", &key, "hadiths"];
    let Page { items: mut hadiths, page, limit, total, source, updated, stale } =
        read::<Hadith>(&cx, &path, request.page, request.limit).await?;
    for hadith in hadiths.iter_mut().filter(|_| !request.markup) {
        hadith.arabic_text = without_markup(&hadith.arabic_text);
    }
    Ok(HadithsResponse { collection, book, page, limit, total, hadiths, source, updated, stale })
}

/// Removes tags such as `[narrator id="1"]` and `[/matn]`. Brackets around Arabic words are part of the text.
fn without_markup(text: &str) -> String {
    let mut parts = text.split('[');
    let start = parts.next().unwrap_or_default().to_string();
    parts.fold(start, |text, part| match part.split_once(']') {
        Some((tag, rest)) if tag.trim_start_matches('/').starts_with(|c: char| c.is_ascii_lowercase()) => text + rest,
        _ => text + "[" + part,
    })
}

pub async fn check(cx: Cx) -> Result<String> {
    if let Some(found) = DATA.get::<i32>(&cx, &count_key("collections")).await? {
        return Ok(format!("lookups use the data set from {}, so no provider is called", found.source));
    }
    provider::check(&cx).await
}
