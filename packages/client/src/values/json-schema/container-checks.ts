/** Checks the JSON Schema keywords for arrays and objects. `checkOf` gives the check of a subschema. */
import type { Json, JsonObject } from "@kvorum/core/client";
import type { Check, Run } from "./run.js";
import { sizeCheck } from "./scalar-checks.js";
import type { Subschema } from "./subschema.js";
import { below, type Findings } from "./violations.js";

export type CheckOf = (schema: Subschema) => Check;
type List = readonly Json[];

/** Up to this many `properties` are looked up in the value. With more, the value's members are looked up in them. */
const FEW_PROPERTIES = 8;

export function arrayChecks(schema: Subschema, checkOf: CheckOf): (Check<List> | undefined)[] {
  const { at, minItems, maxItems, uniqueItems, contains, minContains = 1, maxContains } = schema;
  const isMatch = contains && checkOf(contains);
  return [
    sizeCheck(`${at}/size`, minItems, maxItems, "items", (list) => list.length),
    elementsCheck(schema, checkOf),
    isMatch &&
      sizeCheck(`${at}/contains`, minContains, maxContains, 'items that match "contains"', (list, run) =>
        list.reduce((count: number, element) => count + Number(isMatch(element, run, undefined, "")), 0),
      ),
    uniqueItems === true ? uniquenessCheck(`${at}/uniqueItems`) : undefined,
  ];
}

function elementsCheck({ prefixItems = [], items }: Subschema, checkOf: CheckOf): Check<List> | undefined {
  if (prefixItems.length === 0 && items === undefined) return undefined;
  const first = prefixItems.map(checkOf);
  const rest = items && checkOf(items);
  return (list, run, found, path) => {
    let isValid = true;
    for (let at = 0; at < list.length && (isValid || found !== undefined); at++) {
      const check = first[at] ?? rest;
      if (check === undefined) break;
      if (!check(list[at] as Json, run, found, below(path, at, found))) isValid = false;
    }
    return isValid;
  };
}

function uniquenessCheck(at: string): Check<List> {
  return (list, run, found, path) => {
    if (list.length < 2) return true;
    const seen = new Set<string>();
    run.spend(4 * list.length);
    for (const element of list) {
      const identity = run.identify(element);
      if (seen.has(identity)) found?.add(path, "must not have equal elements", `${at} ${run.spell(element)}`);
      seen.add(identity);
    }
    return seen.size === list.length;
  };
}

export function objectChecks(schema: Subschema, checkOf: CheckOf): (Check<JsonObject> | undefined)[] {
  const { at, minProperties, maxProperties, required, dependentRequired = [], dependentSchemas = [] } = schema;
  const dependents = new Map<string, Check<JsonObject>[]>();
  for (const [name, names] of dependentRequired)
    dependents.set(name, [requiredCheck(`${at}/dependentRequired ${name}`, names)]);
  for (const [name, each] of dependentSchemas) dependents.set(name, [...(dependents.get(name) ?? []), checkOf(each)]);
  return [
    sizeCheck(`${at}/members`, minProperties, maxProperties, "properties", (object, run) => run.namesOf(object).length),
    required && requiredCheck(`${at}/required`, required),
    schema.propertyNames && namesCheck(`${at}/propertyNames`, checkOf(schema.propertyNames)),
    membersCheck(schema, checkOf),
    dependents.size === 0
      ? undefined
      : eachMember(undefined, (object, name, run, found, path) => {
          const checks = dependents.get(name) ?? [];
          return checks.filter((check) => !check(object, run, found, path)).length === 0;
        }),
  ];
}

function requiredCheck(at: string, names: readonly string[]): Check<JsonObject> {
  return (object, run, found, path) => {
    let isValid = true;
    for (const name of names) {
      run.spend(1);
      if (Object.hasOwn(object, name)) continue;
      if (found === undefined) return false;
      isValid = found.add(below(path, name, found), "is required", `${at} ${name}`);
    }
    return isValid;
  };
}

function namesCheck(at: string, check: Check): Check<JsonObject> {
  const message = "has a name that the schema does not allow";
  return eachMember(
    undefined,
    (_, name, run, found, path) =>
      check(name, run, undefined, "") || (found?.add(below(path, name, found), message, `${at} ${name}`) ?? false),
  );
}

/** Checks `properties`, `patternProperties` and `additionalProperties`, which applies where the other two do not. */
function membersCheck(schema: Subschema, checkOf: CheckOf): Check<JsonObject> | undefined {
  const { properties = [], patternProperties = [], additionalProperties: others } = schema;
  const byName = new Map([...properties].map(([name, each]) => [name, checkOf(each)]));
  const byPattern = patternProperties.map(([pattern, each]) => ({ pattern, check: checkOf(each) }));
  const checkOther = others && checkOf(others);
  const isByNameOnly = byPattern.length === 0 && others === undefined;
  if (isByNameOnly && byName.size === 0) return undefined;
  const few = isByNameOnly && byName.size <= FEW_PROPERTIES ? [...byName.keys()] : undefined;
  return eachMember(few, (object, name, run, found, path) => {
    const member = object[name] as Json;
    const place = below(path, name, found);
    let isValid = byName.get(name)?.(member, run, found, place);
    for (const { pattern, check } of byPattern) {
      run.spend(1);
      if (pattern.test(name, run.spend)) isValid = check(member, run, found, place) && isValid !== false;
    }
    if (isValid !== undefined || others?.isFalse !== true)
      return isValid ?? checkOther?.(member, run, found, place) ?? true;
    return found?.add(place, "is not a field of the schema", `${others.at} ${run.spell([name, member])}`) ?? false;
  });
}

/** Applies `check` to the members of an object: to all, or to those of `names` that it has. */
function eachMember(
  names: readonly string[] | undefined,
  check: (object: JsonObject, name: string, run: Run, found: Findings | undefined, path: string) => boolean,
): Check<JsonObject> {
  return (object, run, found, path) => {
    let isValid = true;
    for (const name of names ?? run.namesOf(object)) {
      run.spend(found === undefined ? 0.5 : 2 + name.length / 16);
      if ((names !== undefined && !Object.hasOwn(object, name)) || check(object, name, run, found, path)) continue;
      if (found === undefined) return false;
      isValid = false;
    }
    return isValid;
  };
}
