//! Moves the rules of standalone tables to the report. In format 8, end users reach only the tables of databases.

use sdk::Format;
use sdk::migration::{Step, Visit};
use sdk::prelude::*;
use service_db::internals::table::directory::{self, LABELLED};
use service_db::internals::table::losses::NAME;
use service_db::internals::table::rules::RULES;

pub(super) const STEPS: &[Step] = &[
    Step { name: "rules of standalone tables", service: "db", table: "rules", run: remove_rules },
    Step { name: "names of standalone tables", service: "db", table: "names", run: report_names },
];

fn remove_rules(tx: &mut Tx, visit: &mut Visit) -> Result<()> {
    // The tables of a database keep a copy of their rules in the same row.
    if tx.key().contains('/') {
        return Ok(());
    }
    let Some(stored) = tx.get(&RULES)? else { return Ok(()) };
    let rules = &stored.rules;
    let all = [("read", &rules.read), ("create", &rules.create), ("update", &rules.update), ("delete", &rules.delete)];
    let open = all.into_iter().filter(|(_, text)| !text.is_empty());
    let listed: Vec<String> = open.map(|(name, text)| format!("{name}: `{text}`")).collect();
    if !listed.is_empty() {
        let table = tx.get(&NAME)?.unwrap_or_else(|| format!("with the id {}", tx.key()));
        visit.closed(format!(
            "End users cannot reach the standalone table {table}. Its rules were {}. Servers and code still reach its \
             records. To open them again, move them to a table of a database, and give that table the rules.",
            listed.join(", ")
        ));
    }
    tx.delete(&RULES)
}

/// A table from before format 6 may not know its own name, so that [`remove_rules`] can report only its id.
fn report_names(tx: &mut Tx, visit: &mut Visit) -> Result<()> {
    let may_have_rules = visit.from >= Format::V4;
    if may_have_rules && tx.get(&LABELLED)?.is_none() {
        let entries = directory::entries(tx)?;
        let listed: Vec<String> = entries.into_iter().map(|(name, id)| format!("{id} is {name}")).collect();
        visit.changed(format!("This report may name standalone tables by their ids: {}.", listed.join(", ")));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use sdk::Sandbox;
    use serde_json::json;
    use service_db::Rules;
    use service_db::internals::inner::FindRequest;
    use service_db::internals::table::rules::StoredRules;

    fn visit(sandbox: &Sandbox, entity: &str, step: fn(&mut Tx, &mut Visit) -> Result<()>) -> Vec<String> {
        let mut visit = Visit::of(Format::V5);
        sandbox.change(entity, |tx| step(tx, &mut visit)).unwrap();
        visit.findings.into_iter().map(|finding| format!("{}: {}", finding.kind, finding.text)).collect()
    }

    #[test]
    fn the_rules_move_to_the_report_and_the_records_stay() {
        let sandbox = Sandbox::new(service_db::service());
        sandbox.call_json("Create", json!({"table": "diary", "record": {"id": "a"}})).unwrap();
        let head = sandbox.call(FindRequest { table: "diary".into() }).unwrap().table;
        let rules = Rules::default().read("owner == $user".into());
        sandbox.change(&head, |tx| tx.put(&RULES, &StoredRules { rules, ..Default::default() })).unwrap();

        let findings = visit(&sandbox, &head, remove_rules);
        assert_eq!(findings.len(), 1);
        assert!(["closed: ", "table diary", "read: `owner == $user`"].iter().all(|part| findings[0].contains(part)));
        assert!(sandbox.view(&head, |view| view.get(&RULES).unwrap().is_none()));
        sandbox.call_json("Get", json!({"table": "diary", "id": "a"})).unwrap();
    }

    #[test]
    fn the_tables_of_a_database_keep_their_rules() {
        let sandbox = Sandbox::new(service_db::service());
        sandbox
            .call_json("SetSchema", json!({"database": "app", "tables": {"t": {"rules": {"read": "true"}}}}))
            .unwrap();
        assert_eq!(visit(&sandbox, "app/", remove_rules), [""; 0]);
        assert_eq!(sandbox.call_json("ReadRules", json!({"table": "app/t"})).unwrap()["read"], "true");
    }
}
