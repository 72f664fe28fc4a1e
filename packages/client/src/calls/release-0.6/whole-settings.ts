/**
 * Changes individual merge rules and indexes of a bucket through a member of release 0.6. Such a member can only
 * replace a bucket's whole set of rules or of indexes.
 */
import type { BucketConfig, BucketEdit } from "@kvorum/core/client";
import type { CallOptions } from "../../port/request-options.js";
import { KvorumError } from "../../base/errors.js";
import type { Transport } from "../../port/transport.js";

/**
 * Changes a bucket's settings. A member of release 0.6 rejects `edit.parts`, which changes individual merge rules and
 * indexes. This then reads the bucket's settings, applies the change to them, and sends the complete sets.
 */
export async function configureAnyRelease(
  transport: Transport,
  bucket: string,
  edit: BucketEdit,
  options: CallOptions,
): Promise<BucketConfig> {
  const { parts, ...others } = edit;
  try {
    return await transport.setBucketConfig(bucket, edit, options);
  } catch (error) {
    if (!(error instanceof KvorumError) || !error.message.includes('a bucket has no "parts"')) throw error;
  }
  const config = await transport.bucketConfig(bucket, options);
  const wholes = (["merge", "indexes"] as const).flatMap((setting) => {
    const all = Object.entries({ ...config[setting], ...parts?.[setting] }).filter(([, part]) => part !== null);
    return parts?.[setting] === undefined ? [] : [[setting, Object.fromEntries(all)] as const];
  });
  return transport.setBucketConfig(bucket, { ...others, ...Object.fromEntries(wholes) }, options);
}
