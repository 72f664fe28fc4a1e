/** The requests that members of earlier releases do not know. */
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

/** A member of release 0.1 would close the connection, and with it end the client's other calls. */
const features: Partial<Record<Message["kind"], string>> = {
  "client-delete-bucket": "deleting a bucket",
  "client-entries": "a list of entries",
  "client-range": "a range",
  "client-watch": "watching",
  transact: "a transaction",
};

/** Of several concurrent additions, one succeeds in each round. */
const ADDITIONS_MAX = 16;

/** What the request needs a later release for, if it does. */
export function laterFeatureOf(message: Message): string | undefined {
  if (message.kind !== "get" && message.kind !== "put") return features[message.kind];
  if (isItem(message.id)) return "a sort key";
  return isRegister(message.id) ? "a consistent bucket" : undefined;
}

/** Whether this is how releases up to 0.4 refuse a change of single rules and indexes. They send only a text. */
export function knowsNoParts(detail: string): boolean {
  return detail.startsWith('a bucket has no "parts"');
}

/**
 * If no member in reach knows parts: sends the whole settings with the additions. A concurrent change may replace them, so
 * it looks again. Those members cannot tell a removal from a deletion of the bucket, so nothing is restored.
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
