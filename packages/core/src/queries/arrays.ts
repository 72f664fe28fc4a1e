/**
 * Refuses a filter that treats an array like one of its elements. `{ tags: "vip" }` matches no array, although other
 * stores let it match an element, so it would silently find nothing.
 */
import { namesOfPointer, pointerOf } from "../merging/values/paths.js";
import { conditionsOf, type Condition, type Filter } from "./filter.js";
import type { IndexShape } from "./index-keys.js";
import { EACH, isPlaceInList, isWithin, type Names } from "./paths.js";
import { QueryProblem } from "./problem.js";

type Schema = Readonly<Record<string, unknown>>;

/** Limits the steps through `$ref` and unions, which may form a circle. */
const STEPS_MAX = 8;

/**
 * The bucket's indexes and its JSON Schema show where it has arrays.
 * @throws QueryProblem
 */
export function refuseMissedArrays(filter: Filter, indexes: readonly IndexShape[], schema: Schema | undefined): void {
  const listed = indexes.flatMap(({ paths }) => paths).filter((names) => names.includes(EACH));
  for (const condition of conditionsOf(filter)) {
    const names = namesOfPointer(condition.pointer) as Names;
    for (let depth = 1; depth <= names.length; depth++) {
      const above = names.slice(0, depth);
      const step = names[depth];
      if (step === undefined ? !isOfScalar(condition) : step === EACH || isPlaceInList(step)) continue;
      // A `*` may also stand for the fields of an object, so below it only the index's own path counts as a mistake.
      const isIndexed = listed.some((path) =>
        step === undefined
          ? isWithin(path, [...above, EACH])
          : pointerOf(path) === pointerOf(names.toSpliced(depth, 0, EACH)),
      );
      if (isIndexed || (schema !== undefined && isArray(schemaAt(schema, above)))) throw missed(above, step);
    }
  }
}

function missed(array: Names, field: string | undefined): QueryProblem {
  const path = JSON.stringify(array.join("."));
  const remedy =
    field === undefined
      ? `match its elements with $all, as in {${path}:{"$all":["a"]}}, or with $elemMatch`
      : `match a field of its elements with $elemMatch, as in {${path}:{"$elemMatch":{${JSON.stringify(field)}:…}}}`;
  return new QueryProblem(`the filter would never match the array ${path}: ${remedy}`);
}

function isOfScalar(condition: Condition): boolean {
  if (condition.op === "in") return [...condition.values].some((json) => !/^(?:null$|[[{])/.test(json));
  return condition.op === "begins" || condition.op.startsWith("$");
}

function schemaAt(root: Schema, names: Names): Schema | undefined {
  let schema = resolved(root, root);
  for (const name of names) {
    const below = name === EACH ? schema?.["items"] : memberIn(schema?.["properties"], name);
    schema = resolved(root, below);
  }
  return schema;
}

/** Follows `$ref`, and a union whose only other alternative is null. */
function resolved(root: Schema, given: unknown): Schema | undefined {
  let schema = given;
  for (let steps = 0; steps < STEPS_MAX && typeof schema === "object" && schema !== null; steps++) {
    const { $ref, anyOf, oneOf = anyOf } = schema as Schema;
    const others = Array.isArray(oneOf) ? oneOf.filter((each) => memberIn(each, "type") !== "null") : undefined;
    if (typeof $ref === "string") schema = namesOfPointer($ref.slice(1))?.reduce(memberIn, root);
    else if (others?.length === 1) schema = others[0];
    else return schema as Schema;
  }
  return undefined;
}

function memberIn(object: unknown, name: string): unknown {
  return typeof object === "object" && object !== null && Object.hasOwn(object, name)
    ? (object as Schema)[name]
    : undefined;
}

function isArray(schema: Schema | undefined): boolean {
  const types = [schema?.["type"]].flat().filter((type) => type !== "null");
  return types.length === 1 && types[0] === "array";
}
