//! Imports the files of the hadith-json project, one for each collection, from its folder `db/by_book`.
//!
//! That project's chapters are this API's books. The project has no smaller division, so the lists of chapters are
//! empty. Each list is stored as a count and one record per item, under the path that it has in sunnah.com's API.

use crate::api::*;
use serde::{Deserialize, Serialize};
use service_support_data::{DataSet, Files, Pack, has_extension, json};
use std::collections::BTreeMap;

/// Collections of hadith.
pub static DATA: DataSet = DataSet {
    name: "sunnah",
    description: "The hadith-json project as an archive, or files from its db/by_book",
    import,
};

/// The collections that are listed first.
const MAIN: [&str; 7] = ["bukhari", "muslim", "nasai", "abudawud", "tirmidhi", "ibnmajah", "malik"];

pub fn count_key(list: &str) -> String {
    format!("{list} count")
}

pub fn item_key(list: &str, n: usize) -> String {
    format!("{list} {n:08}")
}

#[derive(Deserialize)]
struct File {
    metadata: Languages<Title>,
    chapters: Vec<Part>,
    hadiths: Vec<Entry>,
}

#[derive(Deserialize)]
struct Languages<T> {
    arabic: T,
    english: T,
}

#[derive(Deserialize)]
struct Title {
    title: String,
    introduction: Option<String>,
}

#[derive(Deserialize)]
struct Part {
    id: Option<f64>,
    arabic: String,
    english: String,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Entry {
    id_in_book: i32,
    chapter_id: Option<f64>,
    arabic: String,
    english: Translation,
}

#[derive(Deserialize)]
struct Translation {
    narrator: Option<String>,
    text: Option<String>,
}

fn import(files: &mut dyn Files) -> Result<Pack, String> {
    let mut collections = BTreeMap::new();
    let is_wanted = |path: &str| has_extension(path, &["json"]) && (path.contains("by_book/") || !path.contains('/'));
    let mut pack = Pack::read(files, is_wanted, |pack, path, file| {
        let name = path.rsplit('/').next().and_then(|file| file.split('.').next()).unwrap_or_default().to_lowercase();
        if !name.chars().all(|c| c.is_ascii_alphanumeric() || "_-".contains(c)) {
            return Err("the file name is the collection name, so it may have only letters, digits, _ and -".into());
        }
        let rank = MAIN.iter().position(|main| *main == name).unwrap_or(MAIN.len());
        collections.insert((rank, name.clone()), add_collection(pack, name, json(file)?));
        Ok(())
    })?;
    let collections: Vec<Collection> = collections.into_values().collect();
    add_list(&mut pack, "collections", &collections);
    let hadiths: i32 = collections.iter().map(|collection| collection.hadiths).sum();
    pack.summarize(format!("{hadiths} hadiths in {} collections", collections.len()));
    if hadiths == 0 { Err("there is no .json file with hadiths".into()) } else { Ok(pack) }
}

fn add_list(pack: &mut Pack, list: &str, items: &[impl Serialize]) {
    pack.insert(count_key(list), &items.len());
    items.iter().enumerate().for_each(|(n, item)| pack.insert(item_key(list, n), item));
}

fn add_collection(pack: &mut Pack, name: String, file: File) -> Collection {
    // Books are stored under whole numbers from 1, so an introduction is merged into book 1, and a
    // supplement into the book that it supplements.
    let book_id = |id: Option<f64>| (id.unwrap_or_default() as i32).max(1);
    let mut books: BTreeMap<i32, (Book, Vec<Hadith>)> = BTreeMap::new();
    for part in file.chapters {
        let id = book_id(part.id);
        if part.id == Some(id.into()) || !books.contains_key(&id) {
            books.insert(id, (Book::default().name(part.english).arabic_name(part.arabic), vec![]));
        }
    }
    let count = file.hadiths.len() as i32;
    for Entry { id_in_book: id, chapter_id, arabic, english } in file.hadiths {
        let text = paragraph(english.narrator) + &paragraph(english.text);
        let hadith = Hadith::default().id(id).number(id.to_string()).text(text).arabic_text(paragraph(Some(arabic)));
        books.entry(book_id(chapter_id)).or_default().1.push(hadith);
    }
    let mut listed = vec![];
    for (id, (book, hadiths)) in books {
        add_list(pack, &format!("collections/{name}/books/{id}/chapters"), &[] as &[Chapter]);
        add_list(pack, &format!("collections/{name}/books/{id}/hadiths"), &hadiths);
        listed.push(book.id(id).hadiths(hadiths.len() as i32));
    }
    add_list(pack, &format!("collections/{name}/books"), &listed);
    let Languages { arabic, english } = file.metadata;
    Collection {
        name,
        title: english.title,
        arabic_title: arabic.title,
        summary: paragraph(english.introduction),
        hadiths: count,
    }
}

/// Returns plain text as an HTML paragraph.
fn paragraph(text: Option<String>) -> String {
    match text.as_deref().unwrap_or_default().trim() {
        "" => String::new(),
        text => format!("<p>{}</p>", text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")),
    }
}
