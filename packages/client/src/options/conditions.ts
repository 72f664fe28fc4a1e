/**
 * Interprets the options by which a write names the read that it follows. Programs write `{ context: found?.context }`,
 * so an option that is present but undefined says that the read found nothing. It never means "no condition" (I1683).
 */
import { withoutReadName } from "../base/results/read-names.js";
import { copyOfOptions } from "./known-options.js";
import type { PutOptions } from "./buckets.js";

/** Returns the options with the context that the cluster knows, or with `null` if the read found nothing. */
export function withPlainContext(options: PutOptions): PutOptions {
  if (!("context" in options)) return options;
  const given = withoutReadName(options.context) ?? "";
  const context = given === "" ? null : given;
  return context === options.context ? options : { ...copyOfOptions("put", options), context };
}

/** For a strongly consistent key: turns an `ifVersion` without a version into the condition that the key has no value. */
export function withVersionCondition<O extends object>(options: O): O {
  if (!("ifVersion" in options) || (options.ifVersion ?? undefined) !== undefined) return options;
  return { ...copyOfOptions("consistent patch", options), ifVersion: undefined, ifAbsent: true };
}
