/**
 * Adds a Standard Schema (zod, valibot, arktype, …) to a codec, so that values are validated when they are written and
 * when they are read. The option `migrate` converts stored values of an older shape.
 */
import type { StandardSchemaV1 } from "@standard-schema/spec";
import { copyOf } from "#platform";
import { after } from "../../base/waits/after.js";
import type { Codec, StoredForm } from "./codec.js";
import { assigned, type Assigned, type Assignment } from "./edits/assigned.js";
import { ALL_BELOW, defaultsIn, type Pointer } from "./edits/defaults.js";
import { edited } from "./edits/edit.js";
import { fillingAt, type Filling } from "./edits/filling.js";
import type { Form } from "./edits/form.js";
import { normalForm } from "./edits/normal-form.js";
import { noteOrigins } from "./edits/origins.js";
import { PatchResult } from "./edits/patch-result.js";
import { PatchStart, type ParsedPatch } from "./edits/patch-start.js";
import { Part } from "./edits/rebuild.js";
import { basisOf, everyPath, type Source } from "./edits/source.js";
import { Starts, type Shown } from "./edits/start.js";
import { run, tried, waited, type Steps } from "./edits/steps.js";
import { isObject, printOf, same, valueAt, withoutDigits, withValues } from "./edits/trees.js";
import { varyingAmong } from "./edits/varying.js";
import { aidsOf, withAids, type ExactFormat, type Patchable } from "./merge-aids.js";
import type { SchemaOptions } from "./options.js";
import { revived } from "./revival.js";
import { pathOf, SchemaIssues } from "./schema-issues.js";
import { encodeWith, type ReadNumbers } from "./rounded.js";

type Options = SchemaOptions & { readonly bigint?: boolean | undefined };
type Result<T> = StandardSchemaV1.Result<T>;

/**
 * Wraps the codec `inner` with validation by `schema`, on both reads and writes. A write normally stores the schema's
 * output, with its defaults and conversions. But a read runs the schema again. So where it would reject that output, or
 * convert it a second time, the write stores the value as the schema got it (edits/normal-form.ts).
 */
export function withSchema<T>(inner: Codec<unknown>, schema: StandardSchemaV1<unknown, T>, options: Options): Codec<T> {
  const checked = new CheckedFormat(inner, schema, options);
  const codec: Codec<T> = {
    contentType: inner.contentType,
    readsInPlace: inner.readsInPlace,
    writes: inner.writes,
    encode: (value, read?: ReadNumbers) => run(checked.encode(value, read)),
    decode: (bytes, form) => checked.decode(bytes, form),
  };
  return withAids({ parse: aidsOf(inner).parse, schema: checked, unchecked: inner }, codec);
}

class CheckedFormat<T> {
  readonly #exact: ExactFormat;
  /**
   * For the bytes of each value that was encoded, the schema's output for that value. If the output equals what the
   * program wrote, an update can return the program's value, and need not decode the bytes again.
   */
  readonly #outputs = new WeakMap<Uint8Array, unknown>();
  /**
   * The bytes of the stored values that the schema accepted only after the program's function `migrate` had converted
   * them. An edit of such a value must not count that conversion as a change by the writer.
   */
  readonly #migrated = new WeakSet<Uint8Array>();
  readonly #starts: Starts;

  constructor(
    private readonly inner: Codec<unknown>,
    readonly schema: StandardSchemaV1<unknown, T>,
    private readonly options: Options,
  ) {
    this.#exact = aidsOf(inner).exact as ExactFormat;
    const show = (stored: unknown): Steps<unknown> =>
      tried(() => after(this.#check(inner.decode(this.#exact.encode(stored, undefined), inner)), valueOf));
    this.#starts = new Starts(this.#exact, show, schema, (next) => this.#formFor(next, undefined, true));
  }

  decode(bytes: Uint8Array, form: StoredForm): T | Promise<T> {
    const copy = copyOf(bytes);
    return after(this.#read(bytes, form), ({ value }) => (noteOrigins(value, this.schema, copy), value));
  }

  *encode(next: unknown, read: ReadNumbers | undefined): Steps<Uint8Array> {
    const form = this.#formFor(next, read);
    const output = yield* waited(form.check(next));
    let stored = yield* normalForm(form, { next, input: next, output });
    if (stored !== output) stored = yield* this.#starts.completed(new Part(stored, output), everyPath);
    return this.#noted(form.encode(stored), output);
  }

  assigned(assignment: Assignment): Assigned | Promise<Assigned> {
    return run(assigned(this.#starts, assignment));
  }

  withoutVarying(value: unknown, bytes: Uint8Array): Uint8Array | Promise<Uint8Array> {
    const stored = this.#exact.decode(bytes);
    return after(run(varyingAmong(defaultsIn(new Part(value, stored)), value, this.#starts)), (varying) => {
      const removed = varying.map(({ shownAt }) => [shownAt, undefined] as const);
      return removed.length === 0 ? bytes : this.#exact.encode(withValues(stored, removed), undefined);
    });
  }

  isOutput(value: unknown, bytes: Uint8Array): boolean {
    return same(value, this.#outputs.get(bytes));
  }

  #noted(bytes: Uint8Array, output: unknown): Uint8Array {
    this.#outputs.set(bytes, output);
    return bytes;
  }

  edit(next: unknown, source: Source, read: ReadNumbers | undefined): Uint8Array | Promise<Uint8Array> {
    return run(this.#edit(next, source, read));
  }

  /**
   * Decodes a stored value, and returns it together with the schema's output for it. If the value needs `migrate`, the
   * migrated value counts as the stored one, so that the next write stores the new shape.
   */
  partOf(bytes: Uint8Array): Part | Promise<Part> {
    const stored = this.#exact.decode(bytes);
    return after(this.#read(bytes), ({ value, migrated }) => {
      if (migrated !== undefined) this.#migrated.add(bytes);
      return new Part(migrated === undefined ? stored : migrated, value);
    });
  }

  patchable(
    bytes: Uint8Array,
    patch: ParsedPatch,
    pointers: Source["pointers"],
  ): Patchable | undefined | Promise<Patchable | undefined> {
    return run(this.#patchable(bytes, patch, pointers));
  }

  *#patchable(bytes: Uint8Array, patch: ParsedPatch, pointers: Source["pointers"]): Steps<Patchable | undefined> {
    const part = yield* tried(() => this.partOf(bytes));
    const stored = part ? part.stored : yield* tried(() => this.#exact.decode(bytes));
    if (stored === undefined) return undefined;
    const old = { ...this.#shown(bytes, part ?? new Part(stored, stored)), isRefused: part === undefined };
    const prepared = yield* new PatchStart(this.#starts, old, patch).prepared(pointers);
    const apply: Patchable["apply"] = () => {
      const steps = new PatchResult(this.#starts, old, patch, prepared).computed((each) => this.#reread(each));
      return after(run(steps), (result) => {
        if (result.ok) noteOrigins(result.value.shown, this.schema, copyOf(result.value.bytes));
        return result;
      });
    };
    return { bytes: prepared.bytes, apply };
  }

  get migrates(): boolean {
    return this.options.migrate !== undefined;
  }

  backfilled(bytes: Uint8Array): Uint8Array | Promise<Uint8Array> {
    return run(this.#backfilled(bytes));
  }

  *#backfilled(bytes: Uint8Array): Steps<Uint8Array> {
    const old = this.#shown(bytes, yield* waited(this.partOf(bytes)));
    const start = yield* this.#starts.completed(old.part, undefined, { more: [ALL_BELOW] });
    if (start === old.part.stored && !old.isMigrated) return bytes;
    const written = this.#exact.encode(start, undefined);
    // A conversion that only changes types, such as to a class, is needed at each read, and stores nothing new.
    if (same(this.#exact.decode(written), this.#exact.decode(bytes))) return bytes;
    this.#starts.noteExactly(old, start, written);
    return written;
  }

  fillingAt(names: Pointer, samples: readonly Part[]): Filling | Promise<Filling> {
    return run(fillingAt(this.#starts, names, samples));
  }

  #shown(bytes: Uint8Array, part: Part): Shown {
    return { bytes, part, isMigrated: this.#migrated.has(bytes) };
  }

  *#edit(next: unknown, source: Source, read: ReadNumbers | undefined): Steps<Uint8Array> {
    const basis = yield* basisOf(source, next, this.schema, (bytes) => this.partOf(bytes));
    if (basis === undefined) return yield* this.encode(next, read);
    const form = this.#formFor(next, read, true);
    const edit = yield* edited(form, basis, next);
    const stored = yield* normalForm(form, edit);
    for (const { path, old } of edit.changes) {
      const set = valueAt(next, path);
      const shown = valueAt(edit.output, path);
      const isConverted = !isObject(set) && typeof set === typeof shown && !same(set, shown) && !same(set, old.stored);
      if (!isConverted || !same(set, valueAt(stored, path))) continue;
      // The schema converts this field on each read, say from cents to euros, and the program's value would be stored
      // as it is. With `isLater`, the program's value was compared with a newer stored value than the one that it has
      // read. So the difference may be another writer's change, and the program's value just the euros that it read. If
      // those were stored, the next read would convert them a second time.
      if (source.isLater === true)
        throw new TypeError(
          `the key was written after that read, and the schema converts ${path.join(".")}: read it again`,
        );
      // Suppose that the schema converts stored cents to euros on each read. The program has read euros, and what it
      // sets would be stored as it is. There is no way to tell whether it has set cents, or euros that it computed from
      // what it read. The next read would convert those euros a second time, so reject the write (I1739).
      if (old.shown !== undefined)
        throw new TypeError(
          `the schema converts ${path.join(".") || "the value"} at each read, and would convert the new value again: set its stored value with patch, or convert it outside the schema`,
        );
    }
    // Encode now, because `completed` below may wait for a request for the bucket's settings, and the program may
    // modify its value meanwhile.
    const bytes = form.encode(stored);
    const own = same(stored, edit.output) ? stored : this.#exact.decode(bytes);
    const result = yield* this.#starts.completed(new Part(own, edit.output), source.pointers, { seen: next });
    const written = result === own ? bytes : form.encode(result);
    if (source.bytes !== undefined && !basis.isUnmerged)
      yield* this.#starts.note(this.#shown(source.bytes, basis.roots[0] as Part), result, written);
    return this.#noted(written, edit.output);
  }

  #formFor(next: unknown, read: ReadNumbers | undefined, isExact = false): Form {
    // The value that a write has tried out last is normally the one that it stores.
    let last: { readonly value: unknown; readonly bytes: Uint8Array } | undefined;
    const encode = (value: unknown): Uint8Array => {
      if (last !== undefined && last.value === value) return last.bytes;
      const bytes = isExact ? this.#exact.encode(value, read) : (encodeWith(this.inner, value, read) as Uint8Array);
      last = { value, bytes };
      return bytes;
    };
    return {
      encode,
      decode: (bytes) => this.#exact.decode(bytes),
      mixesIntegers: this.options.bigint === true,
      reread: (stored) => after(this.#reread(encode(stored)), ({ shown }) => shown),
      check: (input) =>
        after(this.#check(isExact ? withoutDigits(input, Number) : input, next), (result) =>
          result.issues === undefined
            ? result.value
            : run(this.#checkEncoded(() => encode(input), next, Array.from(result.issues))),
        ),
    };
  }

  /**
   * A second try for a value that the schema has rejected: validates its encoded form instead. For example, a schema
   * that converts strings to dates rejects a `Date`, but accepts its JSON. The schema's output is returned only if it
   * equals the program's value `next` at all paths that the first try rejected (`issues`). Otherwise this throws.
   */
  *#checkEncoded(encode: () => Uint8Array, next: unknown, issues: readonly StandardSchemaV1.Issue[]): Steps<unknown> {
    let shown: unknown;
    try {
      ({ shown } = yield* waited(this.#reread(encode())));
    } catch (error) {
      if (!(error instanceof SchemaIssues)) throw new SchemaIssues(issues);
      const paths = new Set(error.paths.map(printOf));
      const inBoth = issues.filter((issue) => paths.has(printOf(pathOf(issue))));
      throw inBoth.length === 0 ? error : new SchemaIssues(inBoth);
    }
    const left = issues.filter((issue) => {
      const set = valueAt(next, pathOf(issue));
      return set !== undefined && !same(valueAt(shown, pathOf(issue)), set);
    });
    if (left.length === 0) return shown;
    throw new SchemaIssues(left);
  }

  /** Runs the schema, and gives it the dates and bigints that it asks for, except in `given`, the program's value. */
  #check(value: unknown, given?: unknown): Result<T> | Promise<Result<T>> {
    return after(this.schema["~standard"].validate(value), (result) =>
      result.issues === undefined || value === given ? result : run(revived(this.schema, value, result.issues, given)),
    );
  }

  #read(bytes: Uint8Array, form: StoredForm = this.inner): Read<T> | Promise<Read<T>> {
    const { migrate } = this.options;
    const stored = this.inner.decode(bytes, form);
    return after(this.#check(stored), (result): Read<T> | Promise<Read<T>> => {
      const { issues } = result;
      if (issues === undefined) return { value: result.value, stored };
      if (migrate === undefined) throw new SchemaIssues(issues, stored);
      return after(migrate(stored, issues), (migrated) =>
        after(this.#check(migrated), (second) => {
          if (second.issues !== undefined) throw new SchemaIssues(second.issues, migrated);
          return { value: second.value, stored, migrated, issues };
        }),
      );
    });
  }

  /**
   * Reads `bytes` that a write might store, as a later read would. `migrate` may only give their parts other types,
   * such as a class for a string. Any other change means that the write is invalid, and `migrate` would conceal that.
   */
  #reread(bytes: Uint8Array): Part | Promise<Part> {
    return after(this.#read(bytes), ({ value, stored, migrated, issues }) => {
      // `migrate` may have modified its argument, so decode again.
      if (issues !== undefined && printOf(migrated) !== printOf(this.inner.decode(bytes, this.inner)))
        throw new SchemaIssues(issues);
      return new Part(stored, value);
    });
  }
}

interface Read<T> {
  readonly value: T;
  readonly stored: unknown;
  /** What `migrate` has returned, if the schema has rejected `stored` with `issues`. */
  readonly migrated?: unknown;
  readonly issues?: readonly StandardSchemaV1.Issue[];
}

/** Whether `value` is a schema and not codec options. Some schemas are functions (arktype's). */
export function isSchema(value: unknown): value is StandardSchemaV1 {
  return (typeof value === "object" || typeof value === "function") && value !== null && "~standard" in value;
}

function valueOf<T>(result: StandardSchemaV1.Result<T>): T {
  if (result.issues === undefined) return result.value;
  throw new SchemaIssues(result.issues);
}
