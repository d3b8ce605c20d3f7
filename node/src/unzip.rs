//! Reads zip archives for `commons data add`. Only the whole binary links this, which keeps a first build short.

use service_support_common::workbook::File;
use service_support_data::Visit;

pub fn unzip(file: &mut dyn File, is_wanted: &dyn Fn(&str) -> bool, visit: Visit) -> Result<(), String> {
    let mut archive = zip::ZipArchive::new(file).map_err(|why| why.to_string())?;
    for index in 0..archive.len() {
        let name = archive.name_for_index(index).and_then(Result::ok).unwrap_or_default().replace('\\', "/");
        if is_wanted(&name) {
            let mut member = archive.by_index(index).map_err(|why| format!("{name}: {why}"))?;
            visit(&name, &mut member).map_err(|why| format!("{name}: {why}"))?;
        }
    }
    Ok(())
}
