//! An import keeps each value or reports it, and a second run finds the rows of the first.

use super::*;

#[tokio::test]
async fn each_value_is_kept_or_reported() -> Result<()> {
    let site = Site::start().await?;
    let properties = json!({
        "text": {"type": "string"}, "n": {"type": "number"}, "day": {"type": "string", "format": "date"},
        "at": {"type": "string", "format": "date-time"}, "kind": {"enum": ["a"]}, "words": {"type": "array"},
        "counts": {"type": "array", "items": {"type": "integer"}}, "data": {"type": ["object", "number"]},
        "public": {"type": "boolean", "default": true},
    });
    let schema = json!({"properties": properties, "additionalProperties": true});
    site.call("db/SetSchema", json!({"database": "d", "tables": {"t": {"schema": schema}}})).await?;
    for (content, flags, mut expected, warning) in [
        (r#"[{"text":12345678901234.567891}]"#, "", json!({"text": "12345678901234.567891"}), ""),
        (
            r#"[{"text":"\"","data":{"a":[0.10000000000000000001]}}]"#,
            "",
            json!({"text": "\"", "data": {"a": [0.1]}}),
            "data, line 1: a number is rounded",
        ),
        (r#"[{"n":1,"public":null}]"#, "", json!({"n": 1}), "gets the field's default"),
        (
            r#"[{"text":"6.02E+23","at":"2024-01-31T09:15:00"}]"#,
            "--time-zone UTC",
            json!({"text": "6.02E+23", "at": "2024-01-31T09:15:00.000Z"}),
            "at, line 1",
        ),
        (r#"[{"kind":"","data":"{\"a\":1}"}]"#, "", json!({"data": {"a": 1}}), "kind, line 1"),
        (r#"[{"other":"[1]"}]"#, "", json!({"other": "[1]"}), "stays text"),
        ("n\n1.00000000000000000001", "", json!({"n": 1}), "n, line 2: a number is rounded"),
        ("text,other\n  indented,'@home' is", "", json!({"text": "indented", "other": "@home' is"}), "--literal"),
        ("text,other\n  indented,'@home' is", "--literal", json!({"text": "  indented", "other": "'@home' is"}), ""),
        ("text\nNULL", "", json!({"text": "NULL"}), "--null"),
        ("text,other\n\"NULL\",NULL", "--null NULL", json!({"text": "NULL", "other": null}), ""),
        ("day\n02.03.2024", "--dates month-first", json!({"day": "2024-02-03"}), ""),
        (
            "day,at\n1948-12-08 00:00:00.000,9999-12-31 23:59:59+00",
            "",
            json!({"day": "1948-12-08", "at": "9999-12-31T23:59:59.000Z"}),
            "",
        ),
        ("day\n0001-01-01", "", json!({"day": "0001-01-01"}), ""),
        (",Sales 2024\nother,n\na,2.5", "", json!({"other": "a", "n": 2.5}), ""),
        (",n\n0,2.5", "", json!({"column_1": 0, "n": 2.5}), ""),
        (
            "words,counts\n\"{a,\"\"b \\\"\"c\"\",NULL}\",\"{1,234}\"",
            "",
            json!({"words": ["a", "b \"c", null], "counts": [1, 234]}),
            "",
        ),
    ] {
        let output = site.import("d/t", "rows.txt", content, &flags.split_whitespace().collect::<Vec<_>>())?;
        assert!(output.code == Some(0) && output.err.contains(warning), "{content}: {output:?}");
        assert_eq!(output.err.contains("warning:"), !warning.is_empty(), "{content}: {output:?}");
        let stored = site.call("db/Read", json!({"table": "d/t"})).await?["records"].take();
        (expected["id"], expected["public"]) = (stored[0]["id"].clone(), true.into());
        assert_eq!(stored, json!([expected]), "{content}");
        site.call("db/Truncate", json!({"table": "d/t"})).await?;
    }
    for (content, flags, problem) in [
        (r#"[{"at":"2024-01-31T09:15:00"}]"#, &[][..], "has no time zone"),
        (r#"[{"day":"1 Feb 2023"}]"#, &["--literal"], "must be a date"),
    ] {
        let output = site.import("d/t", "rows.txt", content, flags)?;
        assert!(output.json()?["failed"] == 1 && output.err.contains(problem), "{content}: {output:?}");
    }
    let row = |prefix: &str| (0..1001).map(|n| format!("{prefix}{n}")).collect::<Vec<_>>().join(",");
    let wide = site.import("wide", "wide.csv", &format!("{}\n{}", row("c"), row("")), &[])?;
    assert!(wide.code == Some(2) && wide.err.contains("at most 1000 cells"), "{wide:?}");
    site.node.check_no_panic()
}

#[tokio::test]
async fn a_row_without_an_id_is_found_again_when_it_is_read_differently() -> Result<()> {
    let site = Site::start().await?;
    for (table, first, second, flags, imported, existing) in [
        (
            "to_text",
            "p,q\n1.50,TRUE\n1.50,TRUE\n2.50,TRUE",
            "p,q\n1.50,TRUE\n1.50,TRUE\n2.50,TRUE\nn/a,TRUE",
            &[][..],
            1,
            3,
        ),
        ("to_numbers", "p\n1.50\nn/a", "p\n1.50\n3", &[], 1, 1),
        ("versions", "v\n1.1\nnext", "v\n1.10\n1.1\nnext", &[], 1, 2),
        ("options", "p,q\nNULL, a\n1.50,b", "p,q\nNULL, a\n1.50,b", &["--null", "NULL", "--literal"], 0, 2),
    ] {
        site.import(table, "rows.csv", first, &[])?;
        let tally = site.import(table, "rows.csv", second, flags)?.json()?;
        assert_eq!(tally, json!({"imported": imported, "existing": existing, "failed": 0}), "{table}");
    }
    // Release 0.1.2 stored this row under this id, without the null and the last zero.
    let released = json!({"id": "8d250f01-b78d-8c89-914f-57c395fd662f", "name": "1.5"});
    site.call("db/Create", json!({"table": "app/people", "record": released})).await?;
    let tally = site.import("app/people", "old.jsonl", r#"{"name":1.50,"team":null}"#, &[])?.json()?;
    assert_eq!(tally, json!({"imported": 0, "existing": 1, "failed": 0}));
    site.node.check_no_panic()
}

#[tokio::test]
async fn references_to_later_rows_are_set_and_a_second_run_keeps_edits() -> Result<()> {
    let site = Site::start().await?;
    let schema = json!({"required": ["next"], "properties": {"next": {"type": ["string", "null"]}, "note": {}}});
    let tables = json!({"t": {"schema": schema, "references": {"next": "t restrict"}}});
    site.call("db/SetSchema", json!({"database": "d", "tables": tables})).await?;
    let ring: String = (0..250).map(|n| format!("{n},{},old\n", (n + 1) % 250)).collect();
    let file = format!("id,next,note\n{ring}root,,old\nlost,nowhere,old\n");
    assert_eq!(site.import("d/t", "t.csv", &file, &[])?.json()?, json!({"imported": 251, "existing": 0, "failed": 1}));
    assert_eq!(site.call("db/Count", json!({"table": "d/t", "query": "next == null"})).await?["count"], 1);

    let edited = json!({"id": "0", "next": null, "note": "new"});
    site.import("d/t", "edit.jsonl", &edited.to_string(), &["--update"])?;
    let again = site.import("d/t", "t.csv", &file, &[])?;
    assert_eq!(again.json()?, json!({"imported": 0, "existing": 251, "failed": 1}));
    assert!(again.err.contains("warning: references, line 2"), "{again:?}");
    assert_eq!(site.records("d/t")?[0], edited);

    site.call("db/Update", json!({"table": "d/t", "id": "1", "record": {"next": null}})).await?;
    let kept = site.import("d/t", "t.csv", "id,next,note\n1,2,old\n", &[])?;
    assert_eq!(kept.json()?, json!({"imported": 0, "existing": 1, "failed": 0}));
    site.call("db/Update", json!({"table": "d/t", "id": "2", "record": {"note": "new"}})).await?;
    mentions(&site.import("d/t", "t.csv", "id,next,note\n1,2,old\n", &[])?, &["has been edited since its import"]);
    assert_eq!(site.call("db/Count", json!({"table": "d/t", "query": "next == null"})).await?["count"], 3);
    // This is what an interrupted import leaves.
    site.import("d/t", "t.csv", "id,next,note\nhalf,,old\n", &[])?;
    assert_eq!(site.import("d/t", "t.csv", "id,next,note\nhalf,2,old\n", &[])?.json()?["imported"], 1);
    site.node.check_no_panic()
}

#[tokio::test]
async fn a_bad_vector_is_reported_with_its_line_and_the_other_rows_go_on() -> Result<()> {
    let site = Site::start().await?;
    let tables = json!({"t": {"vector": {"field": "embedding", "dimensions": 3}}});
    site.call("db/SetSchema", json!({"database": "d", "tables": tables})).await?;
    let rows: String =
        (2..=301).map(|line| format!("{line};{{{},0,0}}\n", if line == 150 { 0.0 } else { 0.5 })).collect();
    let output = site.import("d/t", "t.csv", &format!("id;embedding\n{rows}"), &[])?;
    assert_eq!(output.json()?, json!({"imported": 299, "existing": 0, "failed": 1}));
    mentions(&output, &["line 150: embedding: has only zeros"]);
    site.node.check_no_panic()
}

#[tokio::test]
async fn an_env_file_sets_all_its_secrets_or_none() -> Result<()> {
    let site = Site::start().await?;
    std::fs::write(site.path(".env"), "\u{feff}export KEY='a$b'\r\nOTHER=a#b\r\n")?;
    mentions(&site.run("secret import .env", 2)?, &["line 2: OTHER has a #"]);
    assert_eq!(site.call("secret/List", json!({})).await?["keys"], json!([]));
    std::fs::write(site.path(".env"), "\u{feff}export KEY='a$b'\r\nOTHER=a #b\r\n")?;
    site.run("secret import .env", 0)?;
    assert_eq!(site.call("secret/Get", json!({"key": "KEY"})).await?["value"], "a$b");
    site.node.check_no_panic()
}
