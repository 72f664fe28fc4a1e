/**
 * Gives each read of a document a causal context of its own (decision 109). Two users who read one version get the same
 * token from the cluster, so a random name is put before it. The name identifies the save that is made from that read:
 * the same name again is a resend, and another name is another user. The client and the HTTP API take the name off
 * again, so the cluster's own messages never carry it.
 *
 * A name has 24 characters of base64url, which are 18 whole bytes. The first says what the context stands for.
 */
import { randomUUID } from "#platform";

export const readKinds = {
  /** A value. */
  value: "N",
  /** The key had no value. The token may cover a tombstone, which can be garbage collected before the save. */
  nothing: "E",
  /**
   * The result of a save whose differences from its base were applied to a newer document. No stored version has the
   * caller's value, so the token is still that of the earlier read, and only a `base` can tell what a further save adds.
   */
  unstored: "B",
} as const;

export type ReadKind = (typeof readKinds)[keyof typeof readKinds];

export const READ_NAME_CHARS = 24;
/** Every token begins with `A`, the first bits of its format version. */
const NAME = /^[NEB][\da-f]{23}(?=A|$)/;

export const CONTEXT_USED =
  "a different save has already used this context: use the context that the first save returned, or read the " +
  "document again";

export const BASE_NEEDED =
  "this context comes from a save with a base, so the next save needs one too: the value of that save. Or read the " +
  "document again";

export function newReadName(kind: ReadKind): string {
  const uuid = randomUUID();
  return kind + uuid.slice(0, 8) + uuid.slice(20, 23) + uuid.slice(24);
}

/** The name of the read that a context comes from. Undefined if it has none, as in a plain bucket. */
export function readNameIn(context: unknown): string | undefined {
  return typeof context === "string" ? NAME.exec(context)?.[0] : undefined;
}

/** Removes the name of the read from a context, which leaves the same text for all reads of one version. */
export function withoutReadName<C>(context: C): C | string {
  return readNameIn(context) === undefined ? context : (context as string).slice(READ_NAME_CHARS);
}
