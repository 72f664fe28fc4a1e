/**
 * The empty list, for places that otherwise hold a list of objects. V8 gives a literal `[]` the hidden class of a list
 * of small integers, and discards optimized code that meets both classes. A slice keeps the class of its source.
 */
export const NONE = [null].slice(1) as unknown as readonly never[];
