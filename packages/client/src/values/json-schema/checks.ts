/** Builds the check of a subschema from those of its keywords, and checks the keywords that combine subschemas. */
import { isJsonObject, memberOf, type Json } from "@kvorum/core/client";
import { arrayChecks, objectChecks } from "./container-checks.js";
import type { Check, Run } from "./run.js";
import { numberChecks, stringChecks, typeOf, valueChecks } from "./scalar-checks.js";
import type { Subschema } from "./subschema.js";
import { isScalar, unionCheck } from "./unions.js";
import { Findings } from "./violations.js";

/** A verdict is remembered if it has taken more steps than `worth`. Remembering it costs `cost`. */
const MEMORY_STEPS = { worth: 32, cost: 8 };

const checks = /* @__PURE__ */ new WeakMap<Subschema, Check>();

export function checkOf(schema: Subschema): Check {
  const check = checks.get(schema) ?? newCheckOf(schema);
  checks.set(schema, check);
  return check;
}

function newCheckOf(schema: Subschema): Check {
  const { at, $ref, allOf = [], anyOf, oneOf, not } = schema;
  const first = valueChecks(schema);
  const last = [
    $ref && referenceCheck($ref),
    ...allOf.map(checkOf),
    anyOf && unionCheck(`${at}/anyOf`, anyOf, false, checkOf),
    oneOf && unionCheck(`${at}/oneOf`, oneOf, true, checkOf),
    ...(not === undefined ? [] : forbiddenBy(not).map(negationCheck)),
    conditionCheck(schema),
  ];
  const around = (own: readonly (Check<never> | undefined)[]): Check[] =>
    [...first, ...own, ...last].filter((check) => check !== undefined) as Check[];
  const byType = {
    null: around([]),
    boolean: around([]),
    number: around(numberChecks(schema)),
    string: around(stringChecks(schema)),
    array: around(arrayChecks(schema, checkOf)),
    object: around(objectChecks(schema, checkOf)),
  };
  return (value, run, found, path) => {
    let isValid = true;
    run.spend(1);
    for (const check of byType[typeOf(value)]) {
      run.spend(0.5);
      if (check(value, run, found, path)) continue;
      if (found === undefined) return false;
      isValid = false;
    }
    return isValid;
  };
}

/**
 * Only through references can one subschema meet the same part of a value twice, as the alternatives of a recursive
 * union do. That would multiply the work at each level of the value, so the results of their targets are remembered.
 */
function referenceCheck(target: Subschema): Check {
  let check: Check | undefined;
  return (value, run, found, path) => {
    check ??= checkOf(target);
    const verdicts = run.memoryOf<boolean>(target);
    const known = verdicts.get(value);
    if (known === true || (known === false && found === undefined)) return known;
    if (found !== undefined) return explainOnce(check, value, run, found, path);
    const before = run.stepsLeft;
    const isValid = check(value, run, undefined, path);
    if (before - run.stepsLeft > MEMORY_STEPS.worth) {
      run.spend(MEMORY_STEPS.cost);
      verdicts.set(value, isValid);
    }
    return isValid;
  };
}

function explainOnce(check: Check, value: Json, run: Run, found: Findings, path: string): boolean {
  // Equal scalars at different paths are different parts of the value, so their findings cannot be shared.
  if (isScalar(value)) return check(value, run, undefined, path) || check(value, run, found, path);
  const memory = run.memoryOf<Findings>(check);
  const known = memory.get(value);
  const findings = known ?? new Findings(run.spend);
  run.spend(MEMORY_STEPS.cost);
  try {
    if (known === undefined) check(value, run, findings, path);
  } finally {
    // If the steps are used up, what has been found so far is still reported.
    found.include(findings);
  }
  memory.set(value, findings);
  return findings.count === 0;
}

/** A `not` around a mere `anyOf` forbids several things. Each is a violation of its own, which an edit may not add. */
function forbiddenBy(not: Subschema): readonly Subschema[] {
  const { at: _, isFalse: __, anyOf, ...others } = not;
  return anyOf !== undefined && Object.keys(others).length === 0 ? anyOf.flatMap(forbiddenBy) : [not];
}

function negationCheck(forbidden: Subschema): Check {
  const check = checkOf(forbidden);
  return (value, run, found, path) => {
    if (!check(value, run, undefined, "")) return true;
    const message = `must not match the schema at ${forbidden.at}`;
    return found?.add(path, message, `${forbidden.at} ${run.spell(partsNamedBy(forbidden, value, run))}`) ?? false;
  };
}

/** The scalars of a value that the subschema names. A change of anything else leaves its violation the same. */
function partsNamedBy({ properties = new Map() }: Subschema, value: Json | undefined, run: Run): Json {
  if (!isJsonObject(value)) return value !== undefined && isScalar(value) ? value : null;
  run.spend(properties.size);
  return [...properties].map(([name, schema]) => partsNamedBy(schema, memberOf(value, name), run));
}

function conditionCheck(schema: Subschema): Check | undefined {
  const [condition, ifSo, ifNot] = [schema.if, schema.then, schema.else].map((each) => each && checkOf(each));
  if (condition === undefined || (ifSo ?? ifNot) === undefined) return undefined;
  return (value, run, found, path) =>
    (condition(value, run, undefined, "") ? ifSo : ifNot)?.(value, run, found, path) ?? true;
}
