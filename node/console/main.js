// The frame around all pages, and which address shows which. A page is a function of its context that returns elements.

import { call, get, session } from "./lib/api.js";
import { fill, h, href } from "./lib/dom.js";
import { capital } from "./lib/format.js";
import { icon } from "./lib/icons.js";
import { button, heading, notice } from "./lib/widgets.js";
import { accounts, audit } from "./pages/accounts.js";
import { actors } from "./pages/actors.js";
import { apps } from "./pages/apps.js";
import { functions } from "./pages/functions.js";
import { jobs } from "./pages/jobs.js";
import { logs } from "./pages/logs.js";
import { nodes } from "./pages/nodes.js";
import { overview } from "./pages/overview.js";
import { parked } from "./pages/parked.js";
import { services, streams } from "./pages/services.js";
import { settings } from "./pages/settings.js";
import { signIn, signInDialog } from "./pages/sign-in.js";
import { tokens } from "./pages/tokens.js";
import { traces } from "./pages/traces.js";
import { usage } from "./pages/usage.js";

const SECTIONS = {
  "": { overview, services, streams, functions, apps },
  Access: { accounts, tokens, usage, audit },
  Operations: { nodes, settings, actors, jobs, parked, traces, logs },
};
const PAGES = new Map(Object.values(SECTIONS).flatMap(Object.entries));
/** All others need the scope `admin`. The node enforces that; the console only leaves out what would be refused. */
const FOR_EVERYBODY = ["services", "streams", "functions", "apps", "tokens", "usage"];
const THEME = "commons.theme";

const [sidebar, main] = [h("header.sidebar"), h("main.stack", { tabindex: -1 })];
let catalogue, caller, leaving;

const isOffered = (name) => !caller || caller.scopes.includes("admin") || FOR_EVERYBODY.includes(name);

/** Shows the page of the current address. Whatever the one before still does is aborted. */
async function show(reason = "") {
  leaving?.abort();
  const { signal } = (leaving = new AbortController());
  document.querySelectorAll("dialog").forEach((dialog) => dialog.close());
  const content = await render(signal, reason).catch((error) => [heading("This page cannot be shown", ""), notice("bad", error.message, error.body?.hint)]);
  if (signal.aborted) return;
  const isFirst = !main.hasChildNodes();
  const title = fill(main, content).querySelector("h1");
  document.title = `${title.textContent} · Commons`;
  // As after a real navigation: screen readers say where the user is, and Tab goes on from there.
  if (!isFirst) title.focus();
  scrollTo(0, 0);
}

async function render(signal, reason) {
  catalogue ??= await get("/console/catalogue");
  const mayCall = catalogue.keyless || Boolean(session.token);
  const [name, ...path] = location.hash.slice(2).split("/");
  const current = () => name || [...PAGES.keys()].find(isOffered);
  try {
    if (mayCall) caller ??= await call("account/Whoami", {}, signal);
  } finally {
    // Whoever is refused must still be able to sign out.
    if (!signal.aborted) fill(sidebar, navigation(current()));
  }
  const page = PAGES.get(current());
  if (!page) throw new Error(`There is no page called “${name}”.`);
  if (reason || (!mayCall && page !== services)) return signIn(reason);
  if (!isOffered(current())) throw new Error("This page needs a token with the scope `admin`.");
  return page({ signal, catalogue, caller, path: path.map(decodeURIComponent) });
}

function navigation(current) {
  const link = (name) => h("a", { href: href(name), "aria-current": name === current && "page" }, icon(name), capital(name));
  const section = ([title, pages]) => {
    const names = Object.keys(pages).filter(isOffered);
    return names.length > 0 && h("div", title && h("p", title), names.map(link));
  };
  const toggle = () => menu.setAttribute("aria-expanded", menu.getAttribute("aria-expanded") === "false");
  const menu = h("button.menu", { "aria-expanded": "false", onclick: toggle }, icon("menu"), "Menu");
  return [
    button("Skip to content", () => main.focus(), "skip"),
    h("a.brand", { href: href() }, h("img", { src: "/console/logo.svg", alt: "" }), "Commons", h("small", catalogue.version)),
    menu,
    h("nav", { "aria-label": "Console" },
      Object.entries(SECTIONS).map(section),
      h("div.foot",
        caller && h("p", "Account ", h("strong", caller.account), !session.token && " · dev mode"),
        h("a", { href: "/openapi.json" }, icon("document"), "OpenAPI"),
        button([icon("theme"), "Switch theme"], switchTheme),
        session.token
          ? button([icon("session"), "Sign out"], () => session.change(null))
          : button([icon("session"), catalogue.keyless ? "Use a token" : "Sign in"], signInDialog),
      ),
    ),
  ];
}

/** To the opposite of the system's theme, and back to following the system. */
function switchTheme() {
  const [system, opposite] = matchMedia("(prefers-color-scheme: dark)").matches ? ["dark", "light"] : ["light", "dark"];
  const { dataset } = document.documentElement;
  dataset.theme = (dataset.theme || system) === system ? opposite : "";
  localStorage.setItem(THEME, dataset.theme);
}

/** `/` leads to the search from anywhere. */
async function shortcut(event) {
  if (event.key !== "/" || event.ctrlKey || event.metaKey || event.target.closest("input, textarea, select, dialog")) return;
  event.preventDefault();
  if (location.hash !== href("services")) {
    history.pushState(null, "", href("services"));
    await show();
  }
  main.querySelector("[type=search]")?.focus();
}

document.documentElement.dataset.theme = localStorage.getItem(THEME) ?? "";
document.body.append(sidebar, main);
addEventListener("hashchange", () => show());
addEventListener("sessionchange", (event) => {
  caller = null;
  show(event.detail);
});
addEventListener("keydown", shortcut);
show();
