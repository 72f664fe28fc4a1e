/**
 * Decides whether to store the schema's input or its output for the parts that a program has set. Normally the output
 * is stored: trimmed, with defaults, and without unknown fields. The input is stored where the next read would convert
 * the output a second time.
 */
import { placesInInput } from "./elements.js";
import { tried, waited, type Steps } from "./steps.js";
import { fieldsFrom, hasFields, isList, isObject, member, namesIn, printOf, same } from "./trees.js";

/** A schema's validation (`check`) together with the codec's encoding. Each function throws if it rejects the value. */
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
  /** The input for the schema: `next`, but with everything that the program left unchanged in its stored form. */
  readonly input: unknown;
  readonly output: unknown;
  /**
   * For each object in `input`, the fields that the write must keep although the schema drops them from its output.
   * Each field name maps to the field's values in the stored versions.
   */
  readonly hidden?: ReadonlyMap<unknown, ReadonlyMap<string, readonly unknown[]>> | undefined;
}

/** A marker that takes the place of a trial read's result if the schema has rejected the value that was tried. */
const REFUSED = Symbol("refused");
const ROUNDS = 3;

/**
 * Returns the value to store for a write through a schema. It prefers the schema's output, but a later read runs the
 * schema again, and could convert that output a second time. So it tries mixtures of output and input until one reads
 * back as the output, and otherwise stores the input.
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
 * Whether a value consists only of primitives, arrays and plain objects, which both JSON and MessagePack return
 * unchanged.
 */
function isPlain(value: unknown): boolean {
  return !isObject(value) || ((isList(value) || value.constructor === Object) && Object.values(value).every(isPlain));
}

/**
 * Builds the next value that `normalForm` tries to store. `reads` are what its earlier tries read back as. At each
 * path, the result has the schema's output if all those tries read back correctly there, and otherwise the schema's
 * input.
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
      // the stored siblings have for it, but may not set a new one. Otherwise a request's body could set fields that
      // the schema is meant to strip from it.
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
 * Whether `read` equals `output`, ignoring random defaults. Those are the parts in which `output` differs from `again`,
 * a second output for the same input.
 */
function agrees(read: unknown, output: unknown, again: unknown): boolean {
  if (same(output, again)) return same(read, output);
  const steps = isList(output) ? [...output.keys()] : namesIn(output, read);
  return steps.every((step) => agrees(member(read, step), member(output, step), member(again, step)));
}
