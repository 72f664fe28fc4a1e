/**
 * A marker in the live cluster's system bucket that a restore has begun and not finished (I972). With it, a repeated
 * command continues although the target has keys by now, and uses the same backup although newer ones have been taken.
 */
import { SYSTEM_BUCKET } from "@kvorum/core/checks";
import { z } from "zod";
import { CliError } from "../terminal/exit.js";
import { persistently, type Collection } from "./collection.js";

const note = z.object({
  /** The name of the bucket or table in the backup. */
  source: z.string(),
  /** The name of the backup. `cluster` is the id of the cluster that it was taken from. */
  backup: z.string(),
  cluster: z.string(),
  /**
   * Whether the interrupted restore had `--replace`. Only one without it, which began with an empty target, may be
   * continued without `--replace`.
   */
  replaces: z.boolean(),
});

export type Unfinished = z.infer<typeof note>;

/** The marker expires, so that an abandoned restore does not influence one that is begun days later. */
const TTL = "24h";

export async function readUnfinished(target: Collection): Promise<Unfinished | undefined> {
  const read = await ifAllowed(() => target.api.envelope(SYSTEM_BUCKET, keyOf(target)));
  const text = read?.envelope.siblings.at(-1)?.value;
  return text === undefined ? undefined : note.safeParse(JSON.parse(text)).data;
}

/** Stores the marker. Returns false if the token lacks the permission. */
export async function noteUnfinished(target: Collection, unfinished: Unfinished): Promise<boolean> {
  const options = { context: "current", contentType: "application/json", ttl: TTL };
  const body = Buffer.from(JSON.stringify(unfinished));
  return (await ifAllowed(() => target.api.put(SYSTEM_BUCKET, keyOf(target), body, options))) !== undefined;
}

export async function noteFinished(target: Collection): Promise<void> {
  await ifAllowed(() => target.api.delete(SYSTEM_BUCKET, keyOf(target)));
}

function keyOf({ noun, name }: Collection): string {
  return `restore/${noun}/${name}`;
}

/**
 * Runs `work`, and returns undefined if it is forbidden. Only an administrator may use the system bucket, so other
 * tokens restore without the marker.
 */
async function ifAllowed<T>(work: () => Promise<T>): Promise<T | undefined> {
  try {
    return await persistently(work);
  } catch (error) {
    if (error instanceof CliError && error.problem.status === 403) return undefined;
    throw error;
  }
}
