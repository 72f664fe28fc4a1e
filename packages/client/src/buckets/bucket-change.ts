/** The change that a program gives to `configure`. */
import { indexSettingsProblem, mergeRulesProblem, type BucketChange as ChangeInSeconds } from "@kvorum/core/client";
import { secondsOf, type Duration } from "./durations.js";

/** The settings that `configure` changes. Those that are left out remain unchanged. */
export type BucketChange = Omit<ChangeInSeconds, "ttl"> & {
  /** Seconds until values expire by default, or a text such as `"1h"`; 0, `"none"` or null: never. */
  readonly ttl?: Duration | null;
};

/** With `n`, so that a program can pass on what `configuration` gave. */
export const SETTINGS = ["consistency", "ordered", "conflicts", "r", "w", "ttl", "merge", "changes", "indexes", "n"];

/** A retry reads the change again, when the program may have altered its object for the next bucket. Mistakes are kept, for the transport to refuse. */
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
