/**
 * A note in the live cluster that a restore has begun and not ended (I972). With it, a repeated command goes on although
 * the target has keys by now, and takes the same backup although newer ones have been stored.
 */
import { SYSTEM_BUCKET } from "@kvorum/core/checks";
import { z } from "zod";
import { CliError } from "../terminal/exit.js";
import { persistently, type Collection } from "./collection.js";

const note = z.object({
  /** The name of the bucket or table in the backup. */
  source: z.string(),
  /** The backup's name and cluster. */
  backup: z.string(),
  cluster: z.string(),
  /** Whether it had `--replace`. Only a restore that began with an empty target may go on without. */
  replaces: z.boolean(),
});

export type Unfinished = z.infer<typeof note>;

/** A restore that was given up must not decide about one that is begun days later. */
const TTL = "24h";

export async function readUnfinished(target: Collection): Promise<Unfinished | undefined> {
  const read = await ifAllowed(() => target.api.envelope(SYSTEM_BUCKET, keyOf(target)));
  const text = read?.envelope.siblings.at(-1)?.value;
  return text === undefined ? undefined : note.safeParse(JSON.parse(text)).data;
}

/** Returns false if the token may not store the note. */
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

/** Only an administrator may use the cluster's own bucket. Other tokens restore without the note. */
async function ifAllowed<T>(work: () => Promise<T>): Promise<T | undefined> {
  try {
    return await persistently(work);
  } catch (error) {
    if (error instanceof CliError && error.problem.status === 403) return undefined;
    throw error;
  }
}
