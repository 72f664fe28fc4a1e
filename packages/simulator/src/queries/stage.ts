/** What the programs of this folder are given. */
import { KvorumError } from "@kvorum/client/internal";
import { sleep } from "../applications/virtual-time.js";
import type { Site } from "../sites/site.js";

export interface Stage {
  readonly site: Site;
  readonly count: (event: string) => void;
  readonly report: (check: string, what: string) => void;
  /** Adds a line to the run's story and digest. */
  readonly tell: (text: string) => void;
}

/** Returns the code of the call's error, or undefined if it has succeeded. */
export async function tried(
  { count, tell }: Stage,
  what: string,
  call: () => Promise<unknown>,
): Promise<string | undefined> {
  try {
    await call();
    tell(what);
    count("acknowledged");
    return undefined;
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    tell(`${what}: ${error.message}`);
    if (error.effect === "unknown") count("unknown");
    return error.code;
  }
}

/** Repeats the call until it succeeds, and returns how often it has failed. */
export async function insisted(stage: Stage, what: string, call: () => Promise<unknown>): Promise<number> {
  let failures = 0;
  for (; (await tried(stage, what, call)) !== undefined; failures++) await sleep(stage.site.timeline, 200);
  return failures;
}
