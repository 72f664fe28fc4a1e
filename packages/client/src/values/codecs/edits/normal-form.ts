/**
 * Decides what a write stores in a bucket with a schema, such as one from zod. Every kind of write ends here (I2860).
 * Normally the schema's output is stored: trimmed, with defaults, and without unknown fields. But every read runs the
 * schema again, so the input is stored at the paths where that would change the output, as a transform that doubles a
 * number would. A value that would not read back in either form is refused.
 */
import { SchemaIssues } from "../schema-issues.js";
import { placesInInput } from "./elements.js";
import type { Checked, Form } from "./form.js";
import { refuseMasked } from "./masked.js";
import { mostOf, tried, waited, type Steps } from "./steps.js";
import {
  fieldsFrom,
  hasFields,
  isConverted,
  isInstance,
  isList,
  isPlain,
  member,
  namesIn,
  partsIn,
  printOf,
  same,
  valueAt,
  type Path,
} from "./trees.js";

/**
 * One difference between what the program wrote and the schema's output: a field that the schema drops or adds, or a
 * value or the order of a list that it changes. `at` is its path in the input, and `shownAt` that in the output.
 */
interface Tidying {
  readonly kind: "drop" | "add" | "change";
  readonly at: Path;
  readonly shownAt: Path;
}

const ROUNDS = 3;

/**
 * Returns the value to store for a write through a schema: the input, with each of the schema's changes after which a
 * read still gives the schema's output, apart from random defaults.
 * @throws SchemaIssues if a read would reject even the input, or would return something else for it.
 */
export function* normalForm(form: Form, checked: Checked): Steps<unknown> {
  const { next, input, output } = checked;
  let stored = input === next && checked.written === undefined ? output : input;
  if (!same(next, output) || !isPlain(input))
    stored = (yield* guessed(form, checked)) ?? (yield* probed(form, checked));
  if (!isPlain(next)) yield* refuseMasked(form, checked, stored);
  return stored;
}

/** Whether a read of `stored` would return the schema's output for the write, apart from random defaults. */
export function* readsBack(form: Form, checked: Checked, stored: unknown): Steps<boolean> {
  const read = yield* tried(() => form.reread(stored));
  return read !== undefined && (yield* differences(form, checked, read)).length === 0;
}

/**
 * The fast way to the value to store. It begins with all of the schema's changes, and takes back those at the paths
 * which a read rejects or converts again. Undefined if these paths do not reveal the cause, as in a schema that renames
 * fields, or in a union that reports only the whole object.
 */
function* guessed(form: Form, checked: Checked): Steps<unknown> {
  const { next, input, output, written } = checked;
  const undone = new Set<string>();
  for (let round = 0; round < ROUNDS; round++) {
    const taken: Tidying[] = [];
    const takes = (each: Tidying): boolean => (round === 0 || !undone.has(printOf(each.at))) && taken.push(each) > 0;
    const isOutput = round === 0 && input === next && written === undefined && partsIn(output, isInstance).length === 0;
    const stored = isOutput ? output : mixed(checked, takes);
    let paths: readonly Path[];
    try {
      paths = yield* differences(form, checked, yield* waited(form.reread(stored)));
      if (paths.length === 0) return stored;
    } catch (error) {
      paths = error instanceof SchemaIssues ? error.paths : [];
    }
    if (isOutput) mixed(checked, takes);
    const around = new Set(
      paths.flatMap((path) => [...path.keys(), path.length].map((end) => path.slice(0, end).join())),
    );
    const wrong = taken.filter(({ at, shownAt }) => around.has(shownAt.join()) || around.has(at.join()));
    if (wrong.length === 0 || wrong.some(({ kind }) => kind === "drop")) break;
    for (const { at } of wrong) undone.add(printOf(at));
  }
  return undefined;
}

/**
 * The slow way to the value to store. It begins with the input, and tries the schema's changes one field name after
 * another. It adds no fields, because they may be computed from others. The caller adds those that are defaults.
 */
function* probed(form: Form, checked: Checked): Steps<unknown> {
  yield* refuseChanged(form, checked);
  const groupOf = ({ kind, at }: Tidying): string => printOf([kind, at.length, at.findLast((step) => step !== +step)]);
  const dropped = new Set<string>();
  const changed = new Set<string>();
  mixed(checked, (each) => {
    if (each.kind !== "add") (each.kind === "drop" ? dropped : changed).add(groupOf(each));
    return false;
  });
  const storedWith = (groups: ReadonlySet<string>): unknown => mixed(checked, (each) => groups.has(groupOf(each)));
  const works = (groups: ReadonlySet<string>): Steps<boolean> => readsBack(form, checked, storedWith(groups));
  return storedWith(yield* mostOf([...dropped, ...changed], works));
}

/**
 * @throws SchemaIssues if the encoding changes a part of the input, as JSON turns a `Date` into a string, and the
 * schema does not change it back.
 */
function* refuseChanged(form: Form, checked: Checked): Steps<void> {
  const { input, output } = checked;
  const refusal = (path: Path, value: unknown, what: string): SchemaIssues =>
    SchemaIssues.at(
      path,
      `the ${typeof value === "object" ? value?.constructor.name : typeof value} is stored as JSON, and ${what}: ` +
        "give the field a schema that converts its JSON back, or convert the value first",
    );
  let read: unknown;
  try {
    read = yield* waited(form.reread(input));
  } catch (error) {
    // The cause is the converted part that is nearest to an issue. A union may complain of that part's neighbors.
    const [path = []] = error instanceof SchemaIssues ? error.paths : [];
    for (let end = path.length; end >= 0 && error instanceof SchemaIssues; end--) {
      const above = path.slice(0, end);
      const [cause] = partsIn(valueAt(input, above), (part) => isConverted(part) || isInstance(part), above);
      if (cause !== undefined) throw refusal(...cause, `a read would reject that (${error.message})`);
    }
    throw error;
  }
  // Plain data that differs is not looked at. The encoding keeps it, so a random default must be the cause.
  for (const path of yield* differences(form, checked, read)) {
    const value = [input, output].map((whole) => valueAt(whole, path)).find((each) => !isPlain(each));
    if (value !== undefined) throw refusal(path, value, "would be read back as something else");
  }
}

/** Builds one guess at the value to store: the input, with those of the schema's changes that `takes` selects. */
function mixed({ hidden, ...whole }: Checked, takes: (tidying: Tidying) => boolean): unknown {
  const visit = ({ next, input, output, written }: Checked, at: Path, shownAt: Path): unknown => {
    if (written === undefined || same(next, output) || (input === undefined && next !== undefined)) return input;
    const has = (kind: Tidying["kind"], ...step: Path): boolean =>
      written === true && takes({ kind, at: [...at, ...step], shownAt: [...shownAt, ...step] });
    const below = (from: string | number, to = from): unknown => {
      const part = {
        next: member(next, from),
        input: member(input, from),
        output: member(output, to),
        written: written === true || member(written, from),
      };
      return visit(part, [...at, from], [...shownAt, to]);
    };
    // An instance that has only private fields looks empty, although the schema has dropped nothing.
    const isOpen = output === undefined || (hasFields(output) && (!isInstance(output) || namesIn(output).length > 0));
    if (hasFields(next) && hasFields(input) && isOpen) {
      return fieldsFrom(namesIn(input, output), (name) => {
        const set = member(next, name);
        if (set === undefined || member(output, name) !== undefined) return below(name);
        // The program has set a field that the schema drops from its output. It may choose among the values that the
        // stored siblings have for that field, but any other value is ignored. Otherwise a program that writes the
        // body of an HTTP request would let its sender set fields that the schema is meant to strip.
        const stored = hidden?.get(input)?.get(name) ?? [];
        const kept = stored.find((each) => printOf(each) === printOf(set)) ?? stored[0];
        return has("drop", name) ? kept : below(name);
      });
    }
    if (isList(next) && isList(input) && (output === undefined || isList(output))) {
      if (input.length !== next.length) return input;
      const places = placesInInput(next, output ?? []);
      if (!places.includes(undefined)) {
        const isMoved = places.length !== next.length || places.some((from, to) => from !== to);
        if (isMoved && output !== undefined && has("change"))
          return places.map((from, to) => below(from as number, to));
        const shownPlaces = new Map(places.map((from, to) => [from, to]));
        return input.map((_, from) => below(from, shownPlaces.get(from) ?? -1));
      }
    }
    // The JSON of an instance may be anything, such as asterisks for a secret, so the input is the safer form.
    if (output === undefined || partsIn(output, isInstance).length > 0) return input;
    return has(input === undefined ? "add" : "change") ? output : input;
  };
  return visit({ ...whole, written: whole.written ?? true }, [], []);
}

/**
 * Lists the paths at which `read`, what a later read would return, differs from the schema's output for the write. It
 * ignores random defaults and the current time, which it recognizes by running the schema on the input once more.
 */
function* differences(form: Form, checked: Checked, read: unknown): Steps<Path[]> {
  if (same(read, checked.output)) return [];
  const visit = (now: unknown, output: unknown, again: unknown, at: Path): Path[] => {
    if (same(now, output)) return [];
    const isInteger = typeof now === "bigint" || typeof output === "bigint";
    if (form.mixesIntegers && isInteger && printOf(now) === printOf(output)) return [];
    const isAlike = isList(output) ? isList(now) && now.length === output.length : hasFields(output) && hasFields(now);
    if (!isAlike && same(output, again)) return [at];
    const steps = isList(output) ? [...output.keys()] : namesIn(output, now);
    return steps.flatMap((step) => visit(member(now, step), member(output, step), member(again, step), [...at, step]));
  };
  return visit(read, checked.output, yield* waited(form.check(checked.input)), []);
}
