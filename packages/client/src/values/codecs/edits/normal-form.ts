/**
 * Decides what a write stores in a bucket with a schema, such as one from zod: the value as the program has set it (the
 * schema's input), or as the schema has converted it (its output). Normally the output is stored: trimmed, with
 * defaults, and without unknown fields. But every read runs the schema again, so the input is stored at the paths where
 * that would change the output, as a transform that doubles a number would.
 */
import { placesInInput } from "./elements.js";
import { tried, waited, type Steps } from "./steps.js";
import { fieldsFrom, hasFields, isList, isObject, member, namesIn, printOf, same } from "./trees.js";

/**
 * The steps that a value goes through in a bucket with a schema. A write uses them to try out a value before storing
 * it. `check` runs the schema and returns its output, and `encode` converts a value to bytes. Each function throws if
 * it rejects the value.
 */
export interface Form {
  readonly check: (input: unknown) => unknown;
  readonly encode: (stored: unknown) => Uint8Array;
  /**
   * Returns what a later read would return if the value `stored` were written: it encodes, decodes and validates it.
   */
  readonly reread: (stored: unknown) => unknown;
}

export interface Checked {
  /** The value that the program wrote. */
  readonly next: unknown;
  /**
   * The input for the schema. It is `next`, the program's value, except that each part which the program has not
   * changed since its read is as it was stored, before the schema converted it.
   */
  readonly input: unknown;
  readonly output: unknown;
  /**
   * The stored fields that the schema drops from its output, by the object of `input` that they belong to. The write
   * must keep them in each object that the program has changed: the program has never seen them, and another program
   * may need them. Each field name maps to the field's values in the stored versions.
   */
  readonly hidden?: ReadonlyMap<unknown, ReadonlyMap<string, readonly unknown[]>> | undefined;
}

/**
 * `normalForm` tests each value that it might store, by computing what a later read of it would return. This marker
 * takes the place of that result if the schema or the codec rejects the value.
 */
const REFUSED = Symbol("refused");
const ROUNDS = 3;

/**
 * Returns the value to store for a write through a schema. It prefers the schema's output, but a later read runs the
 * schema again, and could convert that output a second time. So it tries a few mixtures of the schema's output and
 * input, and returns the first for which such a read would give that same output, apart from random defaults. If none
 * does, or if the output equals the program's value anyway, it returns the input.
 * @throws if a read would reject even the input.
 */
export function* normalForm(form: Form, checked: Checked): Steps<unknown> {
  const { next, input, output } = checked;
  const rounds = same(next, output) ? 0 : ROUNDS;
  if (rounds === 0 && isPlain(input)) return input === next ? output : input;
  const reads: unknown[] = [];
  while (reads.length < rounds) {
    const stored = input === next && reads.length === 0 ? output : mixed(checked, reads);
    const read = yield* tried(() => form.reread(stored));
    if (read !== undefined && (same(read, output) || agrees(read, output, yield* waited(form.check(input)))))
      return stored;
    reads.push(read === undefined ? REFUSED : read);
  }
  yield* waited(form.reread(input));
  return input;
}

/**
 * Whether a value consists only of primitives, arrays and plain objects, which neither JSON nor MessagePack converts to
 * another type. `normalForm` then need not test whether a read would still accept the value after encoding.
 */
function isPlain(value: unknown): boolean {
  return !isObject(value) || ((isList(value) || value.constructor === Object) && Object.values(value).every(isPlain));
}

/**
 * Builds one guess at the value that a write through a schema should store. A later read runs the schema on the stored
 * value, and should get `output`, which is the schema's output for the write's `input`. `reads` are what such a read
 * would get for each earlier guess, or `REFUSED` if it would fail.
 *
 * At each path, the guess takes `output` if all `reads` equal `output` there. Otherwise the schema would convert that
 * part again, so it takes `input`. After a `REFUSED`, it takes `input` wherever both have a value. It also takes
 * `input` wherever `output` equals the program's value `next`.
 */
function mixed({ next, input, output, hidden }: Checked, reads: readonly unknown[]): unknown {
  if (same(next, output) || (input === undefined && next !== undefined)) return input;
  const below = (from: string | number, to: string | number): unknown =>
    mixed(
      { next: member(next, from), input: member(input, from), output: member(output, to), hidden },
      reads.map((read) => (read === REFUSED ? read : member(read, to))),
    );
  if (hasFields(next) && hasFields(input) && hasFields(output)) {
    return fieldsFrom(namesIn(input, output), (name) => {
      const stored = hidden?.get(input)?.get(name);
      const set = member(next, name);
      if (stored === undefined || set === undefined || member(output, name) !== undefined) return below(name, name);
      // The program has set a field that the schema drops from its output. The program may choose among the values that
      // the stored siblings have for that field, but any other value is ignored. Otherwise a program that writes the
      // body of an HTTP request would let its sender set fields that the schema is meant to strip.
      return stored.find((each) => printOf(each) === printOf(set)) ?? stored[0];
    });
  }
  if (isList(next) && isList(input) && isList(output)) {
    if (input.length !== next.length) return input;
    const places = placesInInput(next, output);
    if (!places.includes(undefined)) return places.map((from, to) => below(from as number, to));
  }
  const isConverted = input !== undefined && output !== undefined;
  return reads.every((read) => (read === REFUSED ? !isConverted : same(read, output))) ? output : input;
}

/**
 * Whether `read`, what a later read would return, equals `output`, the schema's output for the written value, ignoring
 * the schema's random defaults. Those are the parts in which `output` differs from `again`, a second output for the
 * same input.
 */
function agrees(read: unknown, output: unknown, again: unknown): boolean {
  if (same(output, again)) return same(read, output);
  const steps = isList(output) ? [...output.keys()] : namesIn(output, read);
  return steps.every((step) => agrees(member(read, step), member(output, step), member(again, step)));
}
