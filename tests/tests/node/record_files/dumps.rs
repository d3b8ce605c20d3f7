//! The files of other systems are read, or refused with a recipe.

use super::*;

#[tokio::test]
async fn a_dump_is_refused_with_its_recipe_before_anything_is_written() -> Result<()> {
    let site = Site::start().await?;
    for (content, recipe) in [
        ("--\n-- PostgreSQL database dump\n--\n\nSET lock_timeout = 0;\n", "psql DATABASE -f FILE"),
        ("PGDMP\u{1}\u{e}\0", "pg_restore"),
        ("-- MySQL dump 10.13\n/*!40101 SET NAMES utf8 */;\n", "json_object"),
        ("\u{feff}/* Mine */\r\nPRAGMA foreign_keys=OFF;\r\nCREATE TABLE t (a);", "sqlite3 data.db < FILE"),
        (r#"{"__collections__": {"posts": {"a": {"__collections__": {}}}}}"#, r#"'."__collections__"."posts" | to"#),
    ] {
        let output = site.import("t", "dump", content, &[])?;
        assert!(output.code == Some(2) && output.err.replace("\\\"", "\"").contains(recipe), "{output:?}");
    }
    assert_eq!(site.call("db/Count", json!({"table": "t"})).await?["count"], 0);
    site.call("db/SetSchema", json!({"database": "d", "tables": {"t": {}}})).await?;
    for (content, recipe) in [
        (r#"{"a": {"n": 1}, "b": {"n": 2}}"#, "jq -c 'to_entries[]"),
        (r#"{"posts": {"a": {"n": 1}}}"#, r#"jq -c '."posts" | to_entries[]"#),
    ] {
        for table in ["d/t", "t"] {
            let output = site.import(table, "objects", content, &[])?;
            assert!(output.code == Some(2) && output.err.replace("\\\"", "\"").contains(recipe), "{output:?}");
        }
    }
    assert_eq!(site.call("db/Count", json!({"table": "d/t"})).await?["count"], 0);
    for row in ["Set name;Use;\na;b;", r#"[{"size": {"width": 1}, "owner": {"name": "Kim"}}]"#] {
        assert_eq!(site.import("t", "row", row, &[])?.json()?["imported"], 1);
    }
    assert_eq!(site.import("t", "rates.csv", "Drop type code,Rate\na,1\n", &[])?.json()?["imported"], 1);
    site.node.check_no_panic()
}

#[tokio::test]
async fn dates_of_json_and_users_of_firebase_are_converted() -> Result<()> {
    let site = Site::start().await?;
    let schema = json!({"properties": {"day": {"format": "date"}, "at": {"format": "date-time"}}});
    site.call("db/SetSchema", json!({"database": "d", "tables": {"t": {"schema": schema}}})).await?;
    let rows = json!([{"id": 1, "day": "05/07/1996", "at": {"_seconds": 1, "_nanoseconds": 5}}, {"id": 2, "day": "24/07/1996"}]);
    let output = site.import("d/t", "t.json", &rows.to_string(), &[])?;
    assert_eq!(
        site.records("d/t")?[0],
        json!({"id": "1", "day": "1996-07-05", "at": "1970-01-01T00:00:01.000000005Z"})
    );
    mentions(&output, &["compare as text"]);

    let users = json!([
        {"localId": "f1", "email": "a@example.com", "emailVerified": true, "disabled": true, "displayName": "Al",
            "createdAt": "1600000000999", "passwordHash": "c2NyeXB0", "salt": "AA=="},
        {"localId": "f2", "createdAt": "1600000000999"},
    ]);
    std::fs::write(site.path("users.json"), users.to_string())?;
    mentions(&site.run("user import users.json", 0)?, &["must reset the password", "guest"]);
    let user = site.call("user/Read", json!({"id": "f1"})).await?["account"].take();
    assert_eq!([&user["suspended"], &user["verified"]], [true; 2]);
    assert_eq!([&user["created"], &user["profile"]["name"]], ["1600000000", "Al"]);
    site.node.check_no_panic()
}
