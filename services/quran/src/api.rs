//! The endpoints, types, limits and errors of the `quran` service.

use wire::limits::Bound;
use wire::{Reason, Rfc3339 as Time, api_types, endpoints};

endpoints! { quran [BuiltIn, SpendsMoney]:
    [Grantable] reads Handler Chapters(ChaptersRequest) -> ChaptersResponse;
    [Grantable] reads Handler Summary(SummaryRequest) -> SummaryResponse;
    [Grantable] reads Handler Verses(VersesRequest) -> VersesResponse;
    [Grantable] reads Handler Search(SearchRequest) -> SearchResponse;
}

/// The chapter is not a number from 1 to 114.
pub const INVALID_CHAPTER: Reason = Reason::bad_request("invalid_chapter");
/// The query has no word.
pub const MISSING_QUERY: Reason = Reason::bad_request("missing_query");

const CHAPTER: Bound = Bound::range(1, 114).refused(INVALID_CHAPTER, "require chapter id from 1 to 114");
const QUERY: Bound = Bound::chars(1, 250).missing(MISSING_QUERY, "missing search query");
const LANGUAGE: Bound = Bound::bytes(0, 35);
const PAGE: Bound = Bound::up_to(100_000);
const LIMIT: Bound = Bound::up_to(50);

api_types! {
    /// List the chapters.
    pub struct ChaptersRequest {
        /// The language of the translated names, such as `fr`. The built-in names are in English.
        #[schemars(transform = LANGUAGE.on())]
        pub language: String,
    }

    /// The chapters.
    pub struct ChaptersResponse {
        /// The 114 chapters, in order.
        pub chapters: Vec<Chapter>,
        /// The provider or data set that answered.
        pub source: String,
        /// When the provider answered, or the date of built-in data.
        pub updated: Time,
        /// Whether the answer is an old or built-in one, because the provider has failed.
        pub stale: bool,
    }

    /// A chapter, or surah.
    pub struct Chapter {
        /// The chapter's number.
        pub id: i32,
        /// The number of verses.
        pub verses: i32,
        /// The name in Latin letters.
        pub name: String,
        /// The name in Arabic.
        pub arabic_name: String,
        /// The name in Latin letters with diacritics. The built-in data has none, and repeats `name`.
        pub complex_name: String,
        /// The meaning of the name.
        pub translated_name: String,
        /// Whether the Bismillah comes before the first verse.
        pub prefix_bismillah: bool,
        /// `makkah` or `madinah`.
        pub revelation_place: String,
        /// The position in the order of revelation.
        pub revelation_order: i32,
        /// The first and last page in the Madani print of 604 pages.
        pub pages: Vec<i32>,
    }

    /// Get the summary of a chapter.
    pub struct SummaryRequest {
        /// The chapter's number.
        #[schemars(transform = CHAPTER.on())]
        pub chapter: i32,
        /// The language of the summary. The default is `en`.
        #[schemars(transform = LANGUAGE.on())]
        pub language: String,
    }

    /// The summary of a chapter.
    pub struct SummaryResponse {
        /// The chapter's number.
        pub chapter: i32,
        /// A short summary.
        pub summary: String,
        /// The work that the summary is from.
        pub source: String,
        /// The full introduction, in the provider's HTML.
        pub text: String,
        /// When the provider answered.
        pub updated: Time,
        /// Whether the answer is an old one, because the provider has failed.
        pub stale: bool,
    }

    /// List the verses of a chapter.
    pub struct VersesRequest {
        /// The chapter's number.
        #[schemars(transform = CHAPTER.on())]
        pub chapter: i32,
        /// The language of the word-by-word translation. The default is `en`.
        #[schemars(transform = LANGUAGE.on())]
        pub language: String,
        /// Whether to include each word. This needs the provider.
        pub words: bool,
        /// Whether to include commentary. This needs the provider.
        pub interpret: bool,
        /// Whether to include translations. This needs the provider.
        pub translate: bool,
        /// The page of results, from 1.
        #[schemars(transform = PAGE.on())]
        pub page: i32,
        /// The most verses on a page. 0 means 10.
        #[schemars(transform = LIMIT.on())]
        pub limit: i32,
    }

    /// A page of verses.
    pub struct VersesResponse {
        /// The chapter's number.
        pub chapter: i32,
        /// The page of results.
        pub page: i32,
        /// The number of pages of results.
        pub total_pages: i32,
        /// The verses, in order.
        pub verses: Vec<Verse>,
        /// The provider or data set that answered.
        pub source: String,
        /// When the provider answered, or the date of built-in data.
        pub updated: Time,
        /// Whether the answer is an old or built-in one, because the provider has failed.
        pub stale: bool,
    }

    /// A verse, or ayah.
    pub struct Verse {
        /// The position in the whole book, from 1 to 6,236.
        pub id: i32,
        /// The position in the chapter.
        pub number: i32,
        /// The chapter and the verse, such as `2:255`.
        pub key: String,
        /// The page in the Madani print.
        pub page: i32,
        /// The Arabic text in Imla'i spelling, from the Tanzil Project (<https://tanzil.net>).
        pub text: String,
        /// The transliterations of the words, joined by spaces. It is empty without the provider.
        pub transliteration: String,
        /// The translations of the words, joined by spaces. It is empty without the provider.
        pub translated_text: String,
        /// The translations, if they were requested.
        pub translations: Vec<Translation>,
        /// The commentary, if it was requested.
        pub interpretations: Vec<Interpretation>,
        /// The words, if they were requested.
        pub words: Vec<Word>,
    }

    /// A translation of a verse.
    pub struct Translation {
        /// The provider's id of the translation. It is 0 in search results, where the provider gives none.
        pub id: i32,
        /// The name of the translation.
        pub source: String,
        /// The text, in the provider's HTML.
        pub text: String,
    }

    /// A commentary on a verse, or tafsir.
    pub struct Interpretation {
        /// The provider's id of the commentary.
        pub id: i32,
        /// The name of the commentary.
        pub source: String,
        /// The text, in the provider's HTML.
        pub text: String,
    }

    /// A word of a verse, or the mark at its end.
    pub struct Word {
        /// The provider's id of the word.
        pub id: i32,
        /// The position in the verse, from 1.
        pub position: i32,
        /// `word` or `end`.
        pub char_type: String,
        /// The page in the Madani print.
        pub page: i32,
        /// The line on that page.
        pub line: i32,
        /// The Arabic text.
        pub text: String,
        /// The glyph in version 2 of the QCF fonts.
        pub code: String,
        /// The translation.
        pub translation: String,
        /// The word in Latin letters.
        pub transliteration: String,
    }

    /// Search the verses.
    pub struct SearchRequest {
        /// The words to find. Arabic words are found in the built-in text, and others need the provider.
        #[schemars(transform = QUERY.on())]
        pub query: String,
        /// The language of the query. Set it for other languages in Arabic script, such as `ur` and `fa`.
        #[schemars(transform = LANGUAGE.on())]
        pub language: String,
        /// The most results on a page. 0 means 20.
        #[schemars(transform = LIMIT.on())]
        pub limit: i32,
        /// The page of results, from 1.
        #[schemars(transform = PAGE.on())]
        pub page: i32,
    }

    /// A page of search results.
    pub struct SearchResponse {
        /// The query.
        pub query: String,
        /// The number of results on all pages.
        pub total_results: i32,
        /// The page of results.
        pub page: i32,
        /// The number of pages of results.
        pub total_pages: i32,
        /// The results, best first.
        pub results: Vec<SearchResult>,
        /// The provider or data set that answered.
        pub source: String,
        /// When the provider answered, or the date of built-in data.
        pub updated: Time,
        /// Whether the answer is an old or built-in one, because the provider has failed.
        pub stale: bool,
    }

    /// A verse that matches a query.
    #[schemars(rename = "Result")]
    pub struct SearchResult {
        /// The verse's position in the whole book.
        pub verse_id: i32,
        /// The chapter and the verse, such as `2:255`.
        pub verse_key: String,
        /// The Arabic text, from the Tanzil Project (<https://tanzil.net>).
        pub text: String,
        /// The translation that matched, with `<em>` around the matches. It is empty if the Arabic text matched.
        pub translations: Vec<Translation>,
    }
}
