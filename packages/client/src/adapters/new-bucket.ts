/** Makes an adapter's bucket strongly consistent if it is new: without keys, settings or link (I2602, decision 119). */
import { consistentCommand, type BucketConfig, type BucketEdit } from "@kvorum/core/client";
import { KvorumError } from "../base/errors.js";
import type { Transport } from "../port/transport.js";
import { isForbidden, unlessForbidden } from "../transports/kinds.js";

/**
 * Resolves with whether the bucket, whose settings are `config`, is strongly consistent afterwards. A change of settings
 * needs a majority and the permission `configure`, so none is tried if reads show that the bucket is in use.
 */
export async function makeConsistentIfNew(
  transport: Transport,
  bucket: string,
  config: BucketConfig,
): Promise<boolean> {
  const isConsistent = async (): Promise<boolean> =>
    (await transport.bucketConfig(bucket, {})).consistency === "consistent";
  const set = (edit: BucketEdit): Promise<unknown> => transport.setBucketConfig(bucket, edit, {});
  if (hasSettings(config)) return false;
  // Another process may have made the bucket consistent just now, and have written the keys.
  if (await hasKeys(transport, bucket)) return isConsistent();
  try {
    await set({ consistency: "consistent", ifAbsent: true }).catch((error: unknown) => {
      // A node of release 0.7 refuses `ifAbsent`. It still checks for keys and links.
      if (error instanceof KvorumError && error.code === "bad-parameter") return set({ consistency: "consistent" });
      throw error;
    });
    return true;
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    if (["exists", "kind-fixed", "bucket-linked"].includes(error.code)) return isConsistent();
    const why = isForbidden(error)
      ? `the token lacks the configure permission; an operator can run ${consistentCommand(bucket, false)}, or give the adapter consistent: false`
      : error.message;
    error.message = `the adapter cannot make the new bucket ${bucket} consistent: ${why}`;
    // The error is passed on to the program's call, which has written nothing.
    throw Object.defineProperty(error, "effect", { value: "none" });
  }
}

function hasSettings(config: BucketConfig): boolean {
  const { n: _, r, w, conflicts, ...others } = config;
  const isUsual = r === "quorum" && w === "quorum" && conflicts === "siblings";
  return !isUsual || Object.values(others).some((setting) => setting !== undefined);
}

/** Resolves with false if the token may not list the keys. */
async function hasKeys(transport: Transport, bucket: string): Promise<boolean> {
  let cursor: string | undefined;
  do {
    const page = await transport.listKeys(bucket, { prefix: "", limit: 1, cursor }, {}).catch(unlessForbidden);
    if (page !== undefined && page.keys.length > 0) return true;
    cursor = page?.cursor ?? undefined;
  } while (cursor !== undefined);
  return false;
}
