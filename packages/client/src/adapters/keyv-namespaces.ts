/**
 * Keeps the namespaces of several Keyv instances apart where the prefix of a key is missing or ambiguous (I983). A
 * value under such a key gets a *mark*: a hash of its namespace at the end of its content type.
 */
import { createHash } from "node:crypto";
import { ValidationError, warn } from "@kvorum/client/internal";
import type { Stored } from "./changes.js";

const MARK = "; namespace=";

/**
 * Returns the suffix for a value's content type that identifies its Keyv namespace. A value gets this suffix if its key
 * alone does not show the namespace. That is the case if the key has no namespace prefix, or if the namespace's name
 * contains the separator: the key `a:b:c` could belong to the namespace `a:b` or to `a`.
 */
export function markOf(namespace: string | undefined): string {
  return MARK + createHash("sha256").update(String(namespace)).digest("hex").slice(0, 16);
}

/**
 * Whether a value belongs to a Keyv namespace other than `namespace`, according to the mark (the hash of a namespace)
 * in its content type. `prefix` is what the keys of `namespace` begin with.
 *
 * A key with that prefix can belong to another namespace only if that has a longer name, as `a:b:c` may belong to `a:b`
 * instead of `a`. Any other mark on such a key is wrong, and is ignored. It comes from an adapter that two Keyv
 * instances have shared, and that took one's write for the other's.
 */
export function isForeign(key: string, { contentType }: Stored, namespace: string, prefix: string): boolean {
  if (!contentType.includes(MARK) || contentType.endsWith(markOf(namespace))) return false;
  if (!key.startsWith(prefix)) return true;
  const separator = prefix.slice(namespace.length);
  for (let end = namespace.length + 1; end < key.length; end++)
    if (key.startsWith(separator, end) && contentType.endsWith(markOf(key.slice(0, end)))) return true;
  return false;
}

const reasons = {
  KVORUM_KEYV_SHARED:
    "several Keyv instances with different namespaces share one KeyvKvorum, which cannot tell their calls " +
    "apart: give each Keyv its own store",
  KVORUM_KEYV_TAKEN:
    "the key belongs to a Keyv with another namespace: with useKeyPrefix: false, give each namespace a bucket of its own",
} as const;

/**
 * Creates the errors with which one Keyv adapter rejects calls that could mix up the data of different namespaces. Keyv
 * 5 swallows errors unless the program listens for them, so the first of each kind is also emitted as a warning.
 */
export class Refusals {
  readonly #warned = new Set<string>();

  of(code: keyof typeof reasons): ValidationError {
    if (!this.#warned.has(code)) warn(code, reasons[code]);
    this.#warned.add(code);
    return new ValidationError("bad-parameter", reasons[code]);
  }
}
