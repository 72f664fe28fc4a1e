/**
 * Interprets the options `context` and `ifVersion`, by which a write says which read it is based on. Programs pass
 * `found?.context`, so an option that is present but undefined says that the read found nothing. It never means "no
 * condition" (I1683).
 */
import { withoutReadName } from "../base/results/read-names.js";
import { copyOfOptions } from "./known-options.js";
import type { PutOptions } from "./buckets.js";

/**
 * Returns the options of a put or a delete with `context` in the form that the cluster understands. A context from
 * `kv.documents` begins with a random prefix that identifies its read, which is removed. If the option is present but
 * undefined or empty, the program's read found nothing, and the option becomes `null`, which replaces no version.
 */
export function withPlainContext(options: PutOptions): PutOptions {
  if (!("context" in options)) return options;
  const given = withoutReadName(options.context) ?? "";
  const context = given === "" ? null : given;
  return context === options.context ? options : { ...copyOfOptions("put", options), context };
}

/**
 * Normalizes the options of a write of a strongly consistent key. Programs pass `ifVersion: found?.version`, so an
 * `ifVersion` that is present but undefined or null means that their read found nothing. It is replaced with the
 * condition that the key has no value (`ifAbsent`).
 */
export function withVersionCondition<O extends object>(options: O): O {
  if (!("ifVersion" in options) || (options.ifVersion ?? undefined) !== undefined) return options;
  return { ...copyOfOptions("consistent patch", options), ifVersion: undefined, ifAbsent: true };
}
