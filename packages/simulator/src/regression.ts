/** A bug that was found once, kept as a small script that every test run replays (as in TigerBeetle's VOPR and riak's kv679_eqc.erl). */
import { run, type RunOptions } from "./run/runner.js";
import type { RunResult } from "./run/result.js";
import type { Script } from "./run/script.js";
import type { Plant } from "./world/plants.js";

export interface Regression {
  /** One sentence: what went wrong. */
  readonly name: string;
  /** The invariant that it violated. */
  readonly invariant: string;
  /** The injected bug with which it was found. Without one, it was a bug of the code at that time. */
  readonly plant?: Plant;
  readonly script: Script;
}

/** Runs the script on today's code, where it must violate nothing. With `isPlanted`, the injected bug is active and must violate the invariant. */
export function replay(
  regression: Regression,
  options: Omit<RunOptions, "plants">,
  isPlanted = false,
): Promise<RunResult> {
  const { plant, script } = regression;
  return run(script, { ...options, plants: new Set(isPlanted && plant !== undefined ? [plant] : []) });
}

/** The text of the regression file. */
export function encodeRegression(regression: Regression): string {
  return `${JSON.stringify(regression, undefined, 1)}\n`;
}

/** @throws SyntaxError if the text is not JSON. Its content is trusted, because the file is part of the repository. */
export function decodeRegression(text: string): Regression {
  return JSON.parse(text) as Regression;
}
