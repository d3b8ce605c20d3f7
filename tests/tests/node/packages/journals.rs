//! Retries of code whose calls cross the border of an installation.

use super::{host, install, node};
use anyhow::Result;
use serde_json::json;

const FILE: &str = "[service]\nmain = 'api.js'\n[endpoints.Raise]\n[endpoints.Check]\nreads = true\n";
const MAIN: &str = "
const has = async (key) => (await commons.cache.listKeys()).keys.includes(key);
export const Check = async () => ({ allowed: !(await has('cancelled')) });
export async function Raise() {
  const [db, jam] = [commons.service('host.db'), { table: 'shop/items', id: 'jam' }];
  const [{ price }] = (await db.read(jam)).records;
  if ((await db.get(jam)).record.price !== price) throw new Error('Get and Read differ');
  await commons.wallet.credit({ amount: 1, reference: 'raised' });
  if (!(await has('ready'))) throw new Error('not yet');
  await db.update({ ...jam, record: { price: price + 1 } });
}";
const CALLER: &str = "export default async () => {
  const { allowed } = await commons.service('a-one').check();
  await commons.service('a-one').check(); // If this counted as a write, the journal would keep the first reply.
  if (!(await commons.cache.listKeys()).keys.length) throw new Error('not yet');
  return { allowed };
}";

#[tokio::test]
async fn a_retry_asks_an_endpoint_that_only_reads_again() -> Result<()> {
    let node = node().await?;
    let host = host(&node, "asking").await?;
    install(&host, "a-one", &[("commons.toml", FILE), ("api.js", MAIN)], &[])?;
    let mistyped = json!({"name": "export", "runtime": "js", "source": CALLER, "scopes": ["cache-read"]});
    assert!(host.http.call("/v1/function/Deploy", &mistyped).await?.text().contains("write cache:read"));
    let caller = json!({"name": "export", "runtime": "js", "source": CALLER, "scopes": ["cache", "a-one"]});
    host.call("function.Deploy", caller).await?;
    let export = async || host.http.call_with_id("/v1/function/Call", &json!({"name": "export"}), "one").await;
    assert!(export().await?.text().contains("not yet"));
    host.call("a-one.cache.Set", json!({"key": "cancelled", "value": "yes"})).await?;
    host.call("cache.Set", json!({"key": "ready", "value": "yes"})).await?;
    assert_eq!(export().await?.done()?["response"], json!({"allowed": false}));
    node.check_no_panic()
}

#[tokio::test]
async fn a_retry_writes_no_value_from_before_a_migration_of_the_host() -> Result<()> {
    let node = node().await?;
    let host = host(&node, "migrated").await?;
    host.write("commons.toml", "name = 'host'\n[databases.shop.tables.items]\n")?;
    install(&host, "a-one", &[("commons.toml", FILE), ("api.js", MAIN)], &["db:Read", "db:Update"])?;
    host.call("db.Create", json!({"table": "shop/items", "record": {"id": "jam", "price": 5}})).await?;
    let raise = async || host.http.call_with_id("/v1/a-one/Raise", &json!({}), "one").await;
    assert!(raise().await?.text().contains("not yet"));
    let cents = "export const table = 'shop/items'; export const convert = ({ price }) => ({ price: price * 100 })";
    host.write("migrations/1.js", cents)?;
    host.done("push")?;
    host.call("a-one.cache.Set", json!({"key": "ready", "value": "yes"})).await?;
    raise().await?.done()?;
    assert_eq!(host.call("db.Read", json!({"table": "shop/items"})).await?["records"][0]["price"], 501);
    assert_eq!(host.call("a-one.wallet.Balance", json!({})).await?["balance"], "1");
    node.check_no_panic()
}
