const js = require("@eslint/js");
const globals = require("globals");
const typescript = require("typescript-eslint");

module.exports = [
  js.configs.recommended,
  ...typescript.configs.recommended.map((config) => ({ ...config, files: ["**/*.{ts,mts,cts}"] })),
  { languageOptions: { globals: { ...globals.browser, ...globals.node } } },
  // The runtime gives these globals to the projects that the releases were recorded with.
  { files: ["tests/released/project*/**/*.js"], languageOptions: { globals: { commons: "readonly", workflow: "readonly", Refusal: "readonly" } } },
];
