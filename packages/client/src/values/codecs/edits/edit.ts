/**
 * Finds a value to store from which the schema produces the program's edited value. A schema cannot be run backwards,
 * so this makes guesses, and checks each by running the schema. The first guess is normally right, unless the schema
 * changes the shape of the value, for example by renaming a field.
 */
import { SchemaIssues } from "../schema-issues.js";
import type { Checked, Form } from "./form.js";
import { Rebuilt, type Basis, type Reshaping } from "./rebuild.js";
import { tried, waited, type Steps } from "./steps.js";
import { fieldsFrom, hasFields, isList, member, namesIn, printOf, same, valueAt } from "./trees.js";

type Changes = Rebuilt["changes"];
type Edited = Checked & { readonly changes: Changes };

/**
 * A schema may read a stored field without outputting it, as when it renames the field. `consumedFields` finds such
 * fields by running the schema without each one. To limit that cost, it tests at most this many field names.
 */
const PROBES_MAX = 64;

/**
 * Applies the program's changes to the stored value, and returns the result (`input`) together with the schema's output
 * for it. The changes are the differences between the schema's output that the program has read (in `basis`) and the
 * value that it writes (`next`). A schema cannot be run backwards, so this tries several guesses, and takes the first
 * for which the schema's output shows the changes. If none does, it falls back to the first guess, which applies each
 * change at the same path of the stored value.
 * @throws if no guess works, and the schema either rejects the first one, or ignores a change of a field that is only
 * in its output and not in the stored value.
 */
export function* edited(form: Form, basis: Basis, next: unknown): Steps<Edited> {
  const resultOf = ({ value: input, hidden, changes }: Rebuilt, output: unknown): Edited => ({
    next,
    input,
    output,
    hidden,
    changes,
  });
  const plain = new Rebuilt(basis, next);
  const output = yield* tried(() => form.check(plain.value));
  if (output !== undefined && lost(plain.changes, next, output).length === 0) return resultOf(plain, output);

  // The schema has rejected the first guess at the value to store (`plain`), or its output lacks one of the program's
  // changes. But the schema may simply undo that change, as `trim` undoes an added space, and the guess is then correct
  // all the same. To recognize this case, run the schema on the program's own value `next` too, and ignore the changes
  // that vanish there as well.
  const alone = yield* tried(() => form.check(next));
  const lostIn = (read: unknown): Changes => lost(lost(plain.changes, next, read), alone ?? next, read);
  const missing = output === undefined ? plain.changes : lostIn(output);
  if (output !== undefined && missing.length === 0) return resultOf(plain, output);

  const isStable = alone !== undefined && same(alone, yield* tried(() => form.check(alone)));
  const consumed = yield* consumedFields(form, basis, plain);
  for (const how of reshapings(consumed, alone === undefined && output === undefined ? [] : missing)) {
    const rebuilt = new Rebuilt(basis, next, how);
    const read = yield* tried(() => form.check(rebuilt.value));
    if (read === undefined || lostIn(read).length > 0) continue;
    const isRight = isStable ? same(read, alone) : keepsRest(basis.roots[0]?.shown, next, read);
    if (isRight) return resultOf(rebuilt, read);
  }
  const checked = yield* waited(form.check(plain.value));
  const [derived] = missing.filter(({ path, old }) => old.stored === undefined && valueAt(next, path) !== undefined);
  if (derived === undefined) return resultOf(plain, checked);
  throw SchemaIssues.at(
    derived.path,
    "a read would not show this field: leave it out if the schema lacks it, or else let the schema accept its own output",
  );
}

/**
 * Returns those of the program's `changes` that a read would not show. `read` is the schema's output for a value that
 * might be stored, and `wanted` is what it should be. A change counts as lost if `read` still has the old value at its
 * path although `wanted` has another, or if `read` has a longer list there than `wanted`.
 */
function lost(changes: Changes, wanted: unknown, read: unknown): Changes {
  return changes.filter(({ path, old }) => {
    const now = valueAt(read, path);
    const value = valueAt(wanted, path);
    if (isList(now) && isList(value) && now.length > value.length) return true;
    return same(now, old.shown) && !same(now, value);
  });
}

/**
 * Yields further guesses at how to store an edit, after the first guess has failed. That one applies each change at the
 * same path of the stored value. The further guesses are for a schema that changes the shape of a value, such as by
 * renaming a field. `consumed` are the stored fields that the schema reads but does not output, and `missing` the
 * changes that the first guess has lost. The guesses go from the one that keeps most of the stored value to the one
 * that keeps only the unknown fields.
 */
function* reshapings(consumed: ReadonlySet<string>, missing: Changes): Generator<Reshaping> {
  if (consumed.size > 0) yield* [{ consumed, rename: 0 }, { consumed, rename: 1 }, { consumed }];
  for (let depth = missing.reduce((most, { path }) => Math.max(most, path.length), -1); depth >= 0; depth--) {
    yield { whole: { paths: new Set(missing.map(({ path }) => printOf(path.slice(0, depth)))), consumed } };
  }
}

/**
 * In the objects that the program has changed, finds the stored fields that the schema reads but does not output, such
 * as the old name of a renamed field. An edit may have to change or remove such a field before a read shows the
 * program's change. Each is tested by removing it, and checking whether the schema's output changes.
 */
function* consumedFields(form: Form, { roots: [root] }: Basis, { hidden }: Rebuilt): Steps<Set<string>> {
  const names = [...new Set([...hidden.values()].flatMap((each) => [...each.keys()]))];
  const consumed = new Set<string>();
  for (const name of names.slice(0, PROBES_MAX)) {
    const read = yield* tried(() => form.check(without(name, root?.stored, root?.shown)));
    if (same(read, root?.shown)) continue;
    // The outputs may differ only because the schema generates random defaults. So run it once more on the unchanged
    // stored value, and compare only the parts that are equal in both of its runs on that value.
    if (!keepsRest(root?.shown, yield* tried(() => form.check(root?.stored)), read)) consumed.add(name);
  }
  return consumed;
}

function without(hidden: string, stored: unknown, shown: unknown): unknown {
  if (isList(stored)) return stored.map((each, at) => without(hidden, each, member(shown, at)));
  if (!hasFields(stored)) return stored;
  const names = namesIn(stored).filter((name) => name !== hidden || member(shown, name) !== undefined);
  return fieldsFrom(names, (name) => without(hidden, stored[name], member(shown, name)));
}

/**
 * Whether a trial change of the stored value has no side effects on the schema's output. `old` is the output before
 * that change, and `read` the one after it. They must be equal wherever `old` equals `next`, and may differ elsewhere.
 * `next` is either the program's edited value, so that its own edits are ignored, or a second output for the unchanged
 * value, so that the schema's random defaults are ignored.
 */
function keepsRest(old: unknown, next: unknown, read: unknown): boolean {
  if (same(old, next)) return same(next, read);
  const steps = isList(next) ? [...next.keys()] : namesIn(next);
  return steps.every((step) => keepsRest(member(old, step), member(next, step), member(read, step)));
}
