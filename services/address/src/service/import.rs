//! Imports addresses from HM Land Registry's Price Paid Data, or from a CSV file with the columns of [`Record`].
//!
//! Each key consists of the postcode, a slash and a sort string. Duplicate addresses get the same key.

use crate::Record;
use service_postcode::normalize;
use service_support_data::{DataSet, Files, Pack, Rows, has_extension};

/// Postal addresses in the UK.
pub static DATA: DataSet = DataSet {
    name: "address",
    description: "HM Land Registry's Price Paid Data, or a CSV whose columns are named like the fields of the reply",
    import,
};

/// Joins the parts that are not empty.
pub fn join(parts: &[&str], separator: &str) -> String {
    parts.iter().copied().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(separator)
}

fn import(files: &mut dyn Files) -> Result<Pack, String> {
    let mut pack = Pack::default();
    files
        .each(&|path| has_extension(path, &["csv", "tsv", "txt"]), &mut |_, file| read(Rows::new(file)?, &mut pack))?;
    pack.summary = format!("{} addresses", pack.keys().len());
    if pack.keys().len() == 0 { Err("there is no .csv file with addresses".into()) } else { Ok(pack) }
}

fn read(mut rows: Rows, pack: &mut Pack) -> Result<(), String> {
    let mut has_row = rows.advance()?;
    // Price Paid Data has no header, and each row starts with an id in braces.
    let (is_price_paid, header) = (rows.cell(Some(0)).starts_with('{'), rows.names());
    if has_row && !is_price_paid {
        if !header.contains(&"postcode".into()) {
            return Err("the first line must name the columns, and `postcode` must be one of them".into());
        }
        has_row = rows.advance()?;
    }
    while has_row {
        let mut record = if is_price_paid { price_paid(&rows) } else { named(&rows, &header) };
        match normalize(&record.postcode) {
            Some(postcode) => {
                record.postcode = postcode;
                let record = complete(record);
                pack.insert(key(&record), &record);
            }
            // Sales of land have no postcode.
            None if is_price_paid => {}
            None => return Err(rows.fault(format!("{:?} is not a UK postcode", record.postcode))),
        }
        has_row = rows.advance()?;
    }
    Ok(())
}

fn price_paid(rows: &Rows) -> Record {
    let [postcode, house, flat, street, locality, town, county] =
        [3, 7, 8, 9, 10, 11, 13].map(|n| rows.cell(Some(n)).to_string());
    let building_name = house
        .split(',')
        .next()
        .filter(|name| !name.starts_with(|c: char| c.is_ascii_digit()))
        .unwrap_or_default()
        .into();
    let locality = if locality == town { String::new() } else { locality };
    Record {
        premise: join(&[&flat, &house], ", "),
        building_name,
        street,
        locality,
        town,
        county,
        postcode,
        ..Record::default()
    }
}

fn named(rows: &Rows, header: &[String]) -> Record {
    let cell = |names: &[&str]| rows.cell(header.iter().position(|name| names.contains(&name.as_str()))).to_string();
    Record {
        line_one: cell(&["lineone", "line1"]),
        line_two: cell(&["linetwo", "line2"]),
        summary: cell(&["summary"]),
        organisation: cell(&["organisation", "organization"]),
        building_name: cell(&["buildingname"]),
        premise: cell(&["premise"]),
        street: cell(&["street"]),
        locality: cell(&["locality"]),
        town: cell(&["town"]),
        county: cell(&["county"]),
        postcode: cell(&["postcode"]),
    }
}

/// Derives the address lines and the summary if the file does not provide them.
fn complete(mut record: Record) -> Record {
    if record.line_one.is_empty() && record.line_two.is_empty() {
        let house = if record.premise.is_empty() { &record.building_name } else { &record.premise };
        let street = join(&[house, &record.street], " ");
        let mut lines = [&record.organisation, &street, &record.locality].into_iter().filter(|line| !line.is_empty());
        record.line_one = lines.next().cloned().unwrap_or_default();
        record.line_two = join(&lines.map(String::as_str).collect::<Vec<_>>(), ", ");
    }
    if record.summary.is_empty() {
        record.summary = join(&[&record.line_one, &record.line_two, &record.town], ", ");
    }
    record
}

/// Orders by house number, so that 2 comes before 10.
fn key(record: &Record) -> String {
    let house = if record.premise.is_empty() { &record.line_one } else { &record.premise };
    let number = house.rsplit(|c: char| !c.is_ascii_digit()).find(|digits| !digits.is_empty()).unwrap_or_default();
    let address =
        join(&[&record.line_one, &record.line_two, &record.organisation, &record.premise], "/").to_uppercase();
    format!("{}/{number:0>6.6}{address:.200}", record.postcode)
}
