//! The definition of the `search` service: its rows, endpoints, errors and examples.

pub mod analyzer;
mod any_item;
pub mod commands;
pub mod counts;
mod highlight;
pub mod matcher;
pub mod page;
mod postings;
mod query;
pub mod reindex;
pub mod rows;
pub mod rules;
pub mod shortcuts;
mod terms;

use crate::api::*;
use rows::{HEAD, LENGTHS, POSTINGS, RECEIPTS, RECORDS};
use sdk::end_user::Audience::Anybody;
use sdk::{Json, Service};

/// Returns the definition of the `search` service.
pub fn service() -> Service {
    let index = || "customers".to_string();
    let customer = |id: &str, name: &str| Record { id: id.into(), data: [("name".into(), Json(name.into()))].into() };
    let john = || customer("1", "John Doe");
    let found = Match { score: 0.980829253, highlights: [("name".into(), "<em>John</em> Doe".into())].into() };
    let unmarked = Match { score: found.score, ..Default::default() };
    let articles = || "articles".to_string();
    let rule = || "author == $user OR published == true".to_string();
    const INDEXING: &[sdk::Reason] = &[MISSING, BAD_NAME, BAD_DATA, BAD_TYPE, TOO_MANY_TERMS, ALREADY_EXISTS, FULL];
    Service::new("search", "Full-text indexes of JSON records")
        .category("storage")
        .audited(|req: DeleteIndexRequest| Some(format!("index={}", req.index)))
        .hints(HINTS)
        .row(&HEAD)
        .table(&RECORDS)
        .table(&RECEIPTS)
        .table(&POSTINGS)
        .table(&LENGTHS)
        .table(&counts::COUNTS)
        .row(&reindex::ANALYSIS)
        .row(&rules::READ_RULE)
        .command(commands::index)
        .command(commands::delete)
        .query(page::search)
        .command(commands::create_index)
        .command(commands::delete_index)
        .command(commands::index_many)
        .gather(commands::listing())
        .command(reindex::configure_index)
        .query(reindex::describe_index)
        .command(rules::set_rules)
        .query(rules::read_rules)
        .query(page::find)
        .command(reindex::reindex)
        .user_handler(Anybody, page::search_as_user)
        .refuses::<IndexRequest>(INDEXING)
        .refuses::<DeleteRequest>(&[MISSING, NOT_FOUND])
        .refuses::<DeleteIndexRequest>(&[MISSING, NOT_FOUND])
        .refuses::<IndexManyRequest>(INDEXING)
        .refuses::<ConfigureIndexRequest>(&[MISSING, BAD_LANGUAGE, NOT_FOUND])
        .refuses::<DescribeIndexRequest>(&[MISSING, NOT_FOUND])
        .refuses::<SetRulesRequest>(&[MISSING, BAD_NAME, BAD_QUERY])
        .refuses::<ReadRulesRequest>(&[MISSING, NOT_FOUND])
        .refuses::<SearchRequest>(&[MISSING, BAD_QUERY, BAD_ORDER, BAD_CURSOR, NOT_FOUND, TOO_BROAD])
        .refuses::<CreateIndexRequest>(&[MISSING, BAD_NAME, BAD_TYPE, BAD_LANGUAGE, ALREADY_EXISTS])
        .example("Create an index", CreateIndexRequest { index: index(), ..Default::default() }, CreateIndexResponse {})
        .example(
            "Index a record",
            IndexRequest { index: index(), data: john().data, id: john().id, replace: false },
            IndexResponse { record: john() },
        )
        .example(
            "Index two records at once",
            IndexManyRequest {
                index: index(),
                records: vec![customer("2", "Jane Doe"), customer("3", "Mary Roe")],
                replace: false,
            },
            IndexManyResponse { ids: vec!["2".into(), "3".into()] },
        )
        .example(
            "Find a word",
            SearchRequest {
                index: index(),
                query: "name == 'john'".into(),
                highlight: vec!["name".into()],
                ..Default::default()
            },
            SearchResponse { records: vec![john()], matches: vec![found], total: 1, ..Default::default() },
        )
        .example(
            "Search for what a person typed",
            SearchRequest::default().index(index()).text("Jöhn?".into()),
            SearchResponse { records: vec![john()], matches: vec![unmarked], total: 1, ..Default::default() },
        )
        .example("Delete a record", DeleteRequest { id: john().id, index: index() }, DeleteResponse {})
        .example(
            "List your indexes",
            ListIndexesRequest::default(),
            ListIndexesResponse {
                indexes: vec![IndexSize { name: index(), count: 2, bytes: 38 }],
                cursor: String::new(),
            },
        )
        .example("Delete the index", DeleteIndexRequest { index: index() }, DeleteIndexResponse {})
        .example(
            "Create an index that stems English words",
            CreateIndexRequest::default().index(articles()).language("english".into()),
            CreateIndexResponse {},
        )
        .example(
            "Change the language of an index",
            ConfigureIndexRequest { index: articles(), language: "de".into() },
            ConfigureIndexResponse { ready: true },
        )
        .example(
            "Describe an index",
            DescribeIndexRequest { index: articles() },
            DescribeIndexResponse { count: 0, language: "german".into(), ready: true },
        )
        .example(
            "Let end users find published articles and their own",
            SetRulesRequest::default().index(articles()).read(rule()),
            SetRulesResponse::default(),
        )
        .example("Show the rule", ReadRulesRequest { index: articles() }, ReadRulesResponse { read: rule() })
}
