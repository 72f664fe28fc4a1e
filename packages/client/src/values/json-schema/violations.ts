/**
 * Converts the errors of Ajv, the JSON Schema validator, into violations that each have the path of the invalid or
 * missing part. No message quotes the invalid value.
 */
import type { Violation } from "@kvorum/core/client";
import type { ErrorObject } from "ajv";

const SUMMARIES = new Set(["anyOf", "oneOf", "if", "propertyNames"]);

/**
 * Converts Ajv's errors into violations. An error that only summarizes others, such as that of `anyOf`, is left out if
 * a more specific one exists at or below its path. So is the error "must be null", which a nullable field adds to its
 * real problem. `spell` turns the invalid value into a text for the violation's `kind`, by which the same violation is
 * recognized in another version of the value. So it must return the same text for equal values.
 */
export function violationsIn(errors: readonly ErrorObject[], spell: (value: unknown) => string): Violation[] {
  const telling = errors.filter(({ keyword, params }) => !SUMMARIES.has(keyword) && params["type"] !== "null");
  const explained = new Set(telling.flatMap(({ instancePath }) => pathsDownTo(instancePath)));
  const others = errors.filter(({ instancePath }) => !explained.has(instancePath));
  return [...telling, ...others].map((error) => violationOf(error, spell));
}

function pathsDownTo(path: string): string[] {
  const paths = [path];
  for (let end = path.lastIndexOf("/"); end >= 0; end = end === 0 ? -1 : path.lastIndexOf("/", end - 1))
    paths.push(path.slice(0, end));
  return paths;
}

function violationOf(error: ErrorObject, spell: (value: unknown) => string): Violation {
  const { keyword, instancePath, schemaPath, data, message = "is not valid" } = error;
  const { missingProperty, additionalProperty, limit, allowedValues, allowedValue } = error.params;
  const below = (name: string): string => `${instancePath}/${name.replaceAll("~", "~0").replaceAll("/", "~1")}`;
  if (typeof missingProperty === "string")
    return { path: below(missingProperty), message: "is required", kind: `${schemaPath} ${missingProperty}` };
  if (typeof additionalProperty === "string") {
    const kind = `${schemaPath} ${spell([additionalProperty, (data as Record<string, unknown>)[additionalProperty]])}`;
    return { path: below(additionalProperty), message: "is not a field of the schema", kind };
  }
  if (typeof limit === "number")
    return { path: instancePath, message, kind: schemaPath, excess: Math.abs(sizeOf(data) - limit) };
  const allowed = keyword === "enum" ? (allowedValues as unknown[]) : keyword === "const" ? [allowedValue] : undefined;
  const choices = allowed?.slice(0, 10).map((each) => JSON.stringify(each));
  const said = choices && `must be ${choices.join(" or ")}${allowed?.length === choices.length ? "" : " …"}`;
  return { path: instancePath, message: said ?? message, kind: `${schemaPath} ${spell(data)}` };
}

function sizeOf(data: unknown): number {
  if (typeof data === "number") return data;
  return typeof data === "string" || Array.isArray(data) ? data.length : Object.keys(data as object).length;
}
