//! Tests the values that differ between environments.

use super::*;

const FILE: &str = "\u{feff}[functions.show]\r
file = 'show.js'\r
env = { SHARED = 'yes', MODE = 'local' }\r
[environments.staging]\r
[environments.production.functions.show]\r
env.MODE = 'live'\r
[environments.broken.functions.show]\r
schedule = 'every day'\r
";

#[tokio::test]
async fn an_account_takes_only_the_values_of_its_environment() -> Result<()> {
    let node = node().await?;
    let project = Project::new(&node, "shop").await?;
    project.write("commons.toml", FILE)?;
    project.write("show.js", "export default () => ({ env: `${process.env.SHARED} ${process.env.MODE}` })")?;
    let shown = || project.call("function.Call", json!({ "name": "show" }));

    assert_has(&project.refused("push --env prodution")?, &["has no [environments.prodution]", "production"]);
    assert_has(&project.refused("push --env broken")?, &["commons.toml:8:", "schedule"]);
    project.done("push --env staging --dry-run")?;
    project.done("push")?;
    for mistaken in ["push --env production", "push --env production --dry-run"] {
        assert_has(&project.refused(mistaken)?, &["pushed to without --env", "--force"]);
    }
    project.done("push --env production --force")?;
    for mistaken in ["push", "push --env staging", "push --dry-run"] {
        assert_has(&project.refused(mistaken)?, &["Pass --env production"]);
    }
    assert_eq!(shown().await?["response"]["env"], "yes live");

    project.done("push --env staging --force")?;
    assert_eq!(shown().await?["response"]["env"], "yes local");
    assert_has(&project.refused("push --env production")?, &["Pass --env staging"]);

    project.write("commons.toml", "[environments.staging]\nname = 'other'")?;
    assert_has(&project.refused("push --env staging")?, &["cannot change the project's name"]);
    Ok(())
}
