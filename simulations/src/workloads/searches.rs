//! Checks that a search on any node, immediately after a write, finds the records that contain a word and none that no
//! longer do.

use super::{must_succeed, violation};
use crate::run::Run;
use sdk::Json;
use services::search::{DeleteRequest, IndexRequest, SearchRequest};
use std::collections::BTreeMap;

const INDEX: &str = "i";

pub async fn run(run: Run) -> Result<(), String> {
    let (client, mut words) = (run.client(run.account()), BTreeMap::<String, String>::new());
    while run.goes_on() {
        let (id, word) = (run.between(0, 5).to_string(), format!("w{}", run.between(0, 2)));
        let before = words.remove(&id);
        if before.as_ref() == Some(&word) {
            must_succeed("a delete", client.call(DeleteRequest { index: INDEX.into(), id }).await)?;
        } else {
            let data = [("text".into(), Json(format!("with {word}").into()))].into();
            let request = IndexRequest { index: INDEX.into(), id: id.clone(), data, replace: before.is_some() };
            must_succeed("a record", client.call(request).await)?;
            words.insert(id, word.clone());
        }
        for word in before.into_iter().chain([word]) {
            let request =
                SearchRequest { index: INDEX.into(), query: format!("text == '{word}'"), ..Default::default() };
            let found = must_succeed("a search", client.call(request).await)?.records;
            if !found.iter().map(|record| &record.id).eq(words.keys().filter(|id| words[*id] == word)) {
                return violation(format!("the search for {word} found {found:?}, but the records are {words:?}"));
            }
        }
        run.pause(500).await;
    }
    Ok(())
}
