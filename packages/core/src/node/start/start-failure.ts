/** The reasons why a node cannot start. A step of the startup returns a `StartFailure` instead of its result. */
import { advice } from "../../base/advice.js";
import type { StorageError } from "../../ports/storage.js";
import type { StartOptions } from "./start-options.js";

export class StartFailure {
  constructor(
    readonly kind: Parameters<StartOptions["onFatal"]>[0],
    /** For the operator: what is wrong, and what to do. */
    readonly reason: string,
  ) {}
}

/**
 * The failure for a data directory that cannot be used because essential metadata is damaged. `untold` says in words
 * which information is missing, and `damaged` which record held it.
 */
export function unusable(untold: string, damaged: string, canBeReinstated = false): StartFailure {
  const cause = `the data directory no longer records ${untold}: ${damaged} is damaged`;
  return new StartFailure("folder", `${cause}; ${advice.damaged(canBeReinstated)}`);
}

export const FACTS_LOST = unusable(
  "what it knew",
  "a part of the store that may have held facts about this member",
  true,
);

export function diskFailed(error: StorageError): StartFailure {
  const what = error === "full" ? "has no space" : "failed";
  return new StartFailure("storage", `the disk under the data directory ${what}; nothing was started`);
}
