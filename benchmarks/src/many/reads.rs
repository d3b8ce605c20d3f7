//! The reads of the case `many`, as each of the three systems expresses them.

use crate::stores::call::Call;
use serde_json::{Value, json};

pub const TABLE: &str = "app/notes";

/// A read whose answer is a number. The other systems must give the same one as SQLite.
pub struct Read {
    pub what: &'static str,
    pub is_end_user: bool,
    /// The answer is the first line of the result.
    pub sql: String,
    /// The call, and a JSON pointer to the answer in its reply.
    pub ours: (Call, &'static str),
    pub pocketbase: Option<(Call, &'static str)>,
}

fn read(what: &'static str, endpoint: &str, mut request: Value, answer: &'static str, sql: &str) -> Read {
    request["table"] = TABLE.into();
    let ours = (Call::post(format!("/v1/db/{endpoint}"), &request), answer);
    Read { what, is_end_user: false, sql: format!("{sql};"), ours, pocketbase: None }
}

fn in_sql(what: &'static str, sql: &str) -> Read {
    let ours = (Call::post("/v1/db/Sql", &json!({"database": "app", "sql": sql})), "/rows/0/0");
    Read { what, is_end_user: false, sql: format!("{sql};"), ours, pocketbase: None }
}

impl Read {
    fn by_end_user(self) -> Read {
        Read { is_end_user: true, ..self }
    }

    fn in_pocketbase(self, query: &str, answer: &'static str) -> Read {
        Read { pocketbase: Some((Call::get(format!("/api/collections/notes/records?{query}")), answer)), ..self }
    }
}

pub fn all(user: &str) -> Vec<Read> {
    let own = format!("owner = '{user}'");
    let search = |what, condition: &str| {
        let sql = format!(
            "SELECT count(*) OVER () FROM words JOIN notes ON notes.rowid = words.rowid \
             WHERE words MATCH 'word3x' {condition} ORDER BY rank LIMIT 25"
        );
        read(what, "Search", json!({"text": "word3x"}), "/total", &sql)
    };
    let low = json!({"query": "score < 1000"});
    let best = "SELECT score FROM notes ORDER BY score DESC LIMIT 25";
    let sorted = json!({"orderBy": "score", "order": "desc"});
    vec![
        in_sql("SQL for one record by its id", "SELECT score FROM notes WHERE id = 'n77'"),
        in_sql("SQL for one folder by an index", "SELECT sum(score) FROM notes WHERE folder = 'f0'"),
        read("a count without an index", "Count", low, "/count", "SELECT count(*) FROM notes WHERE score < 1000")
            .in_pocketbase("perPage=1&filter=score%3C1000", "/totalItems"),
        read("a sort without an index", "Read", sorted, "/records/0/score", best)
            .in_pocketbase("perPage=25&sort=-score&skipTotal=1", "/items/0/score"),
        read("a user's count", "Count", json!({}), "/count", &format!("SELECT count(*) FROM notes WHERE {own}"))
            .by_end_user()
            .in_pocketbase("perPage=1", "/totalItems"),
        search("a search for a common word", ""),
        search("a user's search", &format!("AND {own}"))
            .by_end_user()
            .in_pocketbase("perPage=25&filter=text~%27word3x%27", "/totalItems"),
    ]
}
