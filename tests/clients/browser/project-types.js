// Type-checks the TypeScript of projects against the output of `commons types`. The arguments are the `commons` binary and
// the projects' folders, which must be copies, because the client and the declarations are written there.

const { execFileSync } = require("node:child_process");
const { writeFileSync } = require("node:fs");
const { join } = require("node:path");

const [binary, ...projects] = process.argv.slice(2);
const config = { extends: join(__dirname, "../../../xtask/lint/tsconfig.json"), include: ["**/*.ts"], exclude: ["node_modules", "services"] };

for (const cwd of projects) {
  execFileSync(binary, ["client", "javascript", "node_modules/commons-client"], { cwd });
  writeFileSync(join(cwd, "commons.d.ts"), execFileSync(binary, ["types"], { cwd }));
  writeFileSync(join(cwd, "tsconfig.json"), JSON.stringify(config));
  execFileSync(process.execPath, [require.resolve("typescript/bin/tsc")], { cwd, stdio: "inherit" });
}
