// Try an endpoint: the request, the response, and the same call as code.

import { fill, h, prose } from "../lib/dom.js";
import { form } from "../lib/forms.js";
import { button, card, choice, dialog, field, notice, select } from "../lib/widgets.js";
import { signInDialog } from "../pages/sign-in.js";
import { formEditor, jsonEditor } from "./form.js";
import { meaning } from "./reference.js";
import { responseCard } from "./response.js";
import { isStream, snippets } from "./snippets.js";

export function explorer(context, service, endpoint) {
  const [fields, problem] = [h("div"), h("div")];
  const response = responseCard(context, service, endpoint);
  let [mode, editor] = ["Form", null];

  function edit(request) {
    editor = mode === "Form" ? formEditor(endpoint, request) : jsonEditor(request);
    fill(fields, editor.element);
  }

  /** The request; or null, and the user is told what is wrong with it. */
  function read() {
    try {
      fill(problem);
      return editor.read();
    } catch (error) {
      fill(problem, notice("bad", error.message));
      return null;
    }
  }

  function load(example) {
    edit((!endpoint.destructive && example?.request) || {});
    response.showExample(example);
  }

  function submit() {
    if (!context.caller) return signInDialog();
    const request = read();
    if (request && endpoint.destructive) confirmSend(context, service, endpoint, request, () => void response.send(request));
    else if (request && isStream(endpoint)) void response.send(request);
    else if (request) return response.send(request);
  }

  const modes = choice("Edit as", ["Form", "JSON"], mode, (chosen) => {
    const request = read();
    // What was typed stays until it can be read.
    if (!request) return void (modes.querySelector("input:not(:checked)").checked = true);
    mode = chosen;
    edit(request);
  });

  load(endpoint.examples[0]);
  const code = snippets(context, service, endpoint, () => editor.read());
  const titles = endpoint.examples.map(({ title }, index) => [String(index), title]);
  const action = !context.caller ? "Sign in to send" : isStream(endpoint) ? "Follow" : "Send";
  const clear = () => {
    edit({});
    code.update();
  };
  const request = form("stack.padded", submit,
    endpoint.destructive && notice("warn", "This call can delete data.", "The form starts empty, and you will be asked to confirm."),
    !endpoint.destructive && titles.length > 1 && field("Example", select(titles, { onchange: ({ target }) => load(endpoint.examples[target.value]) })),
    fields,
    h("div.send", problem, h("div.row", h("button.primary", action), button("Clear", clear), h("small", "Calls act on real data. Some examples need earlier ones."))),
  );
  request.oninput = code.update;
  request.onkeydown = (event) => {
    if (event.key !== "Enter" || !(event.ctrlKey || event.metaKey)) return;
    event.preventDefault();
    if (!event.repeat) request.requestSubmit();
  };
  return h("div.columns", card("Request", request, modes), h("div.stack", response.element, code.element));
}

/** Asks before a destructive call. Empty fields are listed too, because they may stand for a default target or for everything. */
function confirmSend({ caller }, service, endpoint, request, submit) {
  const name = `${service.name}.${endpoint.name}`;
  const given = ([key, value]) => h("p", h("strong", key), ": ", h("code", JSON.stringify(value)));
  const isGiven = (one) => Object.entries(request).some(([key, value]) => key === one.name && value !== "" && value !== null);
  const omitted = (one) => h("p.muted", h("strong", one.name), " is not set. ", prose(meaning(one)));
  dialog({
    title: `Send ${name}?`, action: endpoint.name, danger: true, submit,
    content: [
      h("p", prose(`${endpoint.summary} This acts on the account \`${caller.account}\` and cannot be undone.`)),
      h("div.affected", Object.entries(request).map(given), endpoint.fields.filter((one) => !isGiven(one)).map(omitted)),
    ],
  });
}
