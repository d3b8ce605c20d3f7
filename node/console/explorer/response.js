// Sends a request and shows what comes back: a reply, an error, or a stream's items as they arrive.

import { lines, parseExact, randomHex, send } from "../lib/api.js";
import { fill, h, href } from "../lib/dom.js";
import { clock, micros, plural } from "../lib/format.js";
import { badge, button, card, codeBlock, empty, json, notice } from "../lib/widgets.js";
import { isStream } from "./snippets.js";

const ITEMS_MAX = 200;
/** How pictures begin in base64. */
const PICTURES = { iVBORw0KGgo: "png", "/9j/": "jpeg", R0lGOD: "gif" };

export function responseCard(context, service, endpoint) {
  const [status, content] = [h("div.row", { role: "status" }), h("div")];
  const element = card("Response", content, status);
  const mayWrite = ["command", "handler"].includes(endpoint.kind);
  /** A request that may or may not have run, and its idempotency key: sent again, it still counts once. */
  let unsettled;
  let running;

  function show(state, ...body) {
    fill(status, state);
    fill(content, body);
  }

  function showExample(example) {
    running?.abort();
    if (example) show(badge("example"), codeBlock(json(example.response)));
    else show(null, empty("No request has been sent yet."));
  }

  async function sendRequest(body) {
    running?.abort();
    running = new AbortController();
    const signal = AbortSignal.any([context.signal, running.signal]);
    if (unsettled?.text !== JSON.stringify(body)) unsettled = { text: JSON.stringify(body), key: randomHex(16), tries: 0 };
    unsettled.tries += 1;
    const [trace, began] = [randomHex(16), performance.now()];
    const headers = { traceparent: `00-${trace}-${randomHex(8)}-01`, ...(mayWrite && { "Idempotency-Key": unsettled.key }) };
    const traceLink = context.caller.scopes.includes("admin") && h("a", { href: href("traces", trace) }, "Trace");
    const facts = () => [h("small", micros((performance.now() - began) * 1000)), traceLink];
    show(badge("sending"), empty("Waiting for the response…"));
    try {
      const response = await send(`/v1/${service.name}/${endpoint.name}`, { body, headers, signal });
      if (isStream(endpoint)) return await follow(response, signal);
      const reply = parseExact(await response.text());
      unsettled = null;
      show([badge("200 OK", "good"), facts()], Object.entries(reply).map(picture), codeBlock(json(reply)));
    } catch (error) {
      if (signal.aborted) return;
      showError(error, facts());
    }
    element.scrollIntoView({ block: "nearest" });
  }

  function showError({ code, message, body }, facts) {
    // "Not run" speaks of this try only: one before it may have.
    if (body?.source === "service" || (body?.outcome === "not_run" && unsettled.tries === 1)) unsettled = null;
    const advice = mayWrite && unsettled && "It may have run. You can send it again unchanged; it will not run twice.";
    const state = code ? [badge(`${code} ${body.status ?? ""}`, "bad"), facts] : badge("no response", "bad");
    show(state, notice("bad", message, [body?.hint, advice].filter(Boolean).join(" ")), code > 0 && codeBlock(json(body)));
  }

  async function follow(response, signal) {
    const [list, counter] = [h("ol.tail", { tabindex: 0, "aria-label": "Items, the newest first" }), h("small", { "aria-live": "off" }, "0 items")];
    const end = (text, tone) => fill(status, badge(text, tone), counter);
    const stop = button("Stop", () => {
      running.abort();
      end("stopped");
    });
    show([badge("live", "good"), counter, stop], list);
    element.scrollIntoView({ block: "nearest" });
    let [seen, last] = [0, null];
    try {
      for await (const batch of lines(response)) {
        for (const line of batch.slice(-ITEMS_MAX)) {
          last = parseExact(line);
          list.prepend(h("li", h("small", clock(Date.now())), h("span", json(last, 0))));
        }
        while (list.children.length > ITEMS_MAX) list.lastChild.remove();
        fill(counter, plural((seen += batch.length), "item"));
      }
      // An error after the first item is the last line.
      if (last?.reason && last.outcome) end(last.reason, "bad");
      else end("ended");
    } catch {
      if (!signal.aborted) end("connection lost", "bad");
    }
  }

  return { element, showExample, send: sendRequest };
}

function picture([name, value]) {
  if (typeof value !== "string") return null;
  const data = value.replace(/^data:image\/\w+;base64,\s*/, "");
  const [, type] = Object.entries(PICTURES).find(([start]) => data.startsWith(start)) ?? [];
  return type && h("img.preview", { src: `data:image/${type};base64,${data}`, alt: `The picture in ${name}` });
}
