//! Whether a package can be installed.

use crate::document::Map;
use crate::error::{Problem, Result};
use crate::model::kind::Kind;
use crate::model::package::Package;
use crate::model::project::{Content, Installable, Options, Project};
use crate::model::snapshot::{Compatibility, Inside, Snapshot};
use crate::model::step::Action;
use crate::testing::{TOOLS, empty_account, parse};
use crate::{plan, read};
use service_package::MAIN_FUNCTION;

const PACKAGE: &str = "[service]\nmain = 'api.js'\nneeds = ['event:Publish']\nenv.KEY = 'secret:own'";
const GRANTED: &str = "grants = ['event:Publish']";

/// Plans a new installation in an account without secrets.
fn outcome(settings: &str, breaking_changes: Vec<String>) -> Result<Action, Problem> {
    let options = Options { scopes: vec!["admin".into()], ..Options::default() };
    let package = Package { file: parse(PACKAGE), endpoints: Map::new() };
    let project = read::content::project(&TOOLS, &package.as_project(), &options).unwrap();
    let mut host = Project::outline(&TOOLS, &parse(&format!("[services.my-rooms]\n{settings}")));
    host.entries[0].content = Ok(Content::Package(Box::new(Installable { package, project })));

    let (mut account, mut inside) = (Snapshot::default(), Inside::default());
    inside.account.entries.keep((Kind::Function, vec![MAIN_FUNCTION.into()]), || Ok(None));
    inside.account.secrets.keep("own".into(), || Ok(None));
    account.entries.keep((Kind::Installation, vec!["my-rooms".into()]), || Ok(None));
    account.secrets.keep("hosts".into(), || Ok(None));
    account.compatibility.keep("my-rooms".into(), || Ok(Compatibility { breaking_changes }));
    account.installations.keep("my-rooms".into(), || Ok(inside));
    let mut plan = plan::push::plan(&host, &account, &options, &empty_account(&options.scopes)).unwrap();
    plan.mistakes.pop().map_or(Ok(plan.steps[0].action), |mistake| Err(mistake.problem))
}

#[test]
fn an_installation_needs_its_grants_and_secrets() {
    let breaking = || vec!["Book is removed".to_string()];
    let place = || "env.KEY".to_string();
    let in_package = Problem::MissingSecretInInstallation {
        place: place(),
        key: "own".into(),
        name: "my-rooms".into(),
        exists: false,
    };
    // The rows are in the order in which the problems take precedence.
    for (grants, env, changes, expected) in [
        ("", "env.KEY = 'secret:hosts'", breaking(), Err(Problem::Ungranted(vec!["event:Publish".into()]))),
        (
            GRANTED,
            "env.KEY = 'secret:hosts'",
            breaking(),
            Err(Problem::MissingSecret { place: place(), key: "hosts".into() }),
        ),
        (GRANTED, "", breaking(), Err(Problem::BreaksCallers { name: "my-rooms".into(), changes: breaking() })),
        (GRANTED, "", vec![], Err(in_package)),
        (GRANTED, "env.KEY = 'plain'", vec![], Ok(Action::Create)),
    ] {
        assert_eq!(outcome(&format!("{grants}\n{env}"), changes), expected);
    }
}
