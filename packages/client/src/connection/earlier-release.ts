/** Helps the client with requests that members of earlier releases do not support. */
import {
  isItem,
  isRegister,
  type BucketChange,
  type BucketConfig,
  type BucketEdit,
  type Message,
} from "@kvorum/core/client";
import type { Transport } from "../transports/transport.js";
import type { CallOptions } from "./request-options.js";

/**
 * The requests that release 0.1 does not support, each with its description for error messages. They must not be sent
 * to such a member: it would close the connection, and so fail the client's other calls too.
 */
const features: Partial<Record<Message["kind"], string>> = {
  "client-delete-bucket": "deleting a bucket",
  "client-entries": "a list of entries",
  "client-range": "a range",
  "client-watch": "watching",
  transact: "a transaction",
};

/**
 * The maximum number of attempts in `addAtEarlierRelease`. When several clients add rules or indexes concurrently, they
 * overwrite each other's settings, and only one is sure to succeed in each attempt.
 */
const ADDITIONS_MAX = 16;

/** Describes the feature in `message` that release 0.1 does not support. Returns undefined if there is none. */
export function laterFeatureOf(message: Message): string | undefined {
  if (message.kind !== "get" && message.kind !== "put") return features[message.kind];
  if (isItem(message.id)) return "a sort key";
  return isRegister(message.id) ? "a consistent bucket" : undefined;
}

/**
 * Whether `detail` is the error text with which releases up to 0.4 reject `parts`, the field that adds single merge
 * rules or indexes to a bucket. That error has no code of its own, so the text must be matched.
 */
export function knowsNoParts(detail: string): boolean {
  return detail.startsWith('a bucket has no "parts"');
}

/**
 * Adds merge rules and indexes to a bucket when no reachable member supports the field `parts`, which adds them one by
 * one. It reads the bucket's settings, and writes them back whole with the additions. A concurrent change may overwrite
 * those, so it checks the result and repeats.
 *
 * Only the mode `add` is emulated. The mode `restore` does nothing, because these members cannot tell whether a rule is
 * missing because an operator removed it, or because the bucket was deleted.
 */
export async function addAtEarlierRelease(
  transport: Transport,
  bucket: string,
  { parts, ...others }: BucketEdit,
  options: CallOptions,
): Promise<BucketConfig> {
  let config = await transport.bucketConfig(bucket, options);
  for (let attempt = 0; parts?.mode === "add" && attempt < ADDITIONS_MAX; attempt++) {
    const due = (["merge", "indexes"] as const).filter((setting) =>
      Object.keys(parts[setting] ?? {}).some((name) => !Object.hasOwn(config[setting] ?? {}, name)),
    );
    if (due.length === 0) break;
    const wholes = Object.fromEntries(due.map((setting) => [setting, { ...parts[setting], ...config[setting] }]));
    config = await transport.setBucketConfig(bucket, { ...others, ...(wholes as BucketChange) }, options);
  }
  return config;
}
