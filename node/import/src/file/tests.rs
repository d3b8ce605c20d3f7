use super::*;
use serde_json::json;

fn table() -> Value {
    json!({
        "schema": {
            "$defs": { "day": { "type": "string", "format": "date" } },
            "properties": {
                "full_name": { "type": "string" }, "zip": { "type": "string" }, "price": { "type": "number" },
                "count": { "type": ["integer", "null"] }, "active": { "type": "boolean" },
                "born": { "$ref": "#/$defs/day" }, "tags": { "type": "array" },
            },
        },
        "references": { "team": "teams cascade" },
        "fields": { "created": "created_at" },
    })
}

/// Returns each row as its record, or as `LINE: PROBLEM`.
fn read(name: &str, content: impl AsRef<[u8]>, table: &Value, args: FileArgs) -> Result<Value, String> {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join(name);
    std::fs::write(&file, content).unwrap();
    let fields = Fields::of(table, args.map.clone());
    let (source, mut rows) = (Source::open(FileArgs { file, ..args }, fields, ProgressBar::hidden())?, vec![]);
    source.each(|line, item| {
        rows.push(item.map_or_else(|why| json!(format!("{line}: {why}")), |row| row.record.into()));
        Ok(())
    })?;
    Ok(rows.into())
}

fn csv(content: impl AsRef<[u8]>) -> Result<Value, String> {
    read("a.CSV", content, &table(), FileArgs::default())
}

#[test]
fn different_formats_encodings_and_locales_give_the_same_records() {
    let expected = json!([
        { "id": "1", "full_name": "Zoë, \"Z\"", "zip": "01234", "price": 1234.5, "active": true, "born": "2024-03-14" },
        { "id": "2", "full_name": "=1+1", "zip": "90210", "price": 3, "active": false, "born": "2023-02-01" },
    ]);
    let clean = "id,full_name,zip,price,active,born\n1,\"Zoë, \"\"Z\"\"\",01234,1234.5,true,2024-03-14\n\
        2,'=1+1,90210,3,false,2023-02-01\n";
    let utf16 = |text: &str| format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<u8>>();
    let german = "sep=;\r\nKunden 2024;;;;;;\r\n;;;;;;\r\nID ;Full Name;ZIP;Price;Active;Born;\r\n\
        1;\"Zoë, \"\"Z\"\"\";01234;1.234,50;TRUE;14.03.2024;\r\n  \r\n2;=1+1; 90210 ;3,0;0;01.02.2023;\r\n;;;;;;";
    let american = "id\tFULLNAME\tzip\tprice\tactive\tborn\r1\t \"Zoë, \"\"Z\"\"\"\t01234\t1,234.5\tyes\t3/14/2024\r\
        2\t=1+1\t90210\t3E+00\tno\t2/1/2023";
    let (marked, windows_1252) = (format!("\u{feff}{clean}"), german.chars().map(|c| c as u8).collect());
    for file in [clean.into(), marked.into_bytes(), utf16(clean), german.into(), windows_1252, utf16(american)] {
        assert_eq!(csv(&file), Ok(expected.clone()), "{}", String::from_utf8_lossy(&file));
    }
    let rows = [
        r#"{"ID":1,"full_name":"Zoë, \"Z\"","zip":"01234","price":"1234.5","active":1,"born":"2024-03-14","team":""}"#,
        "{\"id\":\"2\",\"full_name\":\"=1+1\",\"zip\":90210,\"price\":3,\"active\":0,\"born\":\"1 Feb 2023\",\"tags\":null}",
    ];
    for (name, file) in [
        ("a.json", format!("\u{feff}[\n{},\n]\n", rows.join(",\n"))),
        ("a.jsonl", rows.join("\r\n\r\n")),
        ("a.txt", rows.join("\n").replace(",\"", ",\n\"")),
    ] {
        assert_eq!(read(name, &file, &table(), FileArgs::default()), Ok(expected.clone()), "{file}");
    }
}

#[test]
fn a_row_that_cannot_be_read_names_its_line_and_cause() {
    for (file, problem) in [
        ("id,price\n\"a\nb\",1\nc,12 kg", "4: price: \"12 kg\" is not a number"),
        ("id;price\na;1.234", "2: price: \"1.234\" could be 1.234 or 1234"),
        ("id,price\r\n\r\na,\"1,234\"", "3: price: \"1,234\" could be 1234 or 1.234"),
        ("id,born\na,01/02/2024", "2: born: \"01/02/2024\" could be 2024-02-01 or 2024-01-02"),
        ("id,born\na,31/01/24", "2: born: \"31/01/24\" is not a date with a four-digit year"),
        ("id,born\na,45365", "2: born: \"45365\" is a number, not a date"),
        ("id,created\na,2024-01-31 09:15", "2: created: \"2024-01-31 09:15\" has no time zone"),
        ("id,zip\na,1.23457E+11", "2: zip: \"1.23457E+11\" was rounded by a spreadsheet"),
        ("id,zip\na,1\nb,1,2", "3: the header has 2 cells, but this row has 3"),
        ("id,zip,price\na,1,1\nb,1", "3: the header has 3 cells, but this row has 2"),
        ("id,zip\na,1\nid,zip", "3: the row repeats the header"),
        ("id,zip,price\na,1,2\nTotal,,2\n", "3: the row holds totals"),
    ] {
        let rows = csv(file).unwrap();
        assert!(rows.as_array().unwrap().last().unwrap().as_str().unwrap_or("").starts_with(problem), "{file}: {rows}");
    }
    let lines = read("a.jsonl", "{\"a\":\"x\n[1]\n{\"a\":1}", &Value::Null, FileArgs::default());
    let expected =
        json!(["1: invalid JSON: EOF while parsing a string", "2: the row is not a JSON object", { "a": 1 }]);
    assert_eq!(lines, Ok(expected));
}

#[test]
fn a_broken_file_is_refused_as_a_whole() {
    let endless = format!("id,zip\na,\"{}", "x\n".repeat(3 << 20));
    for (name, file, problem) in [
        ("a.csv", &b"id,zip\na,1\nb,\"2\nc,3\n"[..], "line 3: a quote is never closed"),
        ("a.csv", b"id,zip\na,\"1\nb,\"2\"\n", "line 2: a quote is never closed"),
        ("a.csv", endless.as_bytes(), "line 2: a quote is never closed"),
        ("a.csv", b"\xef\xbb\xbfid,zip\na,1\nb,M\xfcller\n", "line 3: the text is not valid UTF-8"),
        ("a.csv", b"i\0d\0\n\0a\0", "this is binary data, or UTF-16 without a byte order mark"),
        ("a.csv", b"id,Zip,zip\n", "line 1: two columns map to the field \"zip\""),
        ("a.csv", b"id,zip,colour\n", "line 1: there is no field \"colour\""),
        ("a.csv", b" \n", "the file is empty"),
        ("a.json", b"[{\"id\":\"a\"},\n{\"id\":\nNaN}]", "line 3: invalid JSON"),
        ("a.json", b"[{\"id\":\"a\"},\n", "line 2: the file ends before the array does"),
        ("a.json", b"{\"page\":1,\"items\":[{\"id\":\"a\"}]}", "the file is one object, not a list"),
    ] {
        let refused = read(name, file, &table(), FileArgs::default()).unwrap_err();
        assert!(refused.starts_with(problem), "{refused}");
    }
    let mut open = table();
    open["schema"]["additionalProperties"] = true.into();
    let refused = read("a.csv", "a,1\nb,2\n", &open, FileArgs::default()).unwrap_err();
    assert!(refused.starts_with("line 1: no column is named like a field"), "{refused}");
}

#[test]
fn options_resolve_ambiguous_columns_encodings_numbers_and_dates() {
    let args = FileArgs {
        map: vec![("PLZ".into(), "zip".into()), ("Notiz".into(), String::new())],
        encoding: encoding("windows-1252").ok(),
        decimal: Some(numbers::Mark::Comma),
        dates: Some(dates::Order::DayFirst),
        time_zone: zone("Europe/Berlin").ok(),
        ..FileArgs::default()
    };
    let file = b"plz;Notiz;full_name;price;created\n01;x;M\xfcller;1.234;01/02/2024 9:15\n;;;;2025-04-02 09:15:00+00\n\
        ;;;;2022-01-01 10:00:00.123Z\n;;;;2024-10-27 02:30";
    let rows = read("a.csv", file, &table(), args).unwrap();
    let first = json!({ "zip": "01", "full_name": "Müller", "price": 1234, "created": "2024-02-01T08:15:00.000Z" });
    assert_eq!(rows[0], first);
    assert_eq!([&rows[1]["created"], &rows[2]["created"]], ["2025-04-02T09:15:00.000Z", "2022-01-01T10:00:00.123Z"]);
    assert!(rows[3].as_str().unwrap().contains("repeated by a clock change"));
}

#[test]
fn without_a_schema_a_column_has_a_type_only_if_all_its_cells_do() {
    let file = "Id,zip,n,ok,list,phone,ip\n1,90210,1.5,TRUE,[1],+4917,10.200.100.100\n2,01234,,false,{},4917,1\n";
    let expected = json!([
        { "id": "1", "zip": "90210", "n": 1.5, "ok": true, "list": [1], "phone": "+4917", "ip": "10.200.100.100" },
        { "id": "2", "zip": "01234", "ok": false, "list": {}, "phone": "4917", "ip": "1" },
    ]);
    assert_eq!(read("a.csv", file, &Value::Null, FileArgs::default()), Ok(expected));
}

#[test]
fn a_header_with_an_index_column_is_told_from_a_title() {
    let rows = |file: &str| read("a.csv", file, &Value::Null, FileArgs::default());
    assert_eq!(rows(",price\n0,2.5"), Ok(json!([{ "column_1": 0, "price": 2.5 }])));
    assert_eq!(rows(",Sales\nname,price\na,2.5"), Ok(json!([{ "name": "a", "price": 2.5 }])));
}

#[test]
fn excluding_the_underscore_id_column_keeps_the_id_column() {
    let args = FileArgs { map: vec![("_id".into(), String::new())], ..FileArgs::default() };
    let row = r#"{"_id":{"$oid":"65"},"id":"c1"}"#;
    assert_eq!(read("a.jsonl", row, &Value::Null, args), Ok(json!([{"id": "c1"}])));
}

#[test]
fn a_closed_table_takes_its_vector() {
    let mut closed = table();
    closed["schema"]["additionalProperties"] = false.into();
    closed["vector"] = json!({ "field": "v", "dimensions": 2 });
    for (name, file) in [("a.csv", "id,v\na,\"[0.5,2]\"\n"), ("a.jsonl", r#"{"id":"a","v":[0.5,2]}"#)] {
        assert_eq!(read(name, file, &closed, FileArgs::default()), Ok(json!([{ "id": "a", "v": [0.5, 2] }])));
    }
}
