// The part of PocketBase's JavaScript API that the scripts in this directory use.

interface PocketCollection {
  viewRule: string | null;
}

interface PocketRecord {
  id: string;
  collection(): PocketCollection;
  getString(field: string): string;
  set(field: string, value: unknown): void;
  setEmail(address: string): void;
  setPassword(password: string): void;
}

interface PocketRequest {
  body: { id: string };
}

interface PocketApp {
  settings(): { logs: { maxDays: number }; batch: { enabled: boolean; maxRequests: number; timeout: number } };
  save(model: object): void;
  findRecordById(collection: string, id: string): PocketRecord;
  findCollectionByNameOrId(name: string): PocketCollection;
  canAccessRecord(record: PocketRecord, request: PocketRequest, rule: string | null): boolean;
}

interface PocketRouteEvent {
  app: PocketApp;
  requestInfo(): PocketRequest;
  json(status: number, body: object): void;
}

interface PocketRecordEvent {
  app: PocketApp;
  record: PocketRecord;
  next(): void;
}

declare const $apis: { requireAuth(): object };
declare const Collection: new (definition: object) => PocketCollection;
declare const NotFoundError: new () => Error;
declare const Record: new (collection: PocketCollection) => PocketRecord;
declare function migrate(up: (app: PocketApp) => void): void;
declare function onRecordAfterCreateSuccess(hook: (event: PocketRecordEvent) => void, collection: string): void;
declare function routerAdd(method: string, path: string, handler: (event: PocketRouteEvent) => void, middleware: object): void;
