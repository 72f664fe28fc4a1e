/** Why a node does not start. A step of the start returns it in place of its result. */
import type { StorageError } from "../../ports/storage.js";
import type { StartOptions } from "./start-options.js";

export class StartFailure {
  constructor(
    readonly kind: Parameters<StartOptions["onFatal"]>[0],
    /** For the operator: what is wrong, and what to do. */
    readonly reason: string,
  ) {}
}

/** A damaged folder cannot tell whether other copies exist, so the advice covers both cases (I1162). */
export function adviceForDamage(onlyCopy = "restore a backup into another directory"): string {
  return (
    "keep this directory. If other members have the data, start with --seeds and an empty directory under the same " +
    `name, and they fill it. If this is the only copy, ${onlyCopy}`
  );
}

/** The folder cannot tell `untold`, because the record `damaged` is. `onlyCopy`: the remedy for a single node. */
export function unusable(untold: string, damaged: string, onlyCopy?: string): StartFailure {
  const cause = `the data directory no longer records ${untold}: ${damaged} is damaged`;
  return new StartFailure("folder", `${cause}; ${adviceForDamage(onlyCopy)}`);
}

export const FACTS_LOST = unusable(
  "what it knew",
  "a part of the store that may have held facts about this member",
  "restore a backup into another directory, or run `kvorum reinstate --data DIR` to go on with what is left",
);

export function diskFailed(error: StorageError): StartFailure {
  const what = error === "full" ? "has no space" : "failed";
  return new StartFailure("storage", `the disk under the data directory ${what}; nothing was started`);
}
