// node generate.js OPENAPI.json FOLDER [MORE.json…]: writes the npm package for the services in those documents. `cargo xtask clients` runs it.

import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { methodName } from "./client.js";
import { bytesFields, pagedItem, refine } from "./refine.js";

const BANNER = "// Generated from the OpenAPI document by `cargo xtask clients`. Do not edit.";
const SOURCES = ["actor.js", "auth.js", "borrowed.js", "bytes.js", "client.js", "files.js", "ids.js", "json.js", "positions.js", "requests.js", "serve.js", "sessions.js", "socket.js", "streams.js", "transaction.js", "transport.js", "uploads.js", "watcher.js", "worker.js", "workflow.js"];
const REACT = ["live.js", "react.js", "react.d.ts", "vite.js", "vite.d.ts"];
const OFFLINE = ["offline-delivery.js", "offline-merge.js", "offline-queue.js", "offline-rows.js", "offline-storage.js", "tanstack.js", "tanstack.d.ts"];
const COPIED = [...SOURCES, ...REACT, ...OFFLINE, "ssr.js", "ssr.d.ts", "installations.d.ts", "server.d.ts", "serving.d.ts", "tables.d.ts", "test.d.ts", "transport.d.ts", "types.d.ts", "README.md", "../../LICENSE"];
/** The method of `Transport` for each kind of endpoint. */
const METHODS = { command: "write", handler: "write", query: "read", gather: "read", local: "read", stream: "stream" };

/** The type parameter for the application's own JSON objects. */
const GENERIC = "<T extends object = { [key: string]: unknown }>";
/** The endpoints of `db` whose requests are checked against a project's tables, and the type that does so. */
const TYPED = { create: "ForNewRecord", transact: "ForDatabase" };
for (const name of ["get", "read", "update", "delete", "count", "batch", "aggregate", "watch", "watchPage", "search", "deleteWhere", "truncate"]) TYPED[name] = "ForTable";
for (const name of ["history", "undelete", "erase", "storeFile", "beginUpload", "finishUpload", "readFile"]) TYPED[name] = "ForTable";
/** The endpoints of `db` whose `fields` may name a table's vector. */
const RETURN_VECTORS = ["get", "read", "search"];

/** The services that are also functions. */
const FACTORIES = { actor: " & ActorFactory<Actors, ForCall>", workflow: " & WorkflowFactory<Workflows, WorkflowStatusResponse, ForCall>" };
/** The type parameters for the options of methods, which differ between pages and deployed code. */
const OPTIONS = "<ForCall = CallOptions, ForStream = StreamOptions>";

const indent = (lines) => lines.flat(Infinity).join("\n").replace(/^(?=.)/gm, "  ");
const block = (lines) => `{\n${indent(lines)}\n}`;
const property = (name) => (/^[a-z_]\w*$/i.test(name) && name !== "new" ? name : JSON.stringify(name));
/** `wallet.CreditRequest` → `WalletCreditRequest`. No namespaces: a service may be called `function`, and a type `Record`. */
const typeName = (name) => name.replace(/(?:^|\W+)(\w)/g, (_, letter) => letter.toUpperCase());

function comment(...paragraphs) {
  const text = paragraphs.filter(Boolean).join("\n\n").replaceAll("*/", "*\\/");
  if (!text) return [];
  return text.includes("\n") ? `/**\n${text.replace(/^/gm, " * ")}\n */` : `/** ${text} */`;
}

function type(schema) {
  if (schema.typescript) return schema.typescript;
  if (schema.$ref) return typeName(basename(schema.$ref)) + (schema.generic ? "<T>" : "");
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
  const about = comment(endpoint.summary, endpoint.description, reasons && `@throws {CommonsError} ${reasons}`);
  const bytes = bytesFields(request, schemas).map((name) => JSON.stringify(name)).join(" | ");
  const plain = type(request).replace("<T>", "<Declared<T>>");
  const given = bytes ? `WithBlobs<${plain}, ${bytes}>` : plain;
  const options = endpoint.method === "stream" ? "ForStream" : "ForCall";
  const call = `${/<T>/.test(given + result) ? GENERIC : ""}(request${optional}: ${given}, options?: ${options})`;
  const item = endpoint.method !== "stream" && reply && pagedItem(request, reply.schema, schemas);
  if (!item) return [about, `${endpoint.name}${call}: Promise<${result}>;`];
  const pages = [comment("Yields every page."), `pages${call}: AsyncGenerator<${result}, void>;`];
  const items = item.items ? [comment("Yields the items of every page."), `items${call}: AsyncGenerator<${type(item.items)}, void>;`] : [];
  return [about, `${endpoint.name}: ${block([about, `${call}: Promise<${result}>;`, pages, items])};`];
}

/** Works like `signature`, but the table that a request names decides the type of its records. */
function typedSignature(endpoint, schemas) {
  const narrowing = TYPED[endpoint.name];
  const lines = signature(endpoint, schemas).flat(Infinity);
  if (!narrowing) return lines;
  const selects = schemas[basename(endpoint.requestBody.content["application/json"].schema.$ref)].properties.fields;
  const [name, whole] = narrowing === "ForDatabase" ? ["DatabaseName", "object"] : ["TableName", "Row<Name>"];
  const choice = RETURN_VECTORS.includes(endpoint.name) ? "Path<Name> | VectorField<Name>" : "Path<Name>";
  const [chosen, fields, row] = selects ? [`, Chosen extends ${choice} = never`, " & { fields?: Chosen[] }", "Selected<Name, Chosen>"] : ["", "", whole];
  const call = (_, request) => `<Name extends ${name}${chosen}>(request: ${narrowing}<${request.replace("<Declared<T>>", "")}, Name>${fields}, options`;
  return lines.map((line) => line.replaceAll(GENERIC, "").replace(/\(request\??: (.+?), options/g, call).replace(/<T(?=[>,])/g, `<${row}`));
}

function declarations(document) {
  const { schemas } = document.components;
  const methods = (endpoints, write) => block(endpoints.map((one) => write(one, schemas)));
  const service = ([name, summary, endpoints]) => [comment(summary), `readonly ${name}: ${name === "db" ? "IfDeclared<TypedDb<ForCall, ForStream>, UntypedDb<ForCall, ForStream>>" : methods(endpoints, signature)}${FACTORIES[name] ?? ""};`];
  const db = services(document).find(([name]) => name === "db")?.[2] ?? [];
  const named = ([name, schema]) => ["", comment(schema.description), `export type ${typeName(name)}${schema.generic ? GENERIC : ""} = ${type(schema)};`];
  const members = [
    comment("The address of the node that the next call tries first."),
    "readonly node: string;",
    comment("Runs `handler` for each event of a group, one at a time, until `signal` aborts. An exception fails the attempt."),
    `work${GENERIC}(request: Omit<EventConsumeRequest, "manual_ack" | "prefetch">, handler: (job: EventConsumeResponse<T>) => unknown, options?: CallOptions): Promise<void>;`,
    comment("Runs `callback` as one transaction of a database, and runs it again if what it read has changed."),
    `transaction<R, Database extends IfDeclared<DatabaseName, string> = IfDeclared<DatabaseName, string>>(database: Database, callback: (tx: IfDeclared<TypedTransaction<Database>, Transaction>) => R | Promise<R>, options?: Omit<CallOptions, "idempotencyKey">): Promise<R>;`,
    document.tags.some(({ name }) => name === "service") ? [] : [comment("Returns the methods of an installed package."), "readonly service: ServiceFactory<CallOptions, StreamOptions>;"],
    document.tags.some(({ name }) => name === "serve") ? [] : [
      comment("Serves the endpoints of an installation until `signal` aborts, and then finishes the calls that it has taken."),
      "serve<Name extends string>(name: Name, handlers: WorkerHandlers<Name>, options?: { concurrency?: number; signal?: AbortSignal }): Promise<void>;",
    ],
    document.tags.some(({ name }) => name === "auth") ? [] : [comment("The end user's session."), "readonly auth: Auth;"],
  ];
  return [
    'import type { CallOptions, Options } from "./transport.js";',
    'import type { Auth, Declared, StreamOptions, Transaction, WithBlobs } from "./types.js";',
    'import type { DatabaseName, ForDatabase, ForNewRecord, ForTable, IfDeclared, Path, Row, Selected, TableName, TypedTransaction, VectorField } from "./tables.js";',
    'export type { Row, Selected, TableName, TypedTransaction } from "./tables.js";',
    'export type { ServerClient, ServerError } from "./server.js";',
    'export { CommonsError, type CallOptions, type Options } from "./transport.js";',
    'export type { Auth, StreamOptions, Transaction, User } from "./types.js";\n',
    'import type { ActorFactory, WorkflowFactory } from "./types.js";',
    'export type { ActorFactory, ActorRef, RunRef, Stored, Update, Watcher, WatchOptions, WorkflowOf } from "./types.js";\n',
    'import type { WorkerHandlers } from "./serving.js";',
    'export { Refusal, type Invocation } from "./serving.js";',
    'import type { ServiceFactory } from "./installations.js";',
    'export type { RecordChange, ScheduleHandler, TriggerHandler } from "./installations.js";',
    'export type { EndpointContext, EndpointHandler, StreamHandler } from "./installations.js";\n',
    comment("The endpoints of each installed package, by its name. `commons types` fills it in."),
    "export interface Installations {}\n",
    comment("In a package, the methods that it needs of each `host.SERVICE`. `commons types` fills it in."),
    "export interface HostNeeds {}\n",
    comment("The instance type of each class of actors, by its name. `commons types` fills it in."),
    "export interface Actors {}\n",
    comment("The type of each workflow, by its name. `commons types` fills it in."),
    "export interface Workflows {}\n",
    comment("The project's tables by name. The output of `commons types` fills this in."),
    "export interface Tables {}\n",
    comment("`db` for any table. Cast `commons.db` to this to reach a table that the project does not declare."),
    `export interface UntypedDb${OPTIONS} ${methods(db, signature)}\n`,
    `export interface TypedDb${OPTIONS} ${methods(db, typedSignature)}\n`,
    'import type { TestOf } from "./test.js";',
    'export type { Duration, Outcome, TestUser } from "./test.js";',
    comment("What a test of `commons test` receives."),
    'export type Test = TestOf<Omit<Commons, "auth" | "node" | "serve" | "work">>;\n',
    comment("The methods of every service."),
    `export interface Services${OPTIONS} ${block(services(document).map(service))}\n`,
    "export interface Commons extends Services {}",
    comment("A client of one cluster."),
    `export class Commons ${block(["constructor(options?: Options);", members])}`,
    Object.entries(schemas).filter(([name]) => name !== "Error").map(named),
  ];
}

/** A node writes the same table into its `/client.js`. */
function code(document) {
  const methods = (endpoints) => Object.fromEntries(endpoints.map(({ path, method }) => [basename(path), method]));
  const table = Object.fromEntries(services(document).map(([name, , endpoints]) => [name, methods(endpoints)]));
  return [
    'import { Client } from "./client.js";',
    'export { Refusal } from "./serve.js";',
    'export { CommonsError } from "./transport.js";\n',
    `const ENDPOINTS = ${JSON.stringify(table, null, 2)};\n`,
    `export class Commons extends Client ${block([`constructor(options) ${block(["super(ENDPOINTS, options);"])}`])}`,
  ];
}

const [source, folder, ...more] = process.argv.slice(2);
const document = refine([source, ...more].map((file) => JSON.parse(readFileSync(file))));
const own = (name) => new URL(name, import.meta.url);
const write = (name, ...lines) => writeFileSync(join(folder, name), `${lines.flat(Infinity).join("\n")}\n`);

mkdirSync(folder, { recursive: true });
for (const name of COPIED) copyFileSync(own(name), join(folder, basename(name)));
write("package.json", JSON.stringify({ ...JSON.parse(readFileSync(own("package.json"))), version: document.info.version }, null, 2));
write("index.js", BANNER, code(document));
write("index.d.ts", BANNER, declarations(document));
