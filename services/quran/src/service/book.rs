//! The built-in chapters and Arabic text.

use crate::api::{Chapter, SearchResult, Verse};
use sdk::Time;
use service_support_common::embedded;
use std::sync::LazyLock;

/// The source of the built-in text. Its licence requires this attribution.
pub const SOURCE: &str = "tanzil.net";
/// January 2026, when this copy of the text was published.
pub const UPDATED: Time = Time(1_767_225_600_000_000_000);

/// All verses in order, so that a verse's id is its index plus one.
pub static VERSES: LazyLock<Vec<ArabicVerse>> = LazyLock::new(|| {
    let page_starts: Vec<i32> = embedded::text(include_bytes!("../../data/pages.zst")).lines().map(integer).collect();
    let text = embedded::text(include_bytes!("../../data/tanzil.zst"));
    let lines = text.lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
    let parse = |(id, line): (i32, &'static str)| {
        let [chapter, number, text]: [&str; 3] =
            line.split('|').collect::<Vec<_>>().try_into().expect("each line of the built-in text has three columns");
        let (chapter, number) = (integer(chapter), integer(number));
        // The file puts the four words of the Bismillah on the same line as the first verse, although they are not part
        // of that verse.
        let skipped = if number == 1 && has_bismillah(chapter) { 4 } else { 0 };
        let text = text.splitn(skipped + 1, ' ').last().unwrap_or(text);
        ArabicVerse { id, chapter, number, page: page_starts.partition_point(|start| *start <= id) as i32, text }
    };
    (1..).zip(lines).map(parse).collect()
});

/// All chapters in order.
pub static CHAPTERS: LazyLock<Vec<Chapter>> = LazyLock::new(|| {
    let rows = embedded::rows::<5>(embedded::text(include_bytes!("../../data/chapters.zst")));
    let parse = |(id, [name, arabic_name, translated_name, place, order]): (i32, [&str; 5])| {
        let verses = verses_of(id);
        Chapter {
            id,
            verses: verses.len() as i32,
            name: name.into(),
            arabic_name: arabic_name.into(),
            complex_name: name.into(),
            translated_name: translated_name.into(),
            prefix_bismillah: has_bismillah(id),
            revelation_place: place.into(),
            revelation_order: integer(order),
            pages: vec![verses[0].page, verses[verses.len() - 1].page],
        }
    };
    (1..).zip(rows).map(parse).collect()
});

pub struct ArabicVerse {
    pub id: i32,
    pub chapter: i32,
    pub number: i32,
    pub page: i32,
    pub text: &'static str,
}

impl ArabicVerse {
    pub fn key(&self) -> String {
        format!("{}:{}", self.chapter, self.number)
    }

    pub fn to_result(&self) -> SearchResult {
        SearchResult::default().verse_id(self.id).verse_key(self.key()).text(self.text.into())
    }

    pub fn to_verse(&self) -> Verse {
        Verse::default().id(self.id).number(self.number).key(self.key()).page(self.page).text(self.text.into())
    }
}

pub fn verses_of(chapter: i32) -> &'static [ArabicVerse] {
    let start = VERSES.partition_point(|verse| verse.chapter < chapter);
    &VERSES[start..VERSES.partition_point(|verse| verse.chapter <= chapter)]
}

/// Finds a verse by a key such as `2:255`.
pub fn find(key: &str) -> Option<&'static ArabicVerse> {
    let (chapter, number) = key.split_once(':')?;
    verses_of(chapter.parse().ok()?).get(number.parse::<usize>().ok()?.checked_sub(1)?)
}

/// In chapter 1 the Bismillah is the first verse, and chapter 9 has none.
fn has_bismillah(chapter: i32) -> bool {
    !matches!(chapter, 1 | 9)
}

fn integer(text: &str) -> i32 {
    text.parse().expect("the numeric fields of the built-in data are valid")
}
