import { credit, line } from "./shared.js";

export class Timer {
  set({ record, wait }) {
    this.after(wait, "ring", record);
  }
  ring(record) {
    this.call("wallet", "Credit", credit(line("timer", record)));
  }
}
