// The request as code. The node writes curl, CLI and Rust, with the code that writes the examples of the docs.

import { chosenAccount } from "../lib/account.js";
import { send, session } from "../lib/api.js";
import { fill, h } from "../lib/dom.js";
import { card, choice, copyButton } from "../lib/widgets.js";
import { python } from "./python.js";

/** As in `node/src/http/explore.rs`. */
const BODY_BYTES_MAX = 16 << 10;
const TYPING_PAUSE_MS = 150;

let language = "curl";

/** A card that shows what `read()` gives, anew after each `update()`. The token itself is never in it. */
export function snippets({ signal, catalogue }, service, endpoint, read) {
  const block = h("pre.snippet", { tabindex: 0 });
  const needsToken = !catalogue.keyless || Boolean(session.token || chosenAccount());
  let timer, latest;

  async function write() {
    const body = read();
    if (language === "JS") return javascript(service, endpoint, body, needsToken);
    if (language === "Python") return python(location.origin, service, endpoint, body, needsToken);
    if (endpoint.installed) return ofInstallation(service, endpoint, body, needsToken)[language];
    if (new Blob([JSON.stringify(body)]).size > BODY_BYTES_MAX) return "This request is too large to show as code.";
    // In an invalid request, the node writes each key as a flag without quotes, so a shell could run it as code.
    if (language === "CLI" && Object.keys(body).some((key) => /[^\w-]/.test(key))) return "A field of this request has a name that cannot be a flag.";
    const { curl, cli, rust } = await (await send(`/console/snippets/${service.name}/${endpoint.name}`, { body, signal })).json();
    const start = `${isStream(endpoint) ? "-N " : ""}${location.origin}`;
    // One option a line: the card is narrower than a terminal.
    const narrow = curl.replace(/^curl [^/]+(\S+)[\s\\]+(-H '[^']+')[\s\\]+/, `curl ${start}$1 \\\n  $2 \\\n  `);
    return { curl: narrow + tokenOption(needsToken), CLI: cli, Rust: rust }[language];
  }

  async function refresh() {
    block.setAttribute("aria-busy", "true");
    const mine = (latest = write().catch((error) => error.message));
    const text = await mine;
    if (mine === latest) fill(block, text).removeAttribute("aria-busy");
  }

  function update() {
    clearTimeout(timer);
    timer = setTimeout(refresh, TYPING_PAUSE_MS);
  }

  const languages = choice("Language", ["curl", "CLI", "Rust", "JS", "Python"], language, (chosen) => {
    language = chosen;
    refresh();
  });
  refresh();
  return { element: card("Code", block, languages, copyButton(block)), update };
}

export const isStream = (endpoint) => endpoint.kind === "stream";

const tokenOption = (needsToken) => (needsToken ? ' \\\n  -H "Authorization: Bearer $COMMONS_TOKEN"' : "");

/** The request stays one quoted JSON text, because a package's fields can have any names. */
function ofInstallation({ name }, endpoint, body, needsToken) {
  const text = JSON.stringify(body);
  const quoted = `'${text.replaceAll("'", "'\\''")}'`;
  return {
    curl: `curl ${location.origin}/v1/${name}/${endpoint.name} \\\n  -H 'Content-Type: application/json' \\\n  -d ${quoted}${tokenOption(needsToken)}`,
    CLI: `commons call ${name} ${endpoint.name} ${quoted}`,
    Rust: `let request = serde_json::from_str(${JSON.stringify(text)})?;\nlet reply = client.call_json("${name}", "${endpoint.name}", &request).await?;`,
  };
}

/** Plain `fetch`, so that it runs with nothing installed. */
function javascript(service, endpoint, body, needsToken) {
  // A JavaScript literal would round a large integer, so a request that has one is written as text.
  const text = JSON.stringify(body);
  const isExact = JSON.stringify(JSON.parse(text)) === text;
  const lines = [
    `const url = "${location.origin}/v1/${service.name}/${endpoint.name}";`,
    "const response = await fetch(url, {",
    '  method: "POST",',
    "  headers: {",
    '    "Content-Type": "application/json",',
    needsToken && "    Authorization: `Bearer ${process.env.COMMONS_TOKEN}`,",
    "  },",
    isExact ? `  body: JSON.stringify(${JSON.stringify(body, null, 2).replaceAll("\n", "\n  ")}),` : `  body: ${JSON.stringify(text)},`,
    "});",
    isStream(endpoint) ? "for await (const chunk of response.body) process.stdout.write(chunk);" : "console.log(await response.json());",
  ];
  return lines.filter(Boolean).join("\n");
}
