/** Checks the JSON Schema keywords that need no subschema: types, allowed values, numbers, strings and sizes. */
import {
  addDecimals,
  canonicalJson,
  compareDecimals,
  isAddable,
  isJsonList,
  isJsonNumber,
  isJsonObject,
  isMultipleOf,
  type Decimal,
  type Json,
} from "@kvorum/core/client";
import { hasFormat } from "./formats.js";
import type { Check, Run } from "./run.js";
import type { Subschema, Type } from "./subschema.js";

const CHOICES_SHOWN = 10;

export function typeOf(value: Json): Exclude<Type, "integer"> {
  if (typeof value !== "object") return typeof value as "boolean" | "number" | "string";
  return value === null ? "null" : isJsonList(value) ? "array" : isJsonNumber(value) ? "number" : "object";
}

/** A check whose violation is the same in two versions of a value only if the tested part is equal. */
function demand<Value extends Json>(
  at: string,
  message: string,
  test: (value: Value, run: Run) => boolean,
): Check<Value> {
  return (value, run, found, path) =>
    test(value, run) || (found?.add(path, message, `${at} ${run.spell(value)}`) ?? false);
}

export function mustBeOneOf(choices: readonly string[]): string {
  if (choices.length === 0) return "is not allowed by the schema";
  return `must be ${choices.slice(0, CHOICES_SHOWN).join(" or ")}${choices.length > CHOICES_SHOWN ? " …" : ""}`;
}

export function valueChecks({ at, isFalse, type, enum: choices, const: only }: Subschema): (Check | undefined)[] {
  return [
    isFalse === true ? choiceCheck(at, []) : undefined,
    type && demand(`${at}/type`, mustBeOneOf(type), (value, run) => hasType(value, type, run)),
    only === undefined ? undefined : choiceCheck(`${at}/const`, [only]),
    choices && choiceCheck(`${at}/enum`, choices),
  ];
}

function hasType(value: Json, types: readonly Type[], run: Run): boolean {
  if (types.includes(typeOf(value))) return true;
  if (!isJsonNumber(value) || !types.includes("integer")) return false;
  return typeof value === "number" ? Number.isInteger(value) : divides(1, value, run);
}

function divides(divisor: Decimal, value: Decimal, run: Run): boolean {
  run.spendOnDigits(value);
  run.spendOnDigits(divisor);
  return isMultipleOf(value, divisor);
}

function choiceCheck(at: string, choices: readonly Json[]): Check {
  const texts = choices.map(canonicalJson);
  const allowed = new Set(texts);
  const types = new Set(choices.map(typeOf));
  const strings = new Set(choices.filter((choice) => typeof choice === "string"));
  return demand(at, mustBeOneOf(texts), (value, run) => {
    if (typeof value === "string") return strings.has(value);
    if (!types.has(typeOf(value))) return false;
    if (!isJsonList(value) && !isJsonObject(value)) return allowed.has(run.spell(value));
    const identities = run.memoryOf<true>(choices);
    if (identities.size === 0) for (const choice of choices) identities.set(run.identify(choice), true);
    return identities.has(run.identify(value));
  });
}

/** The keywords that bound a number, each with the results of a comparison that it allows. */
const BOUNDS = [
  ["minimum", ">=", [1, 0]],
  ["maximum", "<=", [-1, 0]],
  ["exclusiveMinimum", ">", [1]],
  ["exclusiveMaximum", "<", [-1]],
] as const;

export function numberChecks(schema: Subschema): (Check<Decimal> | undefined)[] {
  const { at, multipleOf } = schema;
  const bounds = BOUNDS.map(([keyword, sign, allowed]): Check<Decimal> | undefined => {
    const bound = schema[keyword];
    if (bound === undefined) return undefined;
    const rounded = Number(bound);
    const message = `must be ${sign} ${String(bound)}`;
    return (value, run, found, path) => {
      if (typeof value !== "number") run.spendOnDigits(value);
      // Rounding keeps the order, so only numbers that round to the same double need their digits compared.
      let order = Math.sign(Number(value) - rounded);
      if (!order && (typeof value !== "number" || typeof bound !== "number")) {
        run.spendOnDigits(bound);
        order = compareDecimals(value, bound);
      }
      if ((allowed as readonly number[]).includes(order)) return true;
      if (found === undefined) return false;
      run.spendOnDigits(bound);
      if (!isAddable(value) || !isAddable(bound)) return found.add(path, message, `${at}/${keyword} ${String(value)}`);
      const distance = String(addDecimals(value, bound, -1));
      run.spend(distance.length);
      return found.add(path, message, `${at}/${keyword}`, Math.abs(Number(distance)));
    };
  });
  if (multipleOf === undefined) return bounds;
  const message = `must be multiple of ${String(multipleOf)}`;
  return [...bounds, demand(`${at}/multipleOf`, message, (value, run) => divides(multipleOf, value, run))];
}

export function stringChecks({ at, minLength, maxLength, pattern, format }: Subschema): (Check<string> | undefined)[] {
  return [
    sizeCheck(`${at}/length`, minLength, maxLength, "characters", codePointsIn),
    pattern &&
      demand(`${at}/pattern`, `must match pattern "${pattern.source}"`, (text, run) => pattern.test(text, run.spend)),
    format === undefined
      ? undefined
      : demand(`${at}/format`, `must match format "${format}"`, (text, run) => hasFormat(text, format, run.spend)),
  ];
}

function codePointsIn(text: string, run: Run): number {
  run.spend(text.length / 8);
  let count = 0;
  for (let at = 0; at < text.length; count++) at += (text.codePointAt(at) as number) > 0xffff ? 2 : 1;
  return count;
}

/** Checks the number of a value's characters, elements or members, which `unit` names in a message. */
export function sizeCheck<Value extends Json>(
  at: string,
  min: number | undefined,
  max: number | undefined,
  unit: string,
  sizeOf: (value: Value, run: Run) => number,
): Check<Value> | undefined {
  if (min === undefined && max === undefined) return undefined;
  return (value, run, found, path) => {
    const size = sizeOf(value, run);
    if (min !== undefined && size < min)
      return found?.add(path, `must NOT have fewer than ${min} ${unit}`, `${at} min`, min - size) ?? false;
    if (max !== undefined && size > max)
      return found?.add(path, `must NOT have more than ${max} ${unit}`, `${at} max`, size - max) ?? false;
    return true;
  };
}
