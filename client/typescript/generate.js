// node generate.js OPENAPI.json FOLDER: writes the npm package for the services in that document. `cargo xtask clients` runs it.

import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";

const BANNER = "// Generated from the OpenAPI document by `cargo xtask clients`. Do not edit.";
const COPIED = ["transport.js", "transport.d.ts", "README.md", "../../LICENSE"];
/** The method of `Transport` for each kind of endpoint. */
const METHODS = { command: "write", handler: "write", query: "read", gather: "read", local: "read", stream: "stream" };

const indent = (lines) => lines.flat(Infinity).join("\n").replace(/^(?=.)/gm, "  ");
const block = (lines) => `{\n${indent(lines)}\n}`;
const property = (name) => (/^[a-z_]\w*$/i.test(name) && name !== "new" ? name : JSON.stringify(name));
/** `wallet.CreditRequest` → `WalletCreditRequest`. No namespaces: a service may be called `function`, and a type `Record`. */
const typeName = (name) => name.replace(/(?:^|\W+)(\w)/g, (_, letter) => letter.toUpperCase());
/** `ListKeys` → `listKeys`, `URLInfo` → `urlInfo` */
const methodName = (name) => name.replace(/^[A-Z]+(?![a-z])|^[A-Z]/, (start) => start.toLowerCase());

function comment(...paragraphs) {
  const text = paragraphs.filter(Boolean).join("\n\n").replaceAll("*/", "*\\/");
  if (!text) return [];
  return text.includes("\n") ? `/**\n${text.replace(/^/gm, " * ")}\n */` : `/** ${text} */`;
}

function type(schema) {
  if (schema.$ref) return typeName(basename(schema.$ref));
  if (schema.const !== undefined) return JSON.stringify(schema.const);
  if (schema.enum) return schema.enum.map((word) => JSON.stringify(word)).join(" | ");
  // Beside a type, `anyOf` only bounds its values.
  if (schema.type) return [schema.type].flat().map((name) => typeOf(name, schema)).join(" | ");
  return (schema.anyOf ?? schema.oneOf)?.map(type).join(" | ") ?? "unknown";
}

function typeOf(name, schema) {
  if (name === "integer") return schema.type.includes("string") ? "number | bigint" : "number";
  if (name === "array") return `Array<${type(schema.items ?? {})}>`;
  if (name !== "object") return name;
  if (!schema.properties) return `{ [key: string]: ${schema.additionalProperties ? type(schema.additionalProperties) : "never"} }`;
  const field = ([name, part]) => [comment(part.description), `${property(name)}${schema.required?.includes(name) ? "" : "?"}: ${type(part)};`];
  return block(Object.entries(schema.properties).map(field));
}

/** `[service, its summary, its endpoints]` */
function services({ tags, paths }) {
  const endpoints = Object.entries(paths)
    .filter(([, { post }]) => post?.["x-commons-kind"])
    .map(([path, { post }]) => ({ ...post, path, name: property(methodName(basename(path))), method: METHODS[post["x-commons-kind"]] }));
  const strange = endpoints.find(({ method }) => !method);
  if (strange) throw new Error(`${strange.path} is of a kind that METHODS lacks`);
  return tags.map(({ name, description }) => [name, description, endpoints.filter((one) => one.tags.includes(name))]);
}

function signature(endpoint, schemas) {
  const request = endpoint.requestBody.content["application/json"].schema;
  const reply = endpoint.responses[200]?.content["application/json"];
  const result = !reply ? "never" : endpoint.method === "stream" ? `AsyncGenerator<${type(reply["x-commons-item-schema"])}, void>` : type(reply.schema);
  const optional = schemas[basename(request.$ref)].required?.length ? "" : "?";
  const reasons = endpoint["x-commons-reasons"]?.map(({ reason }) => `\`${reason}\``).join(", ");
  return [
    comment(endpoint.summary, endpoint.description, reasons && `@throws {CommonsError} ${reasons}`),
    `${endpoint.name}(request${optional}: ${type(request)}, options?: CallOptions): Promise<${result}>;`,
  ];
}

function declarations(document) {
  const { schemas } = document.components;
  const service = ([name, summary, endpoints]) => [comment(summary), `readonly ${name}: ${block(endpoints.map((one) => signature(one, schemas)))};`];
  const named = ([name, schema]) => ["", comment(schema.description), `export type ${typeName(name)} = ${type(schema)};`];
  return [
    'import type { CallOptions, Options } from "./transport.js";',
    'export * from "./transport.js";\n',
    comment("A client of one cluster."),
    `export class Commons ${block(["constructor(options?: Options);", services(document).map(service)])}`,
    Object.entries(schemas).filter(([name]) => name !== "Error").map(named),
  ];
}

function code(document) {
  const endpoint = ({ name, method, path }) => `${name}: (request, options) => transport.${method}("${path}", request, options),`;
  const body = services(document).map(([name, , endpoints]) => `this.${name} = ${block(endpoints.map(endpoint))};`);
  return [
    'import { Transport } from "./transport.js";',
    'export { CommonsError } from "./transport.js";\n',
    `export class Commons ${block([`constructor(options) ${block(["const transport = new Transport(options);", body])}`])}`,
  ];
}

const [source, folder] = process.argv.slice(2);
const document = JSON.parse(readFileSync(source));
const own = (name) => new URL(name, import.meta.url);
const write = (name, ...lines) => writeFileSync(join(folder, name), `${lines.flat(Infinity).join("\n")}\n`);

mkdirSync(folder, { recursive: true });
for (const name of COPIED) copyFileSync(own(name), join(folder, basename(name)));
write("package.json", JSON.stringify({ ...JSON.parse(readFileSync(own("package.json"))), version: document.info.version }, null, 2));
write("index.js", BANNER, code(document));
write("index.d.ts", BANNER, declarations(document));
