//! Calls that arrive while an installation changes its version.

use super::{add, assert_has, host, install, node};
use anyhow::Result;
use serde_json::json;

const FIRST: &str = "[service]\nmain = 'api.js'\n[databases.main.tables.entries]\n\
    [endpoints.Earn]\nresponse.additionalProperties = false\n";

#[tokio::test]
async fn code_is_held_to_its_own_declaration_until_the_interface_switches() -> Result<()> {
    let node = node().await?;
    let host = host(&node, "switching").await?;
    let interface = async || anyhow::Ok(host.call("package.Read", json!({"name": "a-one"})).await?["interface"].take());
    install(&host, "a-one", &[("commons.toml", FIRST), ("api.js", "export function Earn() {} // The first.")], &[])?;
    let first = interface().await?;
    let file = format!(
        "{FIRST}response.required = ['factor']\nresponse.properties.factor.type = 'integer'\nerrors.zero = 409\n\
        request.properties.factor = {{ type = 'integer', default = 2, description = 'a\u{2028}b c' }}\n[endpoints.Added]"
    );
    let code = "export function Added() {}
        export function Earn({ factor }) { if (factor === 0) throw new Refusal('zero'); return { factor } }";
    install(&host, "a-one", &[("commons.toml", &file), ("api.js", code)], &[])?;
    let second = interface().await?;

    // This is the state of a push that has deployed `main`, and has yet to switch the interface.
    host.call("package.Activate", json!({"name": "a-one", "interface": first, "breaking": true})).await?;
    assert_eq!(host.call("a-one.Earn", json!({})).await?, json!({"factor": 2}));
    for (factor, code) in [(json!(0), 409), (json!("two"), 400)] {
        assert_eq!(host.http.call("/v1/a-one/Earn", &json!({"factor": factor})).await?.code, code);
    }

    // A rollback passes through the opposite state.
    let activate = json!({"name": "a-one", "interface": second});
    host.call("package.Activate", activate.clone()).await?;
    host.done("rollback")?;
    host.call("package.Activate", activate).await?;
    assert_eq!(host.call("a-one.Earn", json!({})).await?, json!({}));
    assert_eq!(host.http.call("/v1/a-one/Added", &json!({})).await?.code, 503);
    node.check_no_panic()
}

#[tokio::test]
async fn a_call_that_a_migration_holds_up_asks_for_a_retry_which_finishes_it() -> Result<()> {
    let node = node().await?;
    let host = host(&node, "held").await?;
    let code = "export async function Earn() {
        await commons.wallet.credit({ amount: 1, reference: 'earned' });
        await commons.db.create({ table: 'main/entries', record: { points: 1 } });
    }";
    install(&host, "a-one", &[("commons.toml", FIRST), ("api.js", code)], &[])?;
    host.call("a-one.Earn", json!({})).await?;
    // The second migration fails, so the table that the first has changed stays held.
    let convert = "export const table = 'main/entries'; export const convert = () => ({ kind: 'earned' })";
    let failing = "export function migrate() { throw new Error('not yet') }";
    add(&host, "a-one", &[("migrations/1.js", convert), ("migrations/2.js", failing)], &[])?;
    assert_has(&host.refused("push")?, &["not yet"]);
    let earn = async || host.http.call_with_id("/v1/a-one/Earn", &json!({}), "one").await;
    for _ in 0..2 {
        let error = earn().await?.json()?;
        assert_eq!(json!([error["code"], error["reason"], error["outcome"]]), json!([503, "migrating", "unknown"]));
    }
    add(&host, "a-one", &[("migrations/2.js", "export function migrate() {}")], &[])?;
    host.done("push --rerun")?;
    earn().await?.done()?;
    assert_eq!(host.call("a-one.wallet.Balance", json!({})).await?["balance"], "2");
    assert_eq!(host.call("a-one.db.Count", json!({"table": "main/entries"})).await?["count"], 2);
    node.check_no_panic()
}

#[tokio::test]
async fn a_fill_converts_what_the_old_version_wrote_after_the_push_of_its_host_failed() -> Result<()> {
    let node = node().await?;
    let host = host(&node, "refilled").await?;
    let code = "export async function Earn() { await commons.db.create({ table: 'main/entries', record: { n: 1 } }) }";
    install(&host, "a-one", &[("commons.toml", FIRST), ("api.js", code)], &[])?;
    host.call("a-one.Earn", json!({})).await?;
    let fill = "export const table = 'main/entries', fills = ['twice'], convert = ({ n }) => ({ twice: 2 * n })";
    add(&host, "a-one", &[("migrations/1.js", fill)], &[])?;
    host.write("migrations/1.js", "export function migrate() { throw new Error('not yet') }")?;
    assert_has(&host.refused("push")?, &["not yet", "The previous release keeps serving"]);
    host.call("a-one.Earn", json!({})).await?;
    host.write("migrations/1.js", "export function migrate() {}")?;
    host.done("push --rerun")?;
    assert_eq!(host.call("a-one.db.Count", json!({"table": "main/entries", "query": "twice == 2"})).await?["count"], 2);
    node.check_no_panic()
}

#[tokio::test]
async fn a_package_keeps_a_dropped_field_until_the_push_of_its_host_has_switched() -> Result<()> {
    let node = node().await?;
    let host = host(&node, "dropping").await?;
    let code = "export async function Earn() { await commons.db.create({ table: 'main/entries', record: { n: 1 } }) }";
    let count = async || host.call("a-one.db.Count", json!({"table": "main/entries", "query": "n == 1"})).await;
    install(&host, "a-one", &[("commons.toml", FIRST), ("api.js", code)], &[])?;
    host.call("a-one.Earn", json!({})).await?;
    add(&host, "a-one", &[("commons.toml", &FIRST.replace("entries]", "entries]\ndropped = ['n']"))], &[])?;
    host.write("migrations/1.js", "export function migrate() { throw new Error('not yet') }")?;
    assert_has(&host.refused("push")?, &["not yet", "The previous release keeps serving"]);
    assert_eq!(count().await?["count"], 1);
    host.write("migrations/1.js", "export function migrate() {}")?;
    host.done("push --rerun")?;
    assert_eq!(count().await?["count"], 0);
    assert_has(&host.run("push")?.err, &["up to date"]);
    node.check_no_panic()
}
