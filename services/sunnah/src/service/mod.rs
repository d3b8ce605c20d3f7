//! The definition of the `sunnah` service.

pub mod import;
mod pages;
mod provider;

pub use import::DATA;

use crate::api::*;
use pages::{books, chapters, check, collections, hadiths};
use provider::SUNNAH;
use sdk::Service;

/// Returns the `sunnah` service.
pub fn service() -> Service {
    let (name, source) = (|| "bukhari".to_string(), || "sunnah.com".to_string());
    let (title, arabic_title) = ("How the revelation began", "باب كيف كان بدء الوحي");
    let collection =
        Collection::default().name(name()).title("Sahih al-Bukhari".into()).arabic_title("صحيح البخاري".into());
    let book =
        Book {
            id: 1, name: "Revelation".into(), arabic_name: "كتاب بدء الوحى".into(), hadiths: 7, key: "1".into()
        };
    let chapter =
        Chapter { id: 1, key: "1.00".into(), book: 1, title: title.into(), arabic_title: arabic_title.into() };
    let hadith = Hadith {
        id: 1,
        number: "1".into(),
        chapter: 1,
        chapter_key: "1.00".into(),
        chapter_title: title.into(),
        arabic_chapter_title: arabic_title.into(),
        text: "<p>Deeds are judged by their intentions.</p>".into(),
        arabic_text: "<p>إنما الأعمال بالنيات</p>".into(),
    };
    Service::new("sunnah", "Collections, books, chapters and hadiths")
        .category("religion")
        .provider(&SUNNAH)
        .handler(collections)
        .handler(books)
        .handler(chapters)
        .handler(hadiths)
        .provider_check(check)
        .refuses::<BooksRequest>(&[MISSING_COLLECTION, NOT_FOUND])
        .refuses::<ChaptersRequest>(&[MISSING_COLLECTION, NOT_FOUND])
        .refuses::<HadithsRequest>(&[MISSING_COLLECTION, NOT_FOUND])
        .example(
            "Get the first collection",
            CollectionsRequest::default().limit(1),
            CollectionsResponse::default().collections(vec![collection.hadiths(7291)]).source(source()),
        )
        .example(
            "Get its first book",
            BooksRequest::default().collection(name()).limit(1),
            BooksResponse::default().collection(name()).page(1).limit(1).total(97).books(vec![book]).source(source()),
        )
        .example(
            "Get the first chapter",
            ChaptersRequest::default().collection(name()).limit(1),
            ChaptersResponse::default()
                .collection(name())
                .book(1)
                .page(1)
                .limit(1)
                .total(6)
                .chapters(vec![chapter])
                .source(source()),
        )
        .example(
            "Get the first hadith",
            HadithsRequest::default().collection(name()).limit(1),
            HadithsResponse::default()
                .collection(name())
                .book(1)
                .page(1)
                .limit(1)
                .total(7)
                .hadiths(vec![hadith])
                .source(source()),
        )
}
