// Gives a project the npm packages of these tests, in place of an `npm install` of its own.

const assert = require("node:assert/strict");
const { mkdirSync, readFileSync, readdirSync, symlinkSync } = require("node:fs");
const { join } = require("node:path");

/** The project must pin the versions that are tested here, and have the client in `commons-client`. */
function install(project) {
  const { dependencies, devDependencies } = JSON.parse(readFileSync(join(project, "package.json")));
  const tested = { ...require("./package.json").dependencies, "commons-client": "file:commons-client" };
  for (const [name, version] of Object.entries({ ...dependencies, ...devDependencies })) assert.equal(version, tested[name], name);
  const modules = join(project, "node_modules");
  mkdirSync(modules);
  for (const name of readdirSync(process.env.NODE_PATH)) symlinkSync(join(process.env.NODE_PATH, name), join(modules, name));
  symlinkSync(join(project, "commons-client"), join(modules, "commons-client"));
}

module.exports = { install };
