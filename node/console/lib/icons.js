// Line icons on a grid of 24. They always stand beside a word, so screen readers skip them.

import { h } from "./dom.js";

const ring = (x, y, r) => `M${x - r} ${y}a${r} ${r} 0 1 0 ${2 * r} 0a${r} ${r} 0 1 0 ${-2 * r} 0`;

const PATHS = {
  home: "M4 11l8-7 8 7v9h-5v-6H9v6H4z",
  tables: "M3 5h18v14H3zM3 10h18M9 5v14",
  sql: "M4 6a8 3 0 1 0 16 0a8 3 0 1 0-16 0v12a8 3 0 0 0 16 0V6M4 12a8 3 0 0 0 16 0",
  users: `${ring(9, 8, 3.5)}M2 20c1-7 13-7 14 0M16 5a3 3 0 0 1 0 6M19 15c2 1 3 3 3 5`,
  files: "M3 5h6l2 3h10v11H3z",
  pictures: `M3 5h18v14H3zM3 17l6-6 7 8${ring(16, 10, 1)}`,
  search: `${ring(10, 10, 6)}M15 15l6 6`,
  wallets: "M3 7h18v12H3zM3 7l13-3v3M16 13h2",
  topics: "M3 7h4v10H3zM10 7h4v10h-4zM17 12h5M19 9l3 3-3 3",
  cron: "M4 6h16v14H4zM4 11h16M8 3v5M16 3v5",
  calls: "M4 8h15M15 4l4 4-4 4M20 16H5M9 12l-4 4 4 4",
  outbox: "M3 5h18v14H3zM3 6l9 7 9-7",
  switch: "M8 9l4-4 4 4M8 15l4 4 4-4",
  overview: "M3 12h4l3-8 4 16 3-8h4",
  services: "M4 4h6v6H4zM14 4h6v6h-6zM4 14h6v6H4zM14 14h6v6h-6z",
  streams: "M3 8c6-6 12 6 18 0M3 16c6-6 12 6 18 0",
  functions: "M8 7l-5 5 5 5M16 7l5 5-5 5M14 4l-4 16",
  apps: "M3 5h18v14H3zM3 9h18M6 7h1",
  releases: "M3 4h8l10 10-7 7L3 11zM7 8h1",
  accounts: `${ring(12, 8, 4)}M4 21c1-8 15-8 16 0`,
  tokens: `${ring(8, 16, 4)}M11 13l9-9M16 8l3 3`,
  usage: "M5 20v-7M12 20V4M19 20V9",
  audit: "M12 3l8 3c0 8-2 12-8 15-6-3-8-7-8-15zM9 11l2 3 4-5",
  nodes: "M4 4h16v6H4zM4 14h16v6H4zM7 7h1M7 17h1",
  settings: `M4 7h8M18 7h2M4 17h2M12 17h8${ring(15, 7, 3)}${ring(9, 17, 3)}`,
  actors: `${ring(6, 17, 3)}${ring(18, 17, 3)}${ring(12, 6, 3)}M10 17h4M8 13l2-3M16 13l-2-3`,
  workflows: "M3 4h7v6H3zM14 14h7v6h-7zM10 7h7v7M6 10v7h8",
  runtime: "M9 3h6v5H9zM3 16h6v5H3zM15 16h6v5h-6zM12 8v4M6 16v-4h12v4",
  jobs: `${ring(12, 12, 9)}M12 7v5l3 2`,
  failed: "M12 4l9 16H3zM12 10v4M12 17v.5",
  parked: "M3 13l3-8h12l3 8v6H3zM3 13h5l1 2h6l1-2h5",
  traces: "M3 6h11M7 12h11M13 18h8",
  logs: "M4 7l5 5-5 5M12 18h8",
  theme: `${ring(12, 12, 9)}M12 3v18M12 9l5-4M12 15l8-7M13 20l8-7`,
  document: "M6 3h8l5 5v13H6zM13 3v6h6",
  session: "M10 4H5v16h5M10 12h11M17 8l4 4-4 4",
  menu: "M4 6h16M4 12h16M4 18h16",
};

export const icon = (name) => h("svg.icon", { viewBox: "0 0 24 24", "aria-hidden": "true" }, h("path", { d: PATHS[name] }));
