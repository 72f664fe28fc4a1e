/**
 * Wraps a result so that a callback runs when the program first reads its `context` property. The result still compares
 * and prints like a plain object.
 */
const STATE = Symbol("context");
const INSPECT = Symbol.for("nodejs.util.inspect.custom");

interface Watched extends Record<string, unknown> {
  readonly [STATE]: { context: string; onTaken: ((context: string) => void) | undefined };
}

// All results share this getter and setter. With a closure for each, V8 would give every result its own hidden class.
const CONTEXT = {
  enumerable: true,
  configurable: true,
  get(this: Watched): string {
    const state = this[STATE];
    state.onTaken?.(state.context);
    state.onTaken = undefined;
    return state.context;
  },
  set(this: Watched, context: string): void {
    this[STATE].context = context;
  },
};

const SHOWN = {
  configurable: true,
  value(this: Watched): object {
    return Object.fromEntries(
      Object.keys(this).map((name) => [name, name === "context" ? this[STATE].context : this[name]]),
    );
  },
};

export function withWatchedContext<R extends { readonly context: string }>(
  result: R,
  onTaken: (context: string) => void,
): R {
  const copy = {} as R;
  for (const name in result) {
    if (name === "context") Object.defineProperty(copy, name, CONTEXT);
    else copy[name] = result[name];
  }
  Object.defineProperty(copy, STATE, { value: { context: result.context, onTaken }, configurable: true });
  return Object.defineProperty(copy, INSPECT, SHOWN);
}
