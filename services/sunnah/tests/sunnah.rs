//! Tests paging and errors, with the provider and with a data set.

use sdk::Sandbox;
use sdk::fetch::Fetched;
use serde_json::json;
use service_sunnah::internals::import::DATA;
use service_sunnah::*;

#[test]
fn provider_results_are_paginated_and_keep_their_markup_on_request() {
    let sandbox = Sandbox::new(service());
    let books = |name: &str, page| sandbox.call(BooksRequest::default().collection(name.into()).page(page));
    assert!(books("bukhari", 1).unwrap_err().detail.contains("sunnah.api_key"));
    sandbox.replay(include_str!("../fixtures/examples.json"));
    sandbox.run_examples();
    let beyond = books(" Bukhari", 9).unwrap();
    assert_eq!((beyond.books.len(), beyond.page, beyond.total), (0, 9, 97));
    assert!(books("none", 1).unwrap_err().is(&NOT_FOUND) && books("../x", 1).unwrap_err().is(&NOT_FOUND));
    assert!(books("", 1).unwrap_err().is(&MISSING_COLLECTION));
    let marked = sandbox.call(HadithsRequest::default().collection("bukhari".into()).markup(true)).unwrap();
    assert!(marked.hadiths[0].arabic_text.contains("[matn]"));
}

#[test]
fn a_data_set_is_paged_in_order() {
    let hadith = |n: i32| json!({"idInBook": n, "chapterId": n / 4, "arabic": "[نص]", "english": {"narrator": "", "text": "a < b"}});
    let file = json!({
        "metadata": {"arabic": {"title": "ع"}, "english": {"title": "Title"}},
        "chapters": [{"id": 1, "arabic": "", "english": "One"}, {"id": 2, "arabic": "", "english": "Two"}, {"id": 0, "arabic": "", "english": "Introduction"}],
        "hadiths": (1..=11).map(hadith).collect::<Vec<_>>(),
    });
    let (store, file) = (service_support_data::sandbox(), file.to_string().into_bytes());
    let files: [(&str, &[u8]); 3] =
        [("x/db/by_book/forties/a40.json", &file), ("muslim.json", &file), ("x/package.json", b"{}")];
    DATA.add_to(&store, &files).unwrap();
    let sandbox = Sandbox::new(service()).beside(&store);
    let collections = sandbox.call(CollectionsRequest::default()).unwrap().collections;
    assert_eq!(
        collections.iter().map(|one| (one.name.as_str(), one.hadiths)).collect::<Vec<_>>(),
        [("muslim", 11), ("a40", 11)]
    );
    let books = sandbox.call(BooksRequest::default().collection("muslim".into())).unwrap().books;
    assert_eq!(books.iter().map(|one| (one.name.as_str(), one.hadiths)).collect::<Vec<_>>(), [("One", 7), ("Two", 4)]);
    assert_eq!(books[1].key, "2");
    let page =
        |book, page| sandbox.call(HadithsRequest::default().collection("muslim".into()).book(book).page(page).limit(3));
    let second = page(0, 2).unwrap();
    assert_eq!((second.total, second.hadiths.iter().map(|one| one.id).collect::<Vec<_>>()), (7, vec![4, 5, 6]));
    assert_eq!((&*second.hadiths[0].text, &*second.hadiths[0].arabic_text), ("<p>a &lt; b</p>", "<p>[نص]</p>"));
    assert!(page(2, 100_000).unwrap().hadiths.is_empty() && page(3, 1).unwrap_err().is(&NOT_FOUND));
    assert!(DATA.add_to(&store, &[("a.json", b"{}")]).unwrap_err().starts_with("a.json: missing field `metadata`"));
}

#[test]
fn every_book_is_reached_by_its_key() {
    let sandbox = Sandbox::new(service());
    sandbox.configure("sunnah.api_key", "key");
    let list =
        json!({"total": 3, "data": [{"bookNumber": "introduction"}, {"bookNumber": "35"}, {"bookNumber": "35b"}]});
    sandbox.answer_fetches(move |_| Ok(Fetched { status: 200, body: list.to_string().into(), ..Fetched::default() }));
    let books = sandbox.call(BooksRequest::default().collection("nasai".into())).unwrap().books;
    assert_eq!(books.iter().map(|book| book.key.as_str()).collect::<Vec<_>>(), ["introduction", "35", "35b"]);
    let hadiths = |key: &str| sandbox.call(HadithsRequest::default().collection("nasai".into()).book_key(key.into()));
    for book in books {
        assert_eq!(hadiths(&book.key).unwrap().book, book.id);
        assert!(sandbox.fetches().last().unwrap().url.contains(&format!("/books/{}/hadiths", book.key)));
    }
    assert!(hadiths("../1").unwrap_err().is(&NOT_FOUND));
}
