/**
 * Filters see stored values, but a read through a schema may show a default or a migrated value instead. No result or
 * count may contradict what the program sees (I2912). So the client tells the node the schema's constant defaults for the
 * paths of a query, and checks each document for which only the schema can tell.
 */
import {
  conditionAt,
  conditionsOf,
  EACH,
  filterOf,
  identityOfValue,
  isJsonList,
  matchesFilter,
  modelOf,
  namesOfPath,
  namesOfPointer,
  pointerOf,
  QueryProblem,
  refuseMissedArrays,
  valuesAt,
  withModelDefaults,
  type Filter,
  type Json,
  type JsonObject,
  type JsonSchema,
  type Names,
} from "@kvorum/core/client";
import { utf8 } from "#platform";
import { msOf } from "../base/durations.js";
import { ValidationError } from "../base/errors.js";
import { textOf } from "../base/primitives.js";
import { jsonSchemaOf } from "../options/bucket-change.js";
import { defaultsIn, withDefaults } from "../values/codecs/edits/defaults.js";
import type { Filling } from "../values/codecs/edits/filling.js";
import type { Part } from "../values/codecs/edits/rebuild.js";
import { JSON_TYPE } from "../values/codecs/json-codec.js";
import { aidsOf, schemaOf, type ExactFormat } from "../values/codecs/merge-aids.js";
import { parsed } from "./json.js";
import type { Scope } from "./source.js";

type Schema = NonNullable<ReturnType<typeof schemaOf>>;

/** The paths on which the results of a query depend. */
interface Uses {
  readonly filter: Filter;
  /** The paths that the filter tests, and those that order the results or make up their groups and sums. */
  readonly tested: readonly Names[];
  readonly ordering: readonly Names[];
  readonly grouping: readonly Names[];
}

const SAMPLES = 16;

/** What each schema shows at the paths that queries have used, by their pointers. */
const fillings = new WeakMap<Schema, Map<string, Filling>>();
const FILLINGS_MAX = 1_000;
const jsonSchemas = new WeakMap<object, JsonSchema | undefined>();

export class Model {
  private constructor(
    private readonly schema: Schema,
    private readonly exact: ExactFormat,
    private readonly uses: Uses,
    /** The model as the node takes it. */
    readonly json: JsonObject & { readonly unsure: readonly string[]; readonly migrates: boolean },
  ) {}

  /** Undefined if the bucket has no schema, or if that shows what is stored at all paths of the query. */
  static async of(scope: Scope, query: Readonly<Record<string, Json | undefined>>): Promise<Model | undefined> {
    const { codec } = scope.source.place;
    const schema = codec.writes?.(JSON_TYPE) === true ? schemaOf(codec) : undefined;
    const uses = schema && (await usesOf(scope, query));
    if (schema === undefined || uses === undefined) return undefined;
    checkArrays(uses.filter, schema);
    const paths = [...uses.tested, ...uses.ordering, ...uses.grouping];
    if (paths.length === 0) return undefined;
    const exact = aidsOf(aidsOf(codec).unchecked ?? codec).exact as ExactFormat;
    if (schema.migrates) {
      const model = new Model(schema, exact, uses, { unsure: paths.map(pointerOf), migrates: true });
      // A migration may also replace values, and the node would then pass over a document that matches once it is read.
      await model.check((await samplesOf(scope)).map(textOf));
      return model;
    }
    const known = await fillingsOf(scope, schema, paths.flatMap(fieldsAlong));
    const defaults: Record<string, Json> = {};
    const unsure = new Set<string>();
    for (const names of paths) {
      for (const pointer of fieldsAlong(names).map(pointerOf)) {
        const filling = known.get(pointer) ?? "unsure";
        if (filling === "nothing") continue;
        // An index sorts a document by what it stores, so an order cannot take a default into account.
        const orders = uses.ordering.some((each) => `${pointerOf(each)}/`.startsWith(`${pointer}/`));
        if (filling === "unsure" || orders) unsure.add(pointerOf(names));
        else defaults[pointer] = parsed(textOf(exact.encode(filling.constant, undefined)));
      }
    }
    if (unsure.size === 0 && Object.keys(defaults).length === 0) return undefined;
    return new Model(schema, exact, uses, { defaults, unsure: [...unsure], migrates: false });
  }

  /** Whether the node can tell the matches by itself. */
  get isCertain(): boolean {
    return this.json.unsure.length === 0;
  }

  /**
   * Checks stored documents, as JSON, that the node has had doubts about.
   * @throws ValidationError if the schema shows one of them in a way that changes the result.
   */
  async check(doubtful: readonly string[] = []): Promise<void> {
    const { filter, tested, ordering, grouping } = this.uses;
    const model = modelOf(this.json);
    for (const text of doubtful) {
      const part = await partOf(this.schema, utf8(text));
      if (part === undefined) continue;
      const assumed = withModelDefaults(parsed(text), model);
      const shown = parsed(textOf(this.exact.encode(withDefaults(part.stored, defaultsIn(part)), undefined)));
      const isMatch = matchesFilter(filter, shown);
      const deciding = isMatch !== matchesFilter(filter, assumed) ? tested : isMatch ? [...ordering, ...grouping] : [];
      const printAt = (json: Json, names: Names): string =>
        valuesAt(json, names)
          .map((value) => value !== undefined && identityOfValue(value))
          .join();
      const differing = deciding.find(
        (names) =>
          printAt(assumed, names) !== printAt(shown, names) &&
          (deciding === tested || !isNullIn([assumed, shown], names)),
      );
      if (differing === undefined) continue;
      throw new ValidationError(
        "bad-parameter",
        `the query depends on ${pointerOf(differing)}, where the schema shows a value that some documents do not store: ` +
          "run backfill() once, which stores defaults and migrations; a field that the schema computes cannot be queried",
      );
    }
  }
}

/** TypeScript refuses a filter that takes an array for its element, but JavaScript does not. */
function checkArrays(filter: Filter, { schema }: Schema): void {
  if (!jsonSchemas.has(schema)) jsonSchemas.set(schema, describedBy(schema));
  try {
    refuseMissedArrays(filter, [], jsonSchemas.get(schema));
  } catch (error) {
    throw error instanceof QueryProblem ? new ValidationError("bad-parameter", error.message) : error;
  }
}

function describedBy(schema: object): JsonSchema | undefined {
  try {
    return jsonSchemaOf(schema as JsonSchema) as JsonSchema;
  } catch {
    // Not every library can describe its schemas.
    return undefined;
  }
}

/** Orders and groups do not tell a missing value from null. */
function isNullIn(documents: readonly Json[], names: Names): boolean {
  return documents.every((json) => valuesAt(json, names).every((value) => (value ?? null) === null));
}

/** The path and those above it, as far as they name fields of objects, at each of which a default may stand. */
function fieldsAlong(names: Names): Names[] {
  return names.flatMap((name, at) => (name === EACH || /^\d+$/.test(name) ? [] : [names.slice(0, at + 1)]));
}

/** Undefined if the query is invalid, which the node then reports. */
async function usesOf(scope: Scope, query: Readonly<Record<string, Json | undefined>>): Promise<Uses | undefined> {
  const pathsIn = (name: string): Names[] => {
    const paths = query[name];
    return (isJsonList(paths) ? paths : []).map((path) =>
      namesOfPath(typeof path === "string" && name === "orderBy" ? path.replace(/^-/, "") : path, name),
    );
  };
  const { conditions, bounded } = await conditionsOfIndex(scope, query);
  try {
    const filter = filterOf({ $and: [query["where"] ?? {}, ...conditions] });
    const tested = [...new Set(conditionsOf(filter).map(({ pointer }) => pointer))].map(
      (pointer) => namesOfPointer(pointer) as Names,
    );
    return {
      filter,
      tested,
      ordering: [...pathsIn("orderBy"), ...bounded],
      grouping: [...pathsIn("groupBy"), ...pathsIn("sum")],
    };
  } catch (error) {
    if (error instanceof QueryProblem) return undefined;
    throw error;
  }
}

/** What the options beside the name of an index mean as a filter. `bounded` has the path of a bound, which also orders. */
async function conditionsOfIndex(
  { source, index, options }: Scope,
  { equal = [], start, end }: Readonly<Record<string, Json | undefined>>,
): Promise<{ conditions: Json[]; bounded: Names[] }> {
  const bounds = Object.entries({ $beginsWith: options.prefix, $gte: start, $lt: end }).filter(
    ([, bound]) => bound !== undefined,
  );
  if (index === undefined || !isJsonList(equal) || equal.length + bounds.length === 0)
    return { conditions: [], bounded: [] };
  const { name, transport, options: declared } = source.place;
  const each = { timeoutMs: msOf(options.timeout), signal: options.signal };
  const setting = declared?.indexes?.[index] ?? (await transport.bucketConfig(name, each)).indexes?.[index];
  const paths = (setting?.paths ?? []).map((path) => namesOfPointer(path) as Names);
  const tests = [
    ...equal.map(($eq) => ({ $eq })),
    ...(bounds.length === 0 ? [] : [Object.fromEntries(bounds) as Json]),
  ];
  return {
    conditions: paths.slice(0, tests.length).map((names, at) => conditionAt(names, tests[at] as Json)),
    bounded: bounds.length === 0 ? [] : paths.slice(equal.length, equal.length + 1),
  };
}

async function fillingsOf(
  scope: Scope,
  schema: Schema,
  paths: readonly Names[],
): Promise<ReadonlyMap<string, Filling>> {
  const known = fillings.get(schema) ?? new Map<string, Filling>();
  const missing = paths.filter((names) => !known.has(pointerOf(names)));
  if (missing.length === 0) return known;
  const parts = await Promise.all((await samplesOf(scope)).map((bytes) => partOf(schema, bytes)));
  const samples = parts.filter((part) => part !== undefined);
  if (samples.length === 0) return known;
  for (const names of missing) known.set(pointerOf(names), await schema.fillingAt(names, samples));
  if (known.size > FILLINGS_MAX) fillings.delete(schema);
  else fillings.set(schema, known);
  return known;
}

/** Some stored values of the scope. */
async function samplesOf({ values, key, index, options }: Scope): Promise<Uint8Array[]> {
  const { bucket, transport, consistent } = values;
  const page = { prefix: (index === undefined && options.prefix) || "", limit: SAMPLES, cursor: undefined };
  const each = { timeoutMs: msOf(options.timeout), signal: options.signal };
  const range = (): ReturnType<typeof transport.range> =>
    transport.range(bucket, key as string, page, { ...each, consistent });
  const items =
    key === undefined
      ? (await transport.listEntries(bucket, page, each)).entries
      : ((await (values.reading?.(key, range) ?? range()))?.items ?? []);
  return items.flatMap(({ read: { siblings } }) =>
    siblings.length === 1 ? (siblings[0]?.received as Uint8Array) : [],
  );
}

/** Undefined if the schema rejects the value, so that no list shows it. */
async function partOf(schema: Schema, bytes: Uint8Array): Promise<Part | undefined> {
  try {
    return await schema.partOf(bytes);
  } catch {
    return undefined;
  }
}
