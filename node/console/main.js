// The frame around all pages, and which address shows which. A page is a function of its context that returns elements.

import { actors } from "./data/actors.js";
import { calls } from "./data/calls.js";
import { cron } from "./data/cron.js";
import { failed } from "./data/failed.js";
import { files } from "./data/files.js";
import { home, isUseful } from "./data/home.js";
import { outbox } from "./data/outbox.js";
import { pictures } from "./data/pictures.js";
import { search } from "./data/search.js";
import { sql } from "./data/sql.js";
import { tables } from "./data/tables.js";
import { topics } from "./data/topics.js";
import { users } from "./data/users.js";
import { wallets } from "./data/wallets.js";
import { workflows } from "./data/workflows.js";
import { chosenAccount, switchDialog } from "./lib/account.js";
import { call, get, session } from "./lib/api.js";
import { fill, h, href } from "./lib/dom.js";
import { capital } from "./lib/format.js";
import { dropSecondClick } from "./lib/forms.js";
import { icon } from "./lib/icons.js";
import { button, heading, notice } from "./lib/widgets.js";
import { accounts, audit } from "./pages/accounts.js";
import { actors as runtime } from "./pages/actors.js";
import { apps } from "./pages/apps.js";
import { functions } from "./pages/functions.js";
import { jobs } from "./pages/jobs.js";
import { logs } from "./pages/logs.js";
import { nodes } from "./pages/nodes.js";
import { overview } from "./pages/overview.js";
import { parked } from "./pages/parked.js";
import { releases } from "./pages/releases.js";
import { services, streams } from "./pages/services.js";
import { settings } from "./pages/settings.js";
import { signIn, signInDialog } from "./pages/sign-in.js";
import { tokens } from "./pages/tokens.js";
import { traces } from "./pages/traces.js";
import { usage } from "./pages/usage.js";

/** The menu shows the sections of one area at a time. */
const AREAS = {
  Application: {
    "": { home, tables, sql, users, files, pictures, search, wallets, topics, cron },
    Develop: { services, streams, functions, actors, workflows, apps, releases, calls, failed, outbox, tokens, usage },
  },
  Cluster: {
    "": { overview, nodes, settings },
    Access: { accounts, audit },
    Operations: { runtime, jobs, parked, traces, logs },
  },
};
const pagesOf = (sections) => Object.values(sections).flatMap(Object.entries);
const PAGES = new Map(Object.values(AREAS).flatMap(pagesOf));
/** These need the scope `admin`. The node enforces that; the console only leaves out what would be refused. */
const FOR_OPERATORS = new Map(pagesOf(AREAS.Cluster));
const LABELS = { sql: "SQL", calls: "Requests", failed: "Failed work" };
const THEME = "commons.theme";

const [sidebar, main] = [h("header.sidebar"), h("main.stack", { tabindex: -1 })];
let catalogue, caller, leaving;

const isAllowed = (name) => !caller || caller.scopes.includes("admin") || !FOR_OPERATORS.has(name);
const isOffered = (name) => isAllowed(name) && (!caller || isUseful(name, { caller, catalogue }));
const account = () => chosenAccount() ?? caller.account;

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
  const current = name || "home";
  try {
    if (mayCall) caller ??= await call("account/Whoami", {}, signal);
  } finally {
    // Whoever is refused must still be able to sign out.
    if (!signal.aborted) fill(sidebar, navigation(current));
  }
  const page = PAGES.get(current);
  if (!page) throw new Error(`There is no page called “${name}”.`);
  if (reason || (!mayCall && page !== services)) return signIn(reason);
  if (!isAllowed(current)) throw new Error("This page needs a token with the scope `admin`.");
  return page({ signal, catalogue, isOffered, caller: caller && { ...caller, account: account() }, path: path.map(decodeURIComponent) });
}

function navigation(current) {
  const link = (name) => h("a", { href: href(name), "aria-current": name === current && "page" }, icon(name), LABELS[name] ?? capital(name));
  const section = ([title, pages]) => {
    const names = Object.keys(pages).filter(isOffered);
    return names.length > 0 && h("div", title && h("p", title), names.map(link));
  };
  const area = FOR_OPERATORS.has(current) && isAllowed(current) ? "Cluster" : "Application";
  const areaLink = (name, page) => h("a", { href: href(page), "aria-current": name === area && "true" }, name);
  const isOperator = caller?.scopes.includes("admin");
  const toggle = () => menu.setAttribute("aria-expanded", menu.getAttribute("aria-expanded") === "false");
  const menu = h("button.menu", { "aria-expanded": "false", onclick: toggle }, icon("menu"), "Menu");
  return [
    button("Skip to content", () => main.focus(), "skip"),
    h("a.brand", { href: href() }, h("img", { src: "/console/logo.svg", alt: "" }), "Commons", h("small", catalogue.version)),
    menu,
    // It is outside the menu, so that a phone also shows whose data this is.
    caller && area === "Application" && accountLine(isOperator, current),
    h("nav", { "aria-label": "Console" },
      isAllowed("overview") && h("div.areas", areaLink("Application", "home"), areaLink("Cluster", "overview")),
      Object.entries(AREAS[area]).map(section),
      h("div.foot",
        caller && !session.token && h("p", "Dev mode"),
        h("a", { href: "/openapi.json" }, icon("document"), "OpenAPI"),
        button([icon("theme"), "Switch theme"], switchTheme),
        session.token
          ? button([icon("session"), "Sign out"], () => session.change(null))
          : button([icon("session"), catalogue.keyless ? "Use a token" : "Sign in"], signInDialog),
      ),
    ),
  ];
}

function accountLine(isOperator, page) {
  const text = [h("span.muted", "Account"), " ", h("strong", account())];
  if (!isOperator) return h("p.account", text);
  return button([text, icon("switch")], () => switchDialog(account(), page), chosenAccount() ? "account.warn" : "account");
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
addEventListener("click", dropSecondClick, { capture: true });
show();
