//! The API of `sunnah`: endpoints, request and response types, limits and error reasons.

use wire::limits::Bound;
use wire::{Reason, Rfc3339 as Time, api_types, endpoints};

endpoints! { sunnah [BuiltIn, SpendsMoney]:
    [Grantable] reads Handler Collections(CollectionsRequest) -> CollectionsResponse;
    [Grantable] reads Handler Books(BooksRequest) -> BooksResponse;
    [Grantable] reads Handler Chapters(ChaptersRequest) -> ChaptersResponse;
    [Grantable] reads Handler Hadiths(HadithsRequest) -> HadithsResponse;
}

/// The request names no collection.
pub const MISSING_COLLECTION: Reason = Reason::bad_request("missing_collection");
/// The collection or the book does not exist.
pub const NOT_FOUND: Reason = Reason::not_found("not_found");

const COLLECTION: Bound = Bound::bytes(1, 64).missing(MISSING_COLLECTION, "missing collection name");
const BOOK_KEY: Bound = Bound::bytes(0, 64);
const LIMIT: Bound = Bound::up_to(100);
const PAGE: Bound = Bound::up_to(100_000);
const BOOK: Bound = Bound::up_to(10_000);

api_types! {
    /// Lists the collections of hadith.
    pub struct CollectionsRequest {
        /// The page, starting at 1.
        #[schemars(transform = PAGE.on())]
        pub page: i32,
        /// The most items on a page. The default is 50.
        #[schemars(transform = LIMIT.on())]
        pub limit: i32,
    }

    /// One page of collections.
    pub struct CollectionsResponse {
        /// The collections, with the main ones first.
        pub collections: Vec<Collection>,
        /// The provider, or the file of the data set.
        pub source: String,
        /// When the provider answered, or the data set was added.
        pub updated: Time,
        /// Whether this is an old reply, served because the provider has failed.
        pub stale: bool,
    }

    /// Lists the books of a collection.
    pub struct BooksRequest {
        /// The name of a collection, such as `bukhari`.
        #[schemars(transform = COLLECTION.on())]
        pub collection: String,
        /// The page, starting at 1.
        #[schemars(transform = PAGE.on())]
        pub page: i32,
        /// The most items on a page. The default is 50.
        #[schemars(transform = LIMIT.on())]
        pub limit: i32,
    }

    /// One page of books.
    pub struct BooksResponse {
        /// The name of the collection.
        pub collection: String,
        /// This page, starting at 1.
        pub page: i32,
        /// The most items on a page.
        pub limit: i32,
        /// The number of items on all pages.
        pub total: i32,
        /// The books in their printed order.
        pub books: Vec<Book>,
        /// The provider, or the file of the data set.
        pub source: String,
        /// When the provider answered, or the data set was added.
        pub updated: Time,
        /// Whether this is an old reply, served because the provider has failed.
        pub stale: bool,
    }

    /// Lists the chapters of a book.
    pub struct ChaptersRequest {
        /// The name of a collection, such as `bukhari`.
        #[schemars(transform = COLLECTION.on())]
        pub collection: String,
        /// The number of a book. The default is 1.
        #[schemars(transform = BOOK.on())]
        pub book: i32,
        /// The page, starting at 1.
        #[schemars(transform = PAGE.on())]
        pub page: i32,
        /// The most items on a page. The default is 50.
        #[schemars(transform = LIMIT.on())]
        pub limit: i32,
        /// The `key` of a book, such as `35b` or `introduction`. It takes the place of `book`.
        #[schemars(transform = BOOK_KEY.on())]
        pub book_key: String,
    }

    /// One page of chapters.
    pub struct ChaptersResponse {
        /// The name of the collection.
        pub collection: String,
        /// The number of the book.
        pub book: i32,
        /// This page, starting at 1.
        pub page: i32,
        /// The most items on a page.
        pub limit: i32,
        /// The number of items on all pages.
        pub total: i32,
        /// The chapters in their printed order.
        pub chapters: Vec<Chapter>,
        /// The provider, or the file of the data set.
        pub source: String,
        /// When the provider answered, or the data set was added.
        pub updated: Time,
        /// Whether this is an old reply, served because the provider has failed.
        pub stale: bool,
    }

    /// Lists the hadiths of a book.
    pub struct HadithsRequest {
        /// The name of a collection, such as `bukhari`.
        #[schemars(transform = COLLECTION.on())]
        pub collection: String,
        /// The number of a book. The default is 1.
        #[schemars(transform = BOOK.on())]
        pub book: i32,
        /// The page, starting at 1.
        #[schemars(transform = PAGE.on())]
        pub page: i32,
        /// The most items on a page. The default is 50.
        #[schemars(transform = LIMIT.on())]
        pub limit: i32,
        /// Whether the Arabic text keeps tags such as `[narrator]`.
        pub markup: bool,
        /// The `key` of a book, such as `35b` or `introduction`. It takes the place of `book`.
        #[schemars(transform = BOOK_KEY.on())]
        pub book_key: String,
    }

    /// One page of hadiths.
    pub struct HadithsResponse {
        /// The name of the collection.
        pub collection: String,
        /// The number of the book.
        pub book: i32,
        /// This page, starting at 1.
        pub page: i32,
        /// The most items on a page.
        pub limit: i32,
        /// The number of items on all pages.
        pub total: i32,
        /// The hadiths in their printed order.
        pub hadiths: Vec<Hadith>,
        /// The provider, or the file of the data set.
        pub source: String,
        /// When the provider answered, or the data set was added.
        pub updated: Time,
        /// Whether this is an old reply, served because the provider has failed.
        pub stale: bool,
    }

    /// A collection of hadith.
    pub struct Collection {
        /// The name in requests, such as `bukhari`.
        pub name: String,
        /// The title in English.
        pub title: String,
        /// The title in Arabic.
        pub arabic_title: String,
        /// An introduction, as HTML.
        pub summary: String,
        /// The number of its hadiths.
        pub hadiths: i32,
    }

    /// A book of a collection.
    pub struct Book {
        /// The number of the book, or 0 for an introduction.
        pub id: i32,
        /// The name in English.
        pub name: String,
        /// The name in Arabic.
        pub arabic_name: String,
        /// The number of its hadiths.
        pub hadiths: i32,
        /// The value for `book_key` in requests. Unlike `id`, it is unique in the collection.
        pub key: String,
    }

    /// A chapter of a book.
    pub struct Chapter {
        /// The number of the chapter.
        pub id: i32,
        /// The chapter's number as sunnah.com writes it, with decimals, such as `1.00`.
        pub key: String,
        /// The number of the book.
        pub book: i32,
        /// The title in English.
        pub title: String,
        /// The title in Arabic.
        pub arabic_title: String,
    }

    /// A hadith.
    pub struct Hadith {
        /// The leading digits of its number in the collection.
        pub id: i32,
        /// The number of its chapter.
        pub chapter: i32,
        /// The `key` of its chapter.
        pub chapter_key: String,
        /// The chapter's title in English.
        pub chapter_title: String,
        /// The chapter's title in Arabic.
        pub arabic_chapter_title: String,
        /// The English text, as HTML.
        pub text: String,
        /// The Arabic text, as HTML.
        pub arabic_text: String,
        /// Its full number, such as `35 b`.
        pub number: String,
    }
}
