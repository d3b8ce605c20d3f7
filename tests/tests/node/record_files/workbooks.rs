//! `commons db import` and `db.ReadWorkbook` read Excel workbooks. `tests/peers` has those that real programs write.

use super::*;
use base64::prelude::{BASE64_STANDARD, Engine};

/// Writes a workbook with these sheets. Style 1 shows a date, and style 2 five digits.
const WRITE: &str = r#"
import sys, zipfile
kinds, sheets = "http://schemas.openxmlformats.org/officeDocument/2006/relationships", list(enumerate(sys.argv[2:]))
link = lambda id, kind, target: f'<Relationship Id="{id}" Type="{kinds}/{kind}" Target="{target}"/>'
with zipfile.ZipFile(sys.argv[1], "w", zipfile.ZIP_DEFLATED) as file:
    file.writestr("_rels/.rels", f"<Relationships>{link('a', 'officeDocument', 'xl/workbook.xml')}</Relationships>")
    names = "".join(f'<sheet name="Sheet{at}" r:id="{at}"/>' for at, _ in sheets)
    file.writestr("xl/workbook.xml", f"<workbook><sheets>{names}</sheets></workbook>")
    links = "".join(link(at, "worksheet", f"worksheets/{at}.xml") for at, _ in sheets)
    file.writestr("xl/_rels/workbook.xml.rels", f"<Relationships>{links}</Relationships>")
    file.writestr("xl/styles.xml", """<styleSheet><numFmts><numFmt numFmtId="164" formatCode="00000"/></numFmts>
        <cellXfs><xf numFmtId="0"/><xf numFmtId="14"/><xf numFmtId="164"/></cellXfs></styleSheet>""")
    for at, rows in sheets:
        rows = " " * (33 << 20) if rows == "huge" else rows
        file.writestr(f"xl/worksheets/{at}.xml", f"<worksheet><sheetData>{rows}</sheetData></worksheet>")
"#;

impl Site {
    fn workbook(&self, sheets: &[&str]) -> Result<String> {
        let output = Command::new("python3").args(["-c", WRITE, &self.path("a.xlsx")]).args(sheets).output()?;
        anyhow::ensure!(output.status.success(), "{output:?}");
        Ok(BASE64_STANDARD.encode(std::fs::read(self.path("a.xlsx"))?))
    }
}

/// Returns a row that begins in column B. A cell is XML, or else a text.
fn row(cells: &[&str]) -> String {
    let cell =
        |cell: &&str| if cell.starts_with('<') { cell.to_string() } else { format!("<c t='str'><v>{cell}</v></c>") };
    format!("<row><c/>{}</row>", cells.iter().map(cell).collect::<String>())
}

#[tokio::test]
async fn cells_keep_their_types_and_one_without_a_value_names_its_row() -> Result<()> {
    let site = Site::start().await?;
    let rows = [
        row(&["Customers"]),
        row(&["ID", "Zip", "Code", "Price", "Born"]),
        row(&["<c><v>1</v></c>", "<c s='2'><v>1067</v></c>", "12", "<c><v>1.234</v></c>", "<c s='1'><v>45322</v></c>"]),
        row(&["b", "<c/>", "13", "1.250,50"]),
        row(&["c", "<c/>", "<c/>", "<c t='e'><v>#DIV/0!</v></c>"]),
        row(&["d", "<c/>", "<c/>", "<c><f>1+1</f><v/></c>"]),
        row(&["<c><v>1234567890123450000</v></c>"]),
    ];
    let properties =
        json!({"zip": {"type": "string"}, "code": {}, "price": {"type": "number"}, "born": {"format": "date"}});
    site.call("db/SetSchema", json!({"database": "d", "tables": {"t": {"schema": {"properties": properties}}}}))
        .await?;
    let content = site.workbook(&[&rows.concat(), &row(&["Notes"])])?;
    mentions(&site.run("db import d/t a.xlsx", 2)?, &["Sheet1", "--sheet"]);
    let output = site.run("db import d/t a.xlsx --sheet sheet0", 1)?;
    mentions(
        &output,
        &["line 5: price: the cell has the error #DIV/0!", "line 6: price: the cell has a formula", "rounded"],
    );
    let first = json!({"id": "1", "zip": "01067", "code": "12", "price": 1.234, "born": "2024-01-31"});
    assert_eq!(site.records("d/t")?, json!([first, {"id": "b", "code": "13", "price": 1250.5}]));

    let read = site.call("db/ReadWorkbook", json!({"content": content, "sheet": "Sheet0"})).await?;
    assert_eq!(read["rows"][2], json!({"number": 3, "cells": [null, 1, "01067", "12", 1.234, "2024-01-31"]}));
    let month = row(&["item", "cost"]) + &row(&["Rent", "900"]);
    site.workbook(&[&month, &month, &(month.clone() + &row(&["a", "b", "c"]))])?;
    for sheet in ["Sheet0", "Sheet1"] {
        assert_eq!(site.run(&format!("db import costs a.xlsx --sheet {sheet}"), 0)?.json()?["imported"], 1);
    }
    mentions(&site.run("db import costs a.xlsx --sheet Sheet2", 2)?, &["line 3 has a value in a column that line 1"]);
    let huge = site.call("db/ReadWorkbook", json!({"content": site.workbook(&["huge"])?})).await.unwrap_err();
    assert!(huge.to_string().contains("too large once it is unpacked"), "{huge}");
    for (content, cause) in [(b"PK\x03\x04", "not a readable .xlsx workbook"), (b"\xd0\xcf\x11\xe0", "has a password")]
    {
        std::fs::write(site.path("a.xlsx"), content)?;
        mentions(&site.run("db import d/t a.xlsx", 2)?, &[cause]);
    }
    site.node.check_no_panic()
}
