//! An installation reads the current values of the secrets that its installer has given it, and no others.

use super::{add, assert_has, host, node};
use anyhow::Result;
use serde_json::json;

const PACKAGE: &str = "[service]\nmain = 'api.js'\nenv.KEY = ''\n\
    [endpoints.Show]\nreads = true\nresponse.properties.text.type = 'string'\n";
const API: &str = "const read = (key) => commons.secret.get({ key }).then(({ value }) => value, () => '-');
export async function Show() {
    const keys = ['commons-host/key', 'key', 'commons-host/other', 'commons-host/key/../other', 'commons-host/key2'];
    return { text: [process.env.KEY ?? '-', ...await Promise.all(keys.map(read))].join(' ') };
}";

#[tokio::test]
async fn an_installation_reads_the_current_value_of_its_secrets_and_no_others() -> Result<()> {
    let node = node().await?;
    let host = host(&node, "rotation").await?;
    let set = async |key: &str, value: &str| host.call("secret.Set", json!({ "key": key, "value": value })).await;
    let shown = async || anyhow::Ok(host.call("a-one.Show", json!({})).await?["text"].take());
    for (key, value) in [("key", "first"), ("key2", "private"), ("other", "private")] {
        set(key, value).await?;
    }
    add(&host, "a-one", &[("commons.toml", PACKAGE), ("api.js", API)], &[])?;
    host.done("push")?;
    let without = std::fs::read_to_string(host.folder.join("commons.toml"))?;
    host.write("commons.toml", format!("{without}env.KEY = 'secret:key'\n"))?;
    assert_has(&host.done("push")?, &["it reads the secret key at each call"]);
    assert_eq!(shown().await?, "first first - - - -");
    assert_eq!(host.call("a-one.secret.List", json!({ "prefix": "commons-host/" })).await?["keys"], json!([]));
    set("key", "third").await?;
    assert_eq!(shown().await?, "third third - - - -");

    let installer = node.caller().new_token("rotation", &["package"]).await?;
    let refused = installer.call("/v1/package/Prepare", &json!({ "name": "a-one", "secrets": ["other"] })).await?;
    assert_has(&refused.text(), &["lacks the scope secret:read"]);

    host.write("commons.toml", without)?;
    assert_has(&host.done("push")?, &["it can no longer read the secret key"]);
    assert_eq!(shown().await?, "- - - - - -");
    host.done("rollback")?;
    assert_eq!(shown().await?, "third third - - - -");
    node.check_no_panic()
}
