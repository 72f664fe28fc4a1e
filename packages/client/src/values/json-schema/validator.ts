/**
 * Checks values against a bucket's JSON Schema (decision 126). The work of a check is linear in the value's size, but
 * its factor depends on the schema. So each part of a check counts its steps, and a value whose check exceeds their
 * limit is rejected.
 */
import {
  parseJson,
  ROUNDED_SCHEMA,
  sharedLimits,
  type Json,
  type SchemaValidator,
  type Violation,
} from "@kvorum/core/client";
import { checkOf } from "./checks.js";
import { readSchema, type ReadSchema } from "./keywords.js";
import { unknownToRelease07 } from "./release-0.7.js";
import { Run } from "./run.js";
import { Findings } from "./violations.js";

const READ_SCHEMAS_MAX = 1_024;

const TOO_COSTLY: Violation = { path: "", message: "takes too many steps to check against the schema" };
const UNEXPLAINED: Violation = { path: "", message: "does not match the schema" };

const schemas = /* @__PURE__ */ new Map<string, ReadSchema>();

function schemaOf(text: string): ReadSchema {
  if (schemas.size > READ_SCHEMAS_MAX) schemas.clear();
  const schema = schemas.get(text) ?? readSchema(parsed(text.replace(ROUNDED_SCHEMA, "")));
  schemas.set(text, schema);
  return schema;
}

function parsed(text: string): Json {
  const json = parseJson(text);
  if (!json.ok) throw new Error(`it ${json.reason}`);
  return json.value;
}

/** Returns a value's violations, and the steps that it took to find them. */
export function judge(text: string, json: string): { violations: readonly Violation[]; steps: number } {
  const { root } = schemaOf(text);
  const value = ROUNDED_SCHEMA.test(text) ? (JSON.parse(json) as Json) : parsed(json);
  const budget = sharedLimits.schemaStepsBase + sharedLimits.schemaStepsPerChar * json.length;
  const run = new Run(budget);
  const attempt = (found?: Findings): boolean | undefined => {
    try {
      return checkOf(root)(value, run, found, "");
    } catch (error) {
      // The check has used up its steps, or has overflowed the stack on a very long chain of references.
      if (error instanceof RangeError) return undefined;
      throw error;
    }
  };
  const isValid = attempt();
  const steps = budget - run.stepsLeft;
  if (isValid !== false) return { violations: isValid === true ? [] : [TOO_COSTLY], steps };
  run.stepsLeft = budget;
  const found = new Findings(run.spend);
  const isComplete = attempt(found) !== undefined;
  return { violations: isComplete ? found.list() : someOf(found), steps: steps + budget - run.stepsLeft };
}

/**
 * Reports an incomplete list of violations, without their `kind`. Nodes allow an edit to keep a violation that the old
 * value already had, and recognize it by its `kind`. With an incomplete list they could not tell that the edit adds no
 * new violation, so none may count as an old one.
 */
function someOf(found: Findings): Violation[] {
  const telling = found.list().filter(({ role }) => role === undefined);
  return telling.length === 0 ? [UNEXPLAINED] : telling.slice(0, 100).map(({ path, message }) => ({ path, message }));
}

export const schemaValidator: SchemaValidator = {
  problemOf(text, isStored = false) {
    try {
      const { objection } = readSchema(parsed(text));
      return isStored ? undefined : objection;
    } catch (error) {
      return (error as Error).message;
    }
  },
  unknownToRelease07: (text) => unknownToRelease07(parsed(text)),
  violationsOf: (text, json) => judge(text, json).violations,
};
