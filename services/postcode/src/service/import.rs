//! Imports the ONS Postcode Directory, the National Statistics Postcode Lookup, or a plain CSV file.
//!
//! The ONS files name areas by code. The names are in small CSV files of the same archive, so those are read first.
//! Records are keyed by postcode. Keys that start with `#` count and index them, for drawing one at random.

use crate::normalize;
use serde::{Deserialize, Serialize};
use service_support_data::{DataSet, Files, Pack, Rows, has_extension};
use std::collections::BTreeMap;

/// The postcodes of the UK.
pub static DATA: DataSet = DataSet {
    name: "postcode",
    description: "The ONS Postcode Directory or NSPL as its .zip, or a CSV with postcode, latitude, longitude, country, \
                  region, district and ward",
    import,
};

pub const COUNT_KEY: &str = "#count";
/// One in this many postcodes gets an index record. The index is used to draw a postcode at random.
pub const INDEX_STEP: usize = 256;

/// Returns the key of the index record for the nearest indexed postcode at or before position `n`.
pub fn index_key(n: usize) -> String {
    format!("#{:06}", n / INDEX_STEP)
}

/// A postcode, the names of its country, region, district and ward, and its latitude and longitude.
#[derive(Serialize, Deserialize)]
pub struct Place(pub String, pub [String; 4], pub Option<(f64, f64)>);

/// The possible column names for the country, region, district and ward. Since 2025 the ONS includes a year in these
/// names, as in `lad25cd`. The year is ignored.
const AREAS: [&[&str]; 4] = [
    &["country", "ctry", "ctrycd"],
    &["region", "rgn", "rgncd"],
    &["district", "oslaua", "laua", "ladcd"],
    &["ward", "osward", "wdcd"],
];

fn import(files: &mut dyn Files) -> Result<Pack, String> {
    // The archives hold the postcodes twice, once in one file and once split by area.
    let is_csv = |path: &str| has_extension(path, &["csv", "tsv"]) && !path.contains("multi_csv/");
    let mut names = BTreeMap::new();
    files.each(&is_csv, &mut |_, file| read_names(Rows::new(file)?, &mut names))?;
    let mut pack = Pack::read(files, is_csv, |pack, path, file| read_postcodes(path, Rows::new(file)?, &names, pack))?;
    let count = pack.keys().len();
    if count == 0 {
        return Err("there is no .csv file with postcodes, which needs a header with `postcode` or `pcds`".into());
    }
    let index: Vec<String> = pack.keys().step_by(INDEX_STEP).cloned().collect();
    index.iter().enumerate().for_each(|(n, postcode)| pack.insert(index_key(n * INDEX_STEP), postcode));
    pack.insert(COUNT_KEY, &count);
    pack.summarize(format!("{count} postcodes"));
    Ok(pack)
}

fn header(rows: &mut Rows) -> Result<Vec<String>, String> {
    rows.advance()?;
    Ok(rows.names().iter().map(|name| name.replace(|c: char| c.is_ascii_digit(), "")).collect())
}

fn column(header: &[String], names: &[&str]) -> Option<usize> {
    names.iter().find_map(|name| header.iter().position(|known| known == name))
}

/// Reads a table of codes and names, whose columns are called like `LAD25CD` and `LAD25NM`.
fn read_names(mut rows: Rows, names: &mut BTreeMap<String, String>) -> Result<(), String> {
    let header = header(&mut rows)?;
    let pair = |area: &str| column(&header, &[&format!("{area}cd")]).zip(column(&header, &[&format!("{area}nm")]));
    let pairs: Vec<_> = ["ctry", "rgn", "gor", "lad", "wd"].into_iter().filter_map(pair).collect();
    while !pairs.is_empty() && rows.advance()? {
        names.extend(pairs.iter().map(|(code, name)| (rows.cell(Some(*code)).into(), rows.cell(Some(*name)).into())));
    }
    Ok(())
}

fn read_postcodes(path: &str, mut rows: Rows, names: &BTreeMap<String, String>, pack: &mut Pack) -> Result<(), String> {
    let header = header(&mut rows)?;
    let Some(postcodes) = column(&header, &["pcds", "postcode"]) else {
        pack.note("files without a postcode column", path.rsplit('/').next().unwrap_or(path));
        return Ok(());
    };
    let (areas, terminated) = (AREAS.map(|names| column(&header, names)), column(&header, &["doterm", "terminated"]));
    let position = [column(&header, &["lat", "latitude"]), column(&header, &["long", "longitude", "lon", "lng"])];
    let used: Vec<usize> = areas.into_iter().chain(position).chain([Some(postcodes), terminated]).flatten().collect();
    for n in (0..header.len()).filter(|n| !used.contains(n)) {
        pack.note("columns ignored", format!("{:?}", rows.cell(Some(n))));
    }
    while rows.advance()? {
        pack.check_row(&rows, header.len())?;
        if !rows.cell(terminated).is_empty() {
            pack.note("terminated postcodes skipped", rows.cell(Some(postcodes)));
            continue;
        }
        let typed = rows.cell(Some(postcodes));
        let postcode = normalize(typed).ok_or_else(|| rows.fault(format!("{typed:?} is not a UK postcode")))?;
        let [country, region, district, ward] =
            areas.map(|area| name(rows.cell(area), names).map_err(|why| rows.fault(why)));
        let [latitude, longitude] = position.map(|column| coordinate(rows.cell(column)).map_err(|why| rows.fault(why)));
        // The ONS gives a latitude of 99.999999 to a postcode without a position.
        let point = latitude?.zip(longitude?).filter(|(latitude, _)| latitude.abs() <= 90.0);
        pack.insert(&postcode, &Place(postcode.clone(), [country?, region?, district?, ward?], point));
    }
    Ok(())
}

/// Returns the name for an area code such as `E09000033`. Text that is not a code is returned unchanged.
fn name(cell: &str, names: &BTreeMap<String, String>) -> Result<String, String> {
    let digits = cell.get(1..).filter(|digits| digits.len() == 8 && digits.bytes().all(|c| c.is_ascii_digit()));
    match (digits, names.get(cell)) {
        (None, _) => Ok(cell.into()),
        // This code stands for "does not apply", such as the region of a place in Wales.
        (Some("99999999"), _) => Ok(String::new()),
        (_, Some(name)) => Ok(name.clone()),
        (_, None) if names.is_empty() => Err(format!("no file has a name for area {cell}: add the whole archive")),
        (_, None) => Ok(cell.into()),
    }
}

fn coordinate(cell: &str) -> Result<Option<f64>, String> {
    let number = cell.replace(',', ".").parse().ok().filter(|number: &f64| number.abs() <= 180.0);
    if number.is_some() || cell.is_empty() { Ok(number) } else { Err(format!("{cell:?} is not a coordinate")) }
}
