// The catalogue: find a service, read about an endpoint, try it.

import { explorer } from "../explorer/explorer.js";
import { reference } from "../explorer/reference.js";
import { isStream } from "../explorer/snippets.js";
import { get } from "../lib/api.js";
import { fill, h, href, prose } from "../lib/dom.js";
import { bytes, capital, plural } from "../lib/format.js";
import { form } from "../lib/forms.js";
import { badge, choice, empty, heading, input, notice, select } from "../lib/widgets.js";

const KINDS = { command: ["writes", "warn"], query: ["reads", "good"], gather: ["lists", "good"], stream: ["streams", "info"] };

export const services = (context) => (context.path[0] ? servicePage(context) : cataloguePage(context));

const installations = async ({ caller, signal }) => (caller ? get("/console/installations", signal) : []);

function cataloguePage(context) {
  const all = [...context.catalogue.services];
  let category = "All";
  const shelf = (service) => capital(service.category || "other");
  const [results, summary] = [h("div.services"), h("small", { role: "status" })];
  const box = input({ type: "search", "aria-label": "Search services", placeholder: "Search services and endpoints ( / )", oninput: update });
  function update() {
    const found = search(all.filter((service) => ["All", shelf(service)].includes(category)), box.value);
    fill(results, found.length ? found.map(tile) : empty("Nothing matches. Try fewer words, or another category."));
    fill(summary, plural(found.length, "service"));
  }
  update();
  // The built-in services are shown at once, even while the cluster cannot list the installations.
  const problem = h("div");
  installations(context).then(
    (installed) => {
      all.unshift(...installed);
      if (installed.length) update();
    },
    (error) => fill(problem, notice("warn", "Installed packages are not shown.", error.message)),
  );
  const categories = choice("Category", ["All", ...new Set(all.map(shelf).sort())], category, (chosen) => {
    category = chosen;
    update();
  });
  const endpoints = plural(all.flatMap((service) => service.endpoints).length, "endpoint");
  return [
    heading("Services", `${endpoints}, each a \`POST\` with a JSON body.`),
    form("search", () => results.querySelector("a")?.click(), box),
    h("div.row.apart", categories, summary),
    results,
    problem,
  ];
}

/** Services that have all the words, those with them in a name first, each with the endpoints that matched. */
function search(all, query) {
  const words = query.toLowerCase().split(/[\s./]+/).filter(Boolean);
  const has = (...texts) => words.every((word) => texts.join(" ").toLowerCase().includes(word));
  const match = (service) => {
    if (has(service.name, service.display_name)) return { service, hits: [], rank: 0 };
    const named = service.endpoints.filter(({ name }) => has(service.name, name));
    if (named.length) return { service, hits: named, rank: 1 };
    const hits = service.endpoints.filter(({ name, summary }) => has(service.name, name, summary));
    return hits.length || has(service.summary, service.category) ? { service, hits, rank: 2 } : [];
  };
  return all.flatMap(match).sort((a, b) => a.rank - b.rank);
}

function tile({ service, hits }) {
  const target = hits.length ? href("services", service.name, hits[0].name) : href("services", service.name);
  return h("a.card.service", { href: target },
    h("div.row.apart", h("h2", service.display_name), service.category && badge(service.category)),
    h("p.muted", prose(service.summary)),
    h("small", hits.map(({ name }) => name).join(" · ") || plural(service.endpoints.length, "endpoint")),
  );
}

async function describe([serviceName, endpointName], context) {
  const isMeant = ({ name }) => name === serviceName;
  const installed = context.catalogue.services.some(isMeant) ? [] : await installations(context);
  const service = installed.find(isMeant) ?? await get(`/console/catalogue/${encodeURIComponent(serviceName)}`, context.signal);
  const endpoint = service.endpoints.find(({ name }) => !endpointName || name === endpointName);
  if (!endpoint) throw new Error(`${service.display_name} has no endpoint called “${endpointName}”.`);
  return { service, endpoint };
}

async function servicePage(context) {
  const { service, endpoint } = await describe(context.path, context);
  const link = ({ name }) => h("a", { href: href("services", service.name, name), "aria-current": name === endpoint.name && "page" }, name);
  return [
    heading(service.display_name, service.summary),
    h("nav.tabs", { "aria-label": "Endpoints" }, service.endpoints.map(link)),
    introduction(service, endpoint),
    explorer(context, service, endpoint),
    reference(endpoint),
  ];
}

function introduction(service, endpoint) {
  const kind = KINDS[endpoint.kind];
  return h("div.introduction",
    h("div.row",
      h("h2", h("span.muted", "POST "), `/v1/${service.name}/${endpoint.name}`),
      kind && badge(...kind),
      endpoint.sensitive && badge("never logged", "info"),
      badge(`up to ${bytes(endpoint.body_bytes_max)}`),
    ),
    h("p", prose(endpoint.summary)),
    endpoint.doc && endpoint.doc.split("\n\n").map((paragraph) => h("p.muted", prose(paragraph))),
    endpoint.not_yet && notice("warn", "Not implemented yet.", endpoint.not_yet),
  );
}

/** All stream endpoints in one place. */
export async function streams(context) {
  const all = context.catalogue.services.flatMap(({ name, endpoints }) => endpoints.filter(isStream).map((one) => `${name}/${one.name}`));
  const value = context.path.join("/") || "event/Consume";
  const { service, endpoint } = await describe(value.split("/"), context);
  const onchange = ({ target }) => location.assign(href("streams", ...target.value.split("/")));
  const picker = select(all.map((name) => [name, name]), { value, "aria-label": "Stream", onchange });
  return [
    heading("Streams", "Watch a topic, a channel or a chat live.", picker),
    introduction(service, { ...endpoint, doc: "" }),
    // An example may join a consumer group, and who only looks on must take nobody's events.
    explorer(context, service, { ...endpoint, examples: [] }),
  ];
}
