use serde_json::json;
use service_db::internals::inner::*;
use service_db::*;

#[test]
fn a_swapped_table_replaces_the_old_one_and_continues_above_its_versions() {
    let sandbox = sdk::Sandbox::new(super::service());
    let create = |table: &str, id: &str| {
        let request = serde_json::from_value::<CreateRequest>(json!({"table": table, "record": {"id": id}}));
        sandbox.call(request.unwrap()).unwrap().version
    };
    let swap = |from: &str| sandbox.call(SwapRequest::default().from(from.into()).to("orders".into()));
    let count = || sandbox.call(CountRequest { table: "orders".into(), ..Default::default() }).unwrap().count;
    let (_, _, last) = (create("copy", "a"), create("orders", "b"), create("orders", "c"));
    assert!(swap("missing").unwrap_err().is(&NO_TABLE));
    assert_eq!(count(), 2, "a refused swap drops nothing");

    sandbox.advance(std::time::Duration::from_secs(3600));
    let table = sandbox.call(FindRequest { table: "copy".into() }).unwrap().table;
    sandbox.call(AdvanceRequest::default().table(table)).unwrap();
    swap("copy").unwrap();
    assert_eq!((count(), sandbox.call(ListTablesRequest {}).unwrap().tables), (1, vec!["orders".into()]));
    let version = create("orders", "d");
    assert!(version > last + 1_000_000);
    let changes = |after| sandbox.items(WatchRequest::default().table("orders".into()).after(after));
    assert_eq!(changes(version - 1).unwrap().len(), 1);
    assert!(changes(last).unwrap_err().is(&CHANGES_GONE) && changes(version - 2).unwrap_err().is(&CHANGES_GONE));
}
