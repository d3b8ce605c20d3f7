// How users sign in: the providers, and the templates of the mail that users can request.

import { call } from "../lib/api.js";
import { capital } from "../lib/format.js";
import { button, card, field, input } from "../lib/widgets.js";
import { ask, askToDelete, textarea } from "./dialogs.js";
import { cell, grid } from "./grid.js";

/** @import { Row } from "./grid.js" */

const ISSUER_HELP = "Add a provider without OpenID Connect, such as GitHub, with `user.SetOidcProvider` on the page Services.";

/** @param {AbortSignal} signal */
export function providerCard(signal) {
  const list = grid(signal, {
    label: "Providers",
    load: async (_, signal) => ({ rows: (await call("user/ListOidcProviders", {}, signal)).providers }),
    columns: [["Name", (row) => cell(row.name)], ["Issuer", (row) => cell(row.issuer || row.preset || row.authorization_url)], ["Client id", (row) => cell(row.client_id)]],
    key: (row) => row.name,
    actions: (row) => [
      ["Edit", () => editProvider(row, list.refresh)],
      ["Delete", () => askToDelete(row.name, "Nobody can sign in through this provider any more. Its users stay.", () =>
        call("user/DeleteOidcProvider", { name: row.name }).then(list.refresh))],
    ],
    none: "There are no providers. Register your application with one, and then choose “Add a provider”.",
  });
  return card("Sign-in providers", list, button("Add a provider", () => editProvider({}, list.refresh)));
}

/**
 * @param {Row} provider
 * @param {() => void} changed
 */
function editProvider(provider, changed) {
  const { name, issuer, preset, client_id: clientId, redirect_urls: urls = [] } = provider;
  // Saving replaces the provider, so the fields that the form does not show are sent again.
  const kept = Object.fromEntries(Object.entries(provider).filter(([field]) => !["has_secret", "callback_url"].includes(field)));
  // Apple's secret is a key of several lines.
  const secret = preset === "apple" ? textarea("client_secret", 4, "") : input({ name: "client_secret", type: "password", autocomplete: "new-password" });
  const secretHelp = "It is never shown, so enter it each time you save.";
  const content = [
    field("Name", input({ name: "name", value: name, readonly: Boolean(name), required: true, placeholder: "google" })),
    (!name || issuer) && field("Issuer", input({ name: "issuer", value: issuer, required: true, placeholder: "https://accounts.google.com" }), !name && ISSUER_HELP),
    field("Client id", input({ name: "client_id", value: clientId, required: true })),
    field("Client secret", secret, secretHelp),
    field("This is a public client, which has no secret", input({ name: "is_public", type: "checkbox" })),
    field("Redirect URLs", textarea("urls", 2, urls.join("\n")), "The pages to which users come back, one on each line."),
  ];
  ask(name ? `Edit ${name}` : "New provider", "Save", content, async ({ urls, is_public: isPublic, ...values }) => {
    // Saving replaces the stored secret, also with an empty one.
    if (!values.client_secret && !isPublic) throw new Error("Enter the client secret, or mark the client as public.");
    await call("user/SetOidcProvider", { ...kept, ...values, redirect_urls: urls.split(/\s+/).filter(Boolean) }).then(changed);
  });
}

/** @param {Row} template */
const title = ({ kind }) => capital(kind.replaceAll("_", " "));

/** @param {AbortSignal} signal */
export function templateCard(signal) {
  const list = grid(signal, {
    label: "Mail templates",
    load: async (_, signal) => ({ rows: (await call("user/ListMailTemplates", {}, signal)).templates }),
    columns: [["Mail", title], ["Subject", (row) => cell(row.subject)], ["Sender", (row) => cell(row.from_name || undefined)]],
    key: (row) => row.kind,
    actions: (row) => [["Edit", () => editTemplate(row, list.refresh)]],
    none: "",
  });
  return card("Mail templates", list);
}

/**
 * @param {Row} template
 * @param {() => void} changed
 */
function editTemplate(template, changed) {
  /** @type {(label: string, name: string) => unknown} */
  const line = (label, name) => field(label, input({ name, value: template[name] }));
  const hasLink = template.kind === "verification";
  const help = `It must contain \`${template.kind === "password_reset" ? "$code" : "$micro_verification_link"}\`. Empty it to get the built-in text.`;
  const content = [
    line("Sender's name", "from_name"),
    line("Subject", "subject"),
    field("Text", textarea("text_content", 6, template.text_content), help),
    hasLink && [line("Page after success", "redirect_url"), line("Page after failure", "failure_redirect_url")],
  ];
  ask(`${title(template)} mail`, "Save", content, (values) =>
    call("user/SetMailTemplate", { ...template, ...values }).then(changed));
}
