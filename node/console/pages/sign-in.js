// Asks for a token, and keeps it only once the node has accepted it.

import { send, session } from "../lib/api.js";
import { fill, h, href } from "../lib/dom.js";
import { form } from "../lib/forms.js";
import { dialog, field, heading, input, notice } from "../lib/widgets.js";

export function signIn(reason) {
  const problem = h("div", reason && notice("warn", reason));
  const submit = (values) => accept(values).catch((error) => fill(problem, notice("bad", error.message, error.body?.hint)));
  return form("card.padded.stack.sign-in", submit,
    heading("Sign in", `to the cluster at ${location.host}`),
    tokenField(),
    problem,
    h("button.primary", "Sign in"),
    h("p.muted", "No token yet? ", h("a", { href: href("services") }, "Browse the services"), "."),
  );
}

export const signInDialog = () => dialog({ title: "Sign in", content: tokenField(), action: "Sign in", submit: accept });

function tokenField() {
  const help = "The operator’s token is in the file `token` in a node’s data directory. The console stores it for this tab only.";
  return field("Token", input({ name: "token", type: "password", placeholder: "cmn_…", required: true }), help);
}

async function accept(values) {
  const token = values.token.trim();
  if (!/^[!-~]+$/.test(token)) throw new Error("A token contains only ASCII characters and no spaces.");
  await send("/v1/account/Whoami", { token, body: {} }).catch((error) => {
    if (error.code === 401) error.message = "This token is not accepted. It may be mistyped, expired or revoked.";
    throw error;
  });
  session.change(token);
}
