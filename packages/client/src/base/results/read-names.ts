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
  /**
   * Begins a document's context if the read has found a value, or if a put has stored one and returned that context.
   */
  value: "N",
  /**
   * Begins a document's context if the read has found no value, or if a delete has returned it. A put with such a
   * context creates the document, and does not send the rest of the context, because that may cover a tombstone which
   * has been garbage collected since. The node could then take the put for an edit of a document that was deleted after
   * the read, and record a false conflict.
   */
  nothing: "E",
  /**
   * Begins the context that a document's put returns if the node has applied the put's changes to a newer document than
   * the one that the program had read. The value that the program has put was then never stored, and the rest of the
   * context is still that of the read. To edit that value further, the program must pass the put's result, which
   * contains the value, as the next put's option `base`, so that the node can tell what has changed since.
   */
  unstored: "B",
} as const;

export type ReadKind = (typeof readKinds)[keyof typeof readKinds];

export const READ_NAME_CHARS = 24;
/**
 * Matches the prefix that the client puts before a document's context to identify one read: a letter of `readKinds`,
 * and 23 random hex digits. The context from the cluster follows, unless it is empty. In base64url it begins with `A`,
 * because its first byte is a small version number.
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

/** The context with another name of the same kind. A context without a name is returned unchanged. */
export function withNewReadName<C>(context: C): C | string {
  const name = readNameIn(context);
  return name === undefined ? context : newReadName(name[0] as ReadKind) + (withoutReadName(context) as string);
}

/**
 * Removes the random prefix that the client puts before a document's context to tell one read from another. What
 * remains is the same for all reads of one version. Anything without such a prefix is returned unchanged.
 */
export function withoutReadName<C>(context: C): C | string {
  return readNameIn(context) === undefined ? context : (context as string).slice(READ_NAME_CHARS);
}
