export class Alarm {
  state = { rings: 0 };

  set({ seconds }) {
    this.after(seconds, "ring");
  }

  ring() {
    this.state.rings++;
    this.call("host.event", "Publish", { topic: "rang", message: { key: this.key } });
  }

  rings() {
    return this.state.rings;
  }
}
