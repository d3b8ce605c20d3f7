//! Finds out how the numbers of each column count time.

use super::model::{Reading, Table};
use crate::file::epochs::{Count, Stated};

/// Recognises the libraries that write all their times in one way by the tables that they add.
fn of_library(tables: &[Table]) -> Option<Count> {
    let has = |name: &str| tables.iter().any(|table| table.source == name);
    let core_data = (has("Z_PRIMARYKEY") && has("Z_METADATA")).then_some(Count::CoreData);
    core_data.or(has("_prisma_migrations").then_some(Count::Milliseconds))
}

/// Says for each column how it counts. The option for a column comes first, then the one for all, the column's default
/// and the library.
pub fn assign(tables: &mut [Table], stated: &[Stated]) -> Result<(), String> {
    let of_library = of_library(tables);
    let for_all = stated.iter().rfind(|option| option.column.is_none()).map(|option| option.count);
    for column in tables.iter_mut().flat_map(|table| &mut table.columns) {
        column.count = for_all.or(column.count).or(of_library);
    }
    for (name, count) in stated.iter().filter_map(|option| Some((option.column.as_ref()?, option.count))) {
        let named = tables.iter_mut().find_map(|Table { source, columns, .. }| {
            columns.iter_mut().find(|column| format!("{source}.{}", column.source).eq_ignore_ascii_case(name))
        });
        let column = named.ok_or_else(|| format!("--times names {name:?}, but there is no such TABLE.COLUMN"))?;
        (column.count, column.readings) = (Some(count), vec![Reading::Time]);
    }
    Ok(())
}
