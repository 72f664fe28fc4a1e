/** Changes single merge rules and indexes through a member of release 0.6, which lets a client replace only all of them. */
import type { BucketConfig, BucketEdit } from "@kvorum/core/client";
import type { CallOptions } from "../../port/request-options.js";
import { KvorumError } from "../../base/errors.js";
import type { Transport } from "../../port/transport.js";

/** Sends `edit`. If the member refuses its `parts`, this reads the settings, and sends them whole, with the change. */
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
