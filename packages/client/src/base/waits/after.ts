/**
 * Applies `next` to a value, or to the result of a promise. Unlike `await`, it stays synchronous if the value is no
 * promise. Nearly all codecs and schemas are synchronous, and creating a promise for each value would cost time.
 */
export function after<A, B>(value: A | Promise<A>, next: (value: A) => B | Promise<B>): B | Promise<B> {
  return value instanceof Promise ? value.then(next) : next(value);
}
