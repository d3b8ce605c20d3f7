// Makes the built-in methods that most scripts use part of the snapshot.
//
// QuickJS makes such a method when it is first looked up. Every call would do that again, and would change a page of
// memory for each one, which the reset then has to copy.

const TypedArray = Object.getPrototypeOf(Uint8Array);
const classes = [Array, ArrayBuffer, Date, Error, Function, Map, Number, Object, Promise, RegExp, Set, String, Symbol, TypedArray];
const iterators = [[].values(), new Map().values(), new Set().values()];
const owners = [JSON, Math, Reflect, ...classes, ...classes.map((one) => one.prototype), ...iterators.map(Object.getPrototypeOf)];

for (const owner of owners) Object.getOwnPropertyDescriptors(owner);
