//! A handler's future must be `Send`, because it may move between threads at an await.
use sdk::prelude::*;

endpoints! { demo:
    Handler Ask(AskRequest) -> AskResponse;
}

/// The request of `Ask`.
#[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct AskRequest {}

/// The reply of `Ask`.
#[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct AskResponse {}

async fn ask(cx: Cx, _: AskRequest) -> Result<AskResponse> {
    let shared = std::rc::Rc::new(());
    let answer = cx.call(AskRequest {}).await;
    drop(shared);
    answer
}

fn main() {
    Service::new("demo", "").handler(ask);
}
