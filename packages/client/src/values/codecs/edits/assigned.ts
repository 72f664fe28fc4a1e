/**
 * Decides what is stored if a program writes single paths of a value, as with `patch` and `decide`. The values at those
 * paths are stored as a put would store them, and all other parts stay as they are (I2860).
 */
import { SchemaIssues } from "../schema-issues.js";
import { another } from "./defaults.js";
import type { Checked, Form } from "./form.js";
import { normalForm, readsBack } from "./normal-form.js";
import { hiddenIn, Part } from "./rebuild.js";
import type { Starts } from "./start.js";
import { mostOf, waited, type Steps } from "./steps.js";
import { isConverted, partsIn, same, valueAt, withoutDigits, withValues, type Path } from "./trees.js";

export interface Assignment {
  /** The value before the write, if the objects that the write replaces are to pass on their unknown fields. */
  readonly old?: Part;
  /** The stored value, with the program's values at `paths`. */
  readonly input: unknown;
  readonly paths: readonly Path[];
  /** Further paths that the write changes or creates, and which the schema must therefore know. */
  readonly touched?: readonly Path[];
  /** The schema's output for `input`, if the caller has it already. */
  readonly output?: unknown;
}

export interface Assigned {
  /** The value to store, which `bytes` encodes. */
  readonly stored: unknown;
  readonly bytes: Uint8Array;
  /** What a read will return. */
  readonly shown: unknown;
}

/**
 * Returns the value to store.
 * @throws SchemaIssues if the schema rejects the value, or ignores one of the paths.
 */
export function* assigned(starts: Starts, assignment: Assignment): Steps<Assigned> {
  const { old, input, paths, touched = [] } = assignment;
  const converted = paths.flatMap((at) => partsIn(valueAt(input, at), isConverted, at));
  const form = starts.formFor(withValues(undefined, converted));
  const output = assignment.output ?? (yield* waited(form.check(input)));
  const written = withValues(
    {},
    paths.map((at) => [at, true]),
  );
  const checked = { next: withoutDigits(input, Number), input, output, written };
  const whole = new Part(input, output);
  for (const at of [...touched, ...paths]) yield* refuseIgnored(starts, form, checked, at, whole.storedAt(at));
  const stored = yield* normalForm(form, checked);

  // A field that the schema drops from its output may still be one that it reads, such as the old name of a renamed
  // field. So keep only those that change nothing of what a read shows.
  const hidden = old ? paths.flatMap((at) => hiddenIn(old.storedAt(at), valueAt(stored, at), at)) : [];
  const keeping = (names: ReadonlySet<unknown>): unknown =>
    withValues(
      stored,
      hidden.filter(([at]) => names.has(at.at(-1))),
    );
  const names = [...new Set(hidden.map(([at]) => at.at(-1)))];
  const result = keeping(yield* mostOf(names, (some) => readsBack(form, checked, keeping(some))));
  return { stored: result, bytes: form.encode(result), shown: output };
}

/**
 * Refuses a write of a path that the schema does not read (I2861). A schema cannot be asked for its fields, so this
 * tests whether it reacts to any other value there.
 */
function* refuseIgnored(starts: Starts, form: Form, checked: Checked, at: Path, { stored, shown }: Part): Steps<void> {
  if (stored === undefined || at.length === 0 || same(stored, shown)) return;
  if (shown !== undefined && (yield* starts.asksFor(checked.input, at))) return;
  for (const other of [undefined, another(stored), [[]]])
    if (!(yield* readsBack(form, checked, withValues(checked.input, [[at, other]])))) return;
  throw SchemaIssues.at(
    at,
    shown === undefined
      ? "the schema has no such field: correct its name, add it to the schema, or leave it out"
      : `the schema computes ${at.join(".")}, so it would not show this value: use update`,
  );
}
