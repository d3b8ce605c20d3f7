export class Bell {
  state = { rung: [] };

  set() {
    for (let index = 0; index < 12; index++) this.after(60, "ring", index);
  }

  ring(index) {
    this.state.rung.push(index);
  }

  read() {
    return this.state.rung;
  }
}
