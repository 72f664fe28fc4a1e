/** The change that a program gives to `configure`. */
import { indexSettingsProblem, mergeRulesProblem, type BucketChange as ChangeInSeconds } from "@kvorum/core/client";
import { secondsOf, type Duration } from "./durations.js";

/** The settings that `configure` changes. Those that are left out remain unchanged. */
export type BucketChange = Omit<ChangeInSeconds, "ttl"> & {
  /** Seconds until values expire by default, or a text such as `"1h"`; 0, `"none"` or null: never. */
  readonly ttl?: Duration | null;
};

/**
 * The names that `configure` accepts without a warning. `n` cannot be changed, but is listed so that a program can pass
 * on the result of `configuration`.
 */
export const SETTINGS = ["consistency", "ordered", "conflicts", "r", "w", "ttl", "merge", "changes", "indexes", "n"];

/**
 * Copies the argument of `configure`, and converts its `ttl` to seconds. A retry reads the change again, and by then
 * the program may have modified its object for the next bucket. Invalid settings are kept as they are, so that the
 * transport rejects them.
 */
export function copyOfChange(change: BucketChange): ChangeInSeconds {
  if (typeof change !== "object" || change === null) return change;
  const copy: Record<string, unknown> = { ...change };
  // A spread leaves out settings that are inherited, or are getters of a class.
  for (const name of SETTINGS) if (name in change) copy[name] = change[name as keyof BucketChange];
  if (typeof copy["ttl"] === "string") copy["ttl"] = secondsOf(copy["ttl"]);
  if (mergeRulesProblem(copy["merge"]) === undefined) copy["merge"] = JSON.parse(JSON.stringify(copy["merge"]));
  if (indexSettingsProblem(copy["indexes"]) === undefined)
    copy["indexes"] = JSON.parse(JSON.stringify(copy["indexes"]));
  return copy;
}
