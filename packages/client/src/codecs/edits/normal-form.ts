/**
 * Chooses between a schema's input and its output for what a program has set. The output is stored (trimmed, with defaults, without foreign
 * fields), except where the next read would convert it a second time.
 */
import { placesInInput } from "./elements.js";
import { tried, waited, type Steps } from "./steps.js";
import { fieldsFrom, hasFields, isList, isObject, member, namesIn, printOf, same } from "./trees.js";

/** A schema with its format. Each function throws if it refuses. */
export interface Form {
  readonly check: (input: unknown) => unknown;
  readonly encode: (stored: unknown) => Uint8Array;
  /** What a read gives if this is stored. */
  readonly reread: (stored: unknown) => unknown;
}

export interface Checked {
  /** What the program wrote. */
  readonly next: unknown;
  /** The same, with the stored form of all that it left alone. */
  readonly input: unknown;
  readonly output: unknown;
  /** For objects of `input`, the fields that stay although the schema drops them, with their stored values. */
  readonly hidden?: ReadonlyMap<unknown, ReadonlyMap<string, readonly unknown[]>> | undefined;
}

/** In place of a read that the schema has refused. */
const REFUSED = Symbol("refused");
const ROUNDS = 3;

/** The value to store. @throws if no read would accept it. */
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

/** Whether every format gives it back as it is. */
function isPlain(value: unknown): boolean {
  return !isObject(value) || ((isList(value) || value.constructor === Object) && Object.values(value).every(isPlain));
}

/** The output where each of the earlier tries was read back right, and else the input. */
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
      // A program may choose among siblings. But a schema that strips the body of a request must keep it from setting such a field.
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

/** `again` is a second output for the same input. Where the two differ, as random defaults do, any read is right. */
function agrees(read: unknown, output: unknown, again: unknown): boolean {
  if (same(output, again)) return same(read, output);
  const steps = isList(output) ? [...output.keys()] : namesIn(output, read);
  return steps.every((step) => agrees(member(read, step), member(output, step), member(again, step)));
}
