/**
 * A marker in the live cluster's system bucket that a restore has begun and not finished (I972). With it, a repeated
 * command uses the same backup although newer ones have been taken, unless the user chooses another. If the interrupted
 * restore ran without `--replace`, the keys that it has written do not make the repeated command need that option.
 */
import { SYSTEM_BUCKET } from "@kvorum/core/checks";
import { z } from "zod";
import { CliError } from "../terminal/exit.js";
import { persistently, type Collection } from "./collection.js";

const note = z.object({
  /** The name of the bucket or table in the backup. */
  source: z.string(),
  /** The name of the backup that is being restored. */
  backup: z.string(),
  /** The id of the cluster that the backup was taken from. */
  cluster: z.string(),
  /**
   * Whether the interrupted restore had `--replace`. If it had not, the bucket or table was empty when it began, so the
   * keys that it has now may all come from that restore. A repeated command with the same backup then needs no
   * `--replace` for those keys, unless the bucket or table must be recreated.
   */
  replaces: z.boolean(),
});

export type Unfinished = z.infer<typeof note>;

/**
 * The time to live of the marker by which a repeated command recognizes and continues an interrupted restore. The
 * marker expires, so that an abandoned restore does not influence one that is begun days later.
 */
const TTL = "24h";

export async function readUnfinished(target: Collection): Promise<Unfinished | undefined> {
  const read = await ifAllowed(() => target.api.envelope(SYSTEM_BUCKET, keyOf(target)));
  const text = read?.envelope.siblings.at(-1)?.value;
  return text === undefined ? undefined : note.safeParse(JSON.parse(text)).data;
}

/**
 * Stores a marker in the live cluster that this restore has begun, so that a repeated command can continue it with the
 * same backup. Returns false if the token lacks the permission.
 */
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
 * Runs `work`, and returns undefined if it is forbidden. The marker of an unfinished restore is in the system bucket,
 * which only an administrator may use. With other tokens, the restore runs without that marker.
 */
async function ifAllowed<T>(work: () => Promise<T>): Promise<T | undefined> {
  try {
    return await persistently(work);
  } catch (error) {
    if (error instanceof CliError && error.problem.status === 403) return undefined;
    throw error;
  }
}
