/* global Actor */

import { holding } from "./kinds.mjs";

export class Box extends Actor {
  state = { kept: null };

  result(kind) {
    return holding(kind);
  }

  keep(kind) {
    this.state.kept = holding(kind);
  }

  kept() {
    return this.state.kept;
  }

  announce(kind) {
    this.emit("seen", holding(kind));
  }

  write({ id, kind }) {
    this.call("db", "Create", { table: "app/notes", record: { id, ...holding(kind) } });
  }
}
