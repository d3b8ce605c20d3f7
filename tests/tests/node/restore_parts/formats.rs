//! Restores into a cluster that has not reached the newest format.

use super::*;

async fn check_every_kind_of_restore(format: u32) -> Result<()> {
    let setup = Setup::new(Verb::Start)?.arg("--groups").arg("1").env("COMMONS_FORMATS", format!("2-{format}"));
    let node = setup.start().await?;
    let shop = node.caller().new_account("shop").await?;
    let site = Site { node, shop, store: TempDir::new()?, scratch: TempDir::new()? };
    let shop = &site.shop;
    call(shop, "db/SetSchema", json!({"database": "app", "tables": {"items": {}}})).await?;
    let write = async || {
        for table in ["orders", "app/items"] {
            call(shop, "db/Create", json!({"table": table, "record": {"size": 1}})).await?;
        }
        anyhow::Ok(())
    };
    let check = async || {
        for table in ["orders", "app/items"] {
            let counted = call(shop, "db/Count", json!({"table": table})).await?;
            ensure!(counted["count"] == 1, "{table}: {counted}");
        }
        call(shop, "space/Head", json!({"name": "docs/a"})).await
    };
    write().await?;
    call(shop, "space/Create", json!({"name": "docs/a", "object": Bytes(b"a".into())})).await?;
    site.back_up()?;
    for restores in [&["--table orders ", "--database app ", "--files docs/ "][..], &[""]] {
        write().await?;
        call(shop, "space/Delete", json!({"name": "docs/a"})).await?;
        for part in restores {
            site.restore(&format!("--account shop {part}--replace"))?;
        }
        check().await?;
    }
    site.node.check_no_panic()
}

#[tokio::test]
async fn every_kind_of_restore_works_in_format_5() -> Result<()> {
    check_every_kind_of_restore(5).await
}

#[tokio::test]
async fn every_kind_of_restore_works_in_format_6() -> Result<()> {
    check_every_kind_of_restore(6).await
}
