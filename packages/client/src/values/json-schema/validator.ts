/**
 * Checks values against a bucket's JSON Schema, with Ajv (decision 113). Each part of a check counts its steps, up to a
 * limit that grows linearly with the value's size (`STEPS`). A value whose check exceeds the limit is rejected. So the
 * time of a check is linear, whatever the schema.
 */
import { canonicalJson, type Json, type SchemaValidator, type Violation } from "@kvorum/core/client";
import type { ValidateFunction } from "ajv";
import { FORMAT_NAMES, formatTest } from "./formats.js";
import { COST, enforceable } from "./keywords.js";
import { loadAjv } from "./libraries.js";
import { Pattern } from "./pattern.js";
import { violationsIn } from "./violations.js";

const STEPS = { perCharacter: 24, beyond: 100_000 };
const COMPILED_MAX = 1_024;

const TOO_COSTLY: Violation = { path: "", message: "takes too many steps to check against the schema" };
const EXHAUSTED = new RangeError("a check has used up its steps");

class CompiledSchema {
  readonly #schema: object;
  readonly #isValid: ValidateFunction;
  /**
   * A second validation function, which finds all errors instead of stopping at the first. It is slower, and is
   * compiled only when the first invalid value is seen.
   */
  #explain: ValidateFunction | undefined;
  #stepsLeft = 0;

  readonly #spend = (steps: number): void => {
    if ((this.#stepsLeft -= steps) < 0) throw EXHAUSTED;
  };

  readonly #spell = (value: unknown): string => {
    const text = canonicalJson(value as Json);
    this.#spend(text.length / 4);
    return text;
  };

  /**
   * `text` is the JSON Schema. With `isNew`, this also throws if the schema itself violates the JSON Schema
   * specification. That test takes much longer than compiling, so it is skipped for a schema that was accepted earlier.
   */
  constructor(text: string, isNew: boolean) {
    this.#schema = enforceable(JSON.parse(text)) as object;
    this.#isValid = this.#compile({ validateSchema: isNew });
  }

  violationsOf(json: string): readonly Violation[] {
    const value: unknown = JSON.parse(json);
    const run = <T>(check: () => T): T | undefined => {
      this.#stepsLeft = STEPS.beyond + STEPS.perCharacter * json.length;
      try {
        return check();
      } catch (error) {
        // A RangeError means that the check has used up its steps, or has overflowed the stack. The latter happens if a
        // schema refers to itself without descending into the value.
        if (error instanceof RangeError) return undefined;
        throw error;
      }
    };
    const isValid = run(() => this.#isValid(value));
    if (isValid !== false) return isValid === true ? [] : [TOO_COSTLY];
    const explain = (this.#explain ??= this.#compile({ allErrors: true }));
    const all = run(() => (explain(value) ? [] : violationsIn(explain.errors ?? [], this.#spell)));
    // If listing all errors takes too many steps, report those that the first check has found, but without their
    // `kind`. Nodes allow an edit to keep a violation that the old value already had, and recognize it by its `kind`.
    // With an incomplete list they could not tell that the edit adds no new violation, so none may count as an old one.
    const first = (): Violation[] =>
      violationsIn(this.#isValid.errors?.slice(0, 100) ?? [], String).map(({ path, message }) => ({ path, message }));
    const violations = all ?? first();
    this.#isValid.errors = explain.errors = null;
    return violations;
  }

  #compile({ validateSchema = false, allErrors = false }): ValidateFunction {
    const { Ajv2020, _ } = loadAjv();
    const regExp = Object.assign((source: string) => new Pattern(source, this.#spend), { code: "Pattern" });
    const ajv = new Ajv2020({
      allErrors,
      meta: validateSchema,
      validateSchema: false,
      verbose: allErrors,
      strict: false,
      ownProperties: true,
      inlineRefs: false,
      multipleOfPrecision: 9,
      code: { regExp, optimize: false },
    });
    if (validateSchema) {
      this.#stepsLeft = Infinity;
      const [error] = ajv.validateSchema(this.#schema) === true ? [] : (ajv.errors ?? []);
      if (error !== undefined) throw new Error(`#${error.instancePath} ${error.message}`);
    }
    for (const name of FORMAT_NAMES) {
      let test: ((text: string) => boolean) | undefined;
      ajv.addFormat(name, (text) => (test ??= formatTest(name, this.#spend))(text));
    }
    // Replace Ajv's own `uniqueItems`, which takes quadratic time for elements such as objects, because it compares
    // each with every other one.
    ajv.removeKeyword("uniqueItems").addKeyword({
      keyword: "uniqueItems",
      type: "array",
      errors: false,
      error: { message: "must not have equal elements" },
      validate: (isOn: boolean, list: unknown[]) => !isOn || new Set(list.map(this.#spell)).size === list.length,
    });
    const spendOn = (cost: number, value: unknown): void => this.#spend(cost + breadthOf(value));
    ajv.addKeyword({
      keyword: COST,
      before: "$ref",
      trackErrors: true,
      code({ gen, data, schema, parentSchema, errsCount }) {
        // After a `$ref` that fails, Ajv copies the list of all errors so far. So for a subschema with a `$ref`, the
        // length of that list also counts against the validation's limit of steps.
        const cost = parentSchema["$ref"] === undefined ? _`${schema}` : _`${schema} + ${errsCount} / 8`;
        gen.code(_`${gen.scopeValue("func", { ref: spendOn })}(${cost}, ${data})`);
      },
    });
    return ajv.compile(this.#schema);
  }
}

/**
 * Estimates the work that one subschema's keywords may do on a value without descending into it, in the steps that
 * count against a validation's limit. The steps grow with the length of a string or an array, and with the number of an
 * object's fields.
 */
function breadthOf(value: unknown): number {
  if (typeof value === "string") return value.length / 8;
  if (typeof value !== "object" || value === null) return 0;
  return Array.isArray(value) ? value.length / 4 : 2 * Object.keys(value).length;
}

const compiled = new Map<string, CompiledSchema>();

export const schemaValidator: SchemaValidator = {
  problemOf(text) {
    try {
      const schema = new CompiledSchema(text, true);
      const isEndless = ["null", "{}", "[]", '""', "0"].some((json) => schema.violationsOf(json)[0] === TOO_COSTLY);
      return isEndless ? 'its keywords "$ref" go in a circle, or multiply the work of a check' : undefined;
    } catch (error) {
      return (error as Error).message;
    }
  },
  violationsOf(text, json) {
    if (compiled.size > COMPILED_MAX) compiled.clear();
    const schema = compiled.get(text) ?? new CompiledSchema(text, false);
    compiled.set(text, schema);
    return schema.violationsOf(json);
  },
};
