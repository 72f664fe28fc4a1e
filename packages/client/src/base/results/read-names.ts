/**
 * Gives each read of a document a causal context of its own (decision 109). Two users who read the same version get the
 * same context token from the cluster, so a random prefix, the read's *name*, is put before the token. The name
 * identifies the save that is based on that read: a second save with the same name is a retry, and one with another
 * name is a separate edit. The client and the HTTP API remove the name again, so the cluster's own messages never carry
 * it.
 *
 * A name has 24 characters of base64url, which are 18 whole bytes. Its first character, one of `readKinds`, says what
 * the read has found.
 */
import { randomUUID } from "#platform";

export const readKinds = {
  /** The first character of a context whose read has found a value, or whose save has stored one. */
  value: "N",
  /**
   * The first character of a context whose read has found no value, or that a delete has returned. A put with such a
   * context creates the document, and does not send the rest of the context. That rest may cover a tombstone, which can
   * be garbage collected before the program saves. The owner could then take the put for an edit of a document that was
   * deleted since, and record a false conflict.
   */
  nothing: "E",
  /**
   * The first character of a context that a save has returned, if the save's changes were applied to a newer document
   * than the one that the caller had edited. No stored version then has the caller's value, so the rest of the context
   * is still that of the earlier read. A further save must pass the whole result of this one as the option `base`,
   * which has that value, so that the owner can tell what the further save changes.
   */
  unstored: "B",
} as const;

export type ReadKind = (typeof readKinds)[keyof typeof readKinds];

export const READ_NAME_CHARS = 24;
/**
 * Matches the random prefix that identifies a read, at the start of a context. The cluster's own token may follow it.
 * That always begins with `A`, which encodes the first bits of its format version.
 */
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

/**
 * Returns the random prefix by which a document's context identifies the read or save that returned it, so that a
 * repeated put with this context is recognized. Undefined if the context has none, as with a bucket from `kv.bucket`.
 */
export function readNameIn(context: unknown): string | undefined {
  return typeof context === "string" ? NAME.exec(context)?.[0] : undefined;
}

/**
 * Removes the random prefix that identifies one read from a context. What remains is the same for all reads of one
 * version.
 */
export function withoutReadName<C>(context: C): C | string {
  return readNameIn(context) === undefined ? context : (context as string).slice(READ_NAME_CHARS);
}
