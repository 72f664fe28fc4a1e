/**
 * Generators in place of async functions, for code that calls a schema several times. Such code runs synchronously
 * until it must wait for a promise, as of an asynchronous schema or a request. So a put can usually encode its value
 * before it returns, and is not affected if the program then modifies that value.
 */

export type Steps<T> = Generator<Promise<unknown>, T, unknown>;

/**
 * In a generator that `run` drives, `yield* waited(x)` stands for `await x`, except that it continues synchronously if
 * `x` is not a promise.
 */
export function* waited<T>(value: T | Promise<T>): Steps<T> {
  return value instanceof Promise ? ((yield value) as T) : value;
}

export function run<T>(steps: Steps<T>, step = steps.next()): T | Promise<T> {
  if (step.done === true) return step.value;
  return step.value.then(
    (value) => run(steps, steps.next(value)),
    (error: unknown) => run(steps, steps.throw(error)),
  );
}

/** Like `await call()`, but the result is undefined if the call throws or rejects. */
export function* tried<T>(call: () => T | Promise<T>): Steps<T | undefined> {
  try {
    return yield* waited(call());
  } catch {
    return undefined;
  }
}

/** The most trials of `mostOf`. Each costs a run of the schema on the whole value. */
const TRIALS_MAX = 128;

/**
 * Returns as many of `all` as work together, and prefers the first ones. It tries all at once, and then each half, so
 * that a few which do not work cost few trials.
 */
export function* mostOf<T>(all: readonly T[], works: (some: ReadonlySet<T>) => Steps<boolean>): Steps<ReadonlySet<T>> {
  let taken = new Set<T>();
  const open = all.length === 0 ? [] : [all];
  for (let trial = 0, some; trial < TRIALS_MAX && (some = open.pop()) !== undefined; trial++) {
    const more = new Set([...taken, ...some]);
    if (yield* works(more)) taken = more;
    else if (some.length > 1) open.push(some.slice(some.length >> 1), some.slice(0, some.length >> 1));
  }
  return taken;
}
