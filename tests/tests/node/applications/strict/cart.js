export class Cart {
  state = { coupon: "WELCOME" };
  limits = { items: 3 };

  redeem() {
    const { coupon } = this.state;
    delete this.state.coupon;
    return coupon;
  }

  touch() {
    this.state.note = "😀".slice(0, 1);
  }

  misspell() {
    this.send("ExactCart", "other", "redem");
  }
}

export class ExactCart {
  static mergeState = false;
  state = { coupon: "WELCOME" };

  redeem() {
    return Cart.prototype.redeem.call(this);
  }

  misspell() {
    Cart.prototype.misspell.call(this);
  }
}
