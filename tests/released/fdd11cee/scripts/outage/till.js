/* global Actor */

export class Till extends Actor {
  /** @param {[string, string, object]} call */
  make(call) {
    this.call(...call);
  }
}
