/** Deletes all keys of a bucket, a page at a time. */
import type { KeyPage } from "@kvorum/core";
import { eachOf } from "./at-once.js";
import { type NodeKeys } from "./node-keys.js";
import { NodeFailure } from "../base/node-failure.js";

const KEYS_AT_A_TIME = 500;

export interface EmptiedPage {
  readonly deleted: number;
  /** The number of keys whose delete failed, for example because too few replicas responded. */
  readonly failed: number;
  readonly cursor: string | null;
}

export async function emptyPage(
  keys: NodeKeys,
  bucket: string,
  { cursor, by }: { readonly cursor: string | undefined; readonly by: string | undefined },
): Promise<EmptiedPage> {
  const query = { bucket, prefix: "", items: true, limit: KEYS_AT_A_TIME, ...(cursor !== undefined && { cursor }) };
  const page = await keys.ask<KeyPage>((reply) => keys.node.listKeys(query, keys.leftMs(), reply));
  const names = page.keys.map((key, at) => ({ bucket, key, sort: page.sorts?.[at] }));
  const isDeleted = await eachOf(names, async (name) => {
    try {
      // A delete without a context first reads the key from a quorum, and removes all versions that it finds.
      await keys.write(name, { value: undefined, context: new Uint8Array(), writer: by });
      return true;
    } catch (error) {
      if (error instanceof NodeFailure && !["forbidden", "bucket-linked"].includes(error.problem.code)) return false;
      throw error;
    }
  });
  const deleted = isDeleted.filter(Boolean).length;
  return { deleted, failed: isDeleted.length - deleted, cursor: page.cursor };
}
