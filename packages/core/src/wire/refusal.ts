/**
 * The reasons for refusing a connection. Members and clients of published releases send a reason only as text, so its
 * first words are part of the protocol. Only this file interprets those words. All other code uses the `RefusalKind`
 * that it derives.
 */

/**
 * A node that refuses a connection sends its reason as a text, and this is the category that follows from the text's
 * first words. `other` means that they have no known meaning, and that a later attempt may succeed.
 */
export type RefusalKind = keyof typeof refusalWords | "other";

/** The words that report a certificate which TLS has rejected. They are also used for HTTP. */
export const DISTRUSTED = "TLS refuses the certificate";

/**
 * If a process refuses a connection without having proven that it is a member, this prefix is put before its reason.
 * The reason then matches no known kind of refusal, so a stranger cannot make this node act on it, for example by
 * claiming that the node was removed.
 */
export const UNPROVEN = "unproven: ";

/**
 * The prefix of the refusal text for each kind. The first match counts, so a prefix that extends another one must be
 * listed before it.
 */
export const refusalWords = {
  /**
   * The node has connected to itself, because the address that it dialled leads back to it. Unlike `copied`, this does
   * not mean that a second process runs with the node's identity.
   */
  "own-process": "itself: this address leads back to the node that dialled it",
  "foreign-cluster": "cluster ",
  distrusted: "unauthorized: TLS refuses the certificate",
  /** The other side has not proven who it is. */
  unauthorized: "unauthorized: ",
  /**
   * Two members have each admitted a node under the same name, before either knew of the other's. The other node joined
   * first.
   */
  "name-taken": "replaced: another node has joined first",
  replaced: "replaced: ",
  removed: "removed: ",
  /** Another process runs as the same instance, so one of the two data directories is a copy. */
  copied: "copied: ",
} as const;

export function refusalKindOf(text: string): RefusalKind {
  // The reason for refusing a connection is normally classified as `other` unless its sender has proven to be a member,
  // so that a stranger cannot make this node act on it. A rejected TLS certificate is the exception. This node only
  // logs that reason, so it is safe to accept from any process.
  if (text.startsWith(UNPROVEN + refusalWords.distrusted)) return "distrusted";
  const kinds = Object.keys(refusalWords) as (keyof typeof refusalWords)[];
  return kinds.find((kind) => text.startsWith(refusalWords[kind])) ?? "other";
}
