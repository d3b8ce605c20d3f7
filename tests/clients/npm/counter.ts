// The class that the tests of the clients call.

declare const Actor: new () => { emit(name: string, data: unknown): void };
declare const Refusal: new (reason: string, detail: string) => Error;

export class Counter extends Actor {
  state = { count: 0 };

  add(amount: number): number {
    if (this.state.count + amount < 0) throw new Refusal("too_low", "the count would fall below zero");
    this.emit("added", amount);
    return (this.state.count += amount);
  }
}
