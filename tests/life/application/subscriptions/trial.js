import { credit } from "../shared.js";

// Clearing must keep the call of the same message, and delete the second timer, which would repeat the line.
export class Trial {
  state = { n: 0 };
  begin({ n, wait }) {
    this.state.n = n;
    this.after(wait, "end", n);
    this.after(wait + 60, "remind", n);
  }
  end(n) {
    this.remind(n);
    this.clear();
  }
  remind(n) {
    this.call("wallet", "Credit", credit({ n, carrier: "trial" }));
  }
}
