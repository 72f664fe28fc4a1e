/**
 * Interprets the options `context` and `ifVersion`, by which a write says which read it is based on. Programs write `{
 * context: found?.context }`, so an option that is present but undefined says that the read found nothing. It never
 * means "no condition" (I1683).
 */
import { withoutReadName } from "../base/results/read-names.js";
import { copyOfOptions } from "./known-options.js";
import type { PutOptions } from "./buckets.js";

/**
 * Returns a put's options with `context` in the form that the cluster understands, that is, without the random prefix
 * that identifies one read of a document. If the option is present but undefined or empty, the read found nothing, and
 * it becomes `null`.
 */
export function withPlainContext(options: PutOptions): PutOptions {
  if (!("context" in options)) return options;
  const given = withoutReadName(options.context) ?? "";
  const context = given === "" ? null : given;
  return context === options.context ? options : { ...copyOfOptions("put", options), context };
}

/**
 * For a write of a strongly consistent key: if the option `ifVersion` is present but undefined or null, the read found
 * nothing, so this replaces it with the condition that the key has no value (`ifAbsent`).
 */
export function withVersionCondition<O extends object>(options: O): O {
  if (!("ifVersion" in options) || (options.ifVersion ?? undefined) !== undefined) return options;
  return { ...copyOfOptions("consistent patch", options), ifVersion: undefined, ifAbsent: true };
}
