/**
 * The AWS access key that belongs to a token. Verifying a signature needs the secret access key itself, but members
 * store only a hash of each token's secret. So the secret access key is derived from that hash and from `memberKey`,
 * the key with which members authenticate each other, which is in no backup and is never gossiped (I450).
 */
import { createHmac } from "node:crypto";
import type { TokenRecord } from "@kvorum/core";

export interface AccessKey {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
}

const KEY_ID = /^KVORUM([0-9A-F]{12})$/;
const SECRET_LENGTH = 40;

export function accessKeyOf(memberKey: Uint8Array, { id, hash }: Pick<TokenRecord, "id" | "hash">): AccessKey {
  const digest = createHmac("sha256", memberKey).update(`kvorum access key ${id}`).update(hash).digest("hex");
  return { accessKeyId: `KVORUM${id.toUpperCase()}`, secretAccessKey: digest.slice(0, SECRET_LENGTH) };
}

export function tokenIdOfKey(accessKeyId: string): string | undefined {
  return KEY_ID.exec(accessKeyId)?.[1]?.toLowerCase();
}
