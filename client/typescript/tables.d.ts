// The types that apply once `commons types` has declared a project's tables.

import type { Tables } from "./index.js";
import type { Changes, Condition, Declared } from "./types.js";

/** `Typed` if the project has declared its tables, and otherwise `Untyped`. */
export type IfDeclared<Typed, Untyped> = [keyof Tables] extends [never] ? Untyped : Typed;

export type TableName = keyof Tables & string;
export type DatabaseName = { [Name in TableName]: Name extends `${infer Database}/${string}` ? Database : never }[TableName];

type Part<Name, Key extends string> = Name extends TableName
  ? Tables[Name] extends { [_ in Key]: infer Type extends object } ? Type : never
  : never;

/** A record of a table, as it is read. */
export type Row<Name> = Part<Name, "record">;
export type NewRow<Name> = Part<Name, "create">;
/** The field that holds a table's own vectors. A read returns it only if `fields` names it. */
export type VectorField<Name> = Name extends TableName ? (Tables[Name] extends { vector: infer Key extends string } ? Key : never) : never;
type WithVector<Fields, Name, Value> = [VectorField<Name>] extends [never] ? Fields : Fields & { [_ in VectorField<Name>]?: Value };
/** The names that a table's entry in `Tables` lists under `Key`. */
type Listed<Name, Key extends string> = Name extends TableName ? (Tables[Name] extends { [_ in Key]: infer Names extends string } ? Names : never) : never;
/** The fields that a table declares in `files`. */
export type FileField<Name> = Listed<Name, "files">;
/** The fields that the database numbers. Writes leave them out. */
type NumberField<Name> = Listed<Name, "numbers">;

/** A file in a record. It has a `url` if the read named its field in `links`. */
export type StoredFile = { id: string; name: string; type: string; size: number; url?: string };
/** A file in a write: a stored one, of which only the id counts, or one that the client uploads first. */
export type GivenFile = (Pick<StoredFile, "id"> & Partial<StoredFile>) | Blob;

type WithFiles<Fields, Name> = [FileField<Name>] extends [never] ? Fields : Fields & Partial<Pick<NewRow<Name>, FileField<Name> & keyof NewRow<Name>>>;
type Patch<Name> = WithVector<WithFiles<Partial<Omit<Row<Name>, "_expand" | FileField<Name> | NumberField<Name>>>, Name>, Name, number[] | null>;
type Field<Name> = Exclude<keyof Row<Name> & string, "_expand">;
export type Path<Name> = Field<Name> | `${Field<Name>}.${string}`;
/** Only the first field of an order is checked, and only if it is not in a function or in quotes. */
type Order<Name> = Path<Name> | `${Field<Name>}${" " | ","}${string}` | `${"count(" | "distance(" | "instant(" | "integer(" | "length(" | "lower(" | "unaccent(" | "`" | '"'}${string}`;
type Relation<Name> = Row<Name> extends { _expand?: infer All } ? (unknown extends All ? string : Exclude<keyof All & string, "_truncated">) : never;
/** Only the first step of a nested expansion is checked. */
type Expansion<Name> = Relation<Name> | `${Relation<Name>}.${string}`;

type Head<Chosen> = Chosen extends `${infer First}.${string}` ? First : Chosen;
type Below<Chosen, Key> = Chosen extends `${Key & string}.${infer Rest}` ? Rest : never;
/** An object is left out if it has none of the chosen fields. */
type Nested<Value> = Value extends null ? undefined : Record<never, never> extends Value ? Value | undefined : Value;
type Picked<Value, Chosen> = Value extends readonly (infer Item)[] ? (Head<Chosen> extends keyof Item ? Picked<Item, Chosen>[] : Value)
  : Value extends object ? { [Key in keyof Pick<Value, Head<Chosen> & keyof Value>]: Key extends Chosen ? Value[Key] : Nested<Picked<Value[Key], Below<Chosen, Key>>> }
  : Value;

/** A record as it is read with these `fields`. Without any, it is whole. */
export type Selected<Name, Chosen> = [Chosen] extends [never] ? Row<Name> : string extends Chosen ? Row<Name> : Picked<WithVector<Row<Name>, Name, number[]>, Chosen | "id" | "_expand">;

declare const noField: unique symbol;
/** Accepts the maps of the request types, whose keys are any strings, but no object with named fields. */
type OpenMap = { [noField]?: never };

type Items<Name> = { [Key in Path<Name>]?: Key extends FileField<Name> ? GivenFile[] : unknown[] };

interface TypedChanges<Name> {
  unset?: (Exclude<Field<Name>, NumberField<Name>> | VectorField<Name>)[];
  increment?: { [_ in Path<Name>]?: number } | OpenMap;
  add?: Items<Name> | OpenMap;
  remove?: Items<Name> | OpenMap;
}

/** The types of the fields of requests that name or hold the fields of records. */
interface Narrowed<Name> extends Required<TypedChanges<Name>> {
  record: Patch<Name>;
  fields: (Path<Name> | VectorField<Name>)[];
  orderBy: Order<Name>;
  expand: Expansion<Name>[];
  links: (FileField<Name> | `${Relation<Name>}.${string}`)[];
}

type Narrow<Request, Name> = {
  [Key in keyof Request]: Key extends keyof Narrowed<Name> ? Narrowed<Name>[Key]
    : Key extends "writes" ? Request[Key] extends (infer One)[] | undefined ? Write<One, Name>[] : never
    : Request[Key];
};

type Write<Request, Name> =
  | (Omit<Request, "op" | "record"> & { op?: "create"; record: NewRow<Name> })
  | (Narrow<Omit<Request, "op">, Name> & { op: "update" | "upsert" | "delete" });

/** A request about the table `Name`. */
export type ForTable<Request, Name> = { table: Name } & Narrow<Omit<Request, "table">, Declared<Name>>;

/** A request that creates a record in the table `Name`. */
export type ForNewRecord<Request, Name> = { table: Name; record: NewRow<Declared<Name>> } & Omit<Request, "table" | "record">;

/** The names of a database's tables, without that of the database. */
type TableOf<Database extends string> = { [Name in TableName]: Name extends `${Database}/${infer Table}` ? Table : never }[TableName];

/** A request with writes to the tables of `Database`. */
export type ForDatabase<Request extends { writes?: unknown[] }, Database extends string> = Omit<Request, "database" | "writes"> & {
  database: Database;
  writes?: {
    [Table in TableOf<Database>]: { table: Table } & Write<Omit<NonNullable<Request["writes"]>[number], "table">, `${Database}/${Table}`>;
  }[TableOf<Database>][];
};

type Filter = { query?: string; params?: { [key: string]: unknown } };

/** A `Transaction` of a database whose tables are declared. */
export interface TypedTransaction<Database extends string> {
  get<Table extends TableOf<Database>>(table: Table, id: string): Promise<Row<`${Database}/${Table}`> | null>;
  read<Table extends TableOf<Database>, Chosen extends Path<`${Database}/${Table}`> | VectorField<`${Database}/${Table}`> = never>(
    table: Table,
    page?: Filter & { fields?: Chosen[] } & Narrow<{ orderBy?: 0; order?: string; limit?: number; offset?: number; cursor?: string }, `${Database}/${Declared<Table>}`>,
  ): Promise<{ records: Selected<`${Database}/${Table}`, Chosen>[]; versions: string[]; cursor: string }>;
  count(table: TableOf<Database>, filter?: Filter): Promise<number>;
  create<Table extends TableOf<Database>>(table: Table, record: NewRow<`${Database}/${Declared<Table>}`>): void;
  update: TypedUpdate<Database>;
  upsert: TypedUpdate<Database, string | { on: string[] }>;
  delete(table: TableOf<Database>, id: string, condition?: Condition): void;
}

type TypedUpdate<Database extends string, Target = string> = <Table extends TableOf<Database>>(
  table: Table,
  id: Target,
  record: Patch<`${Database}/${Declared<Table>}`>,
  changes?: Narrow<Changes, `${Database}/${Declared<Table>}`>,
) => void;
