/**
 * Why a connection is refused. Released members and clients send only a text, so its first words are part of the protocol.
 * This file is the one place that reads them. All other code decides by the kind.
 */

/** `other`: nothing follows from the text, and a later attempt may succeed. */
export type RefusalKind = keyof typeof refusalWords | "other";

/** Names a certificate that TLS has refused, over HTTP too. */
export const DISTRUSTED = "TLS refuses the certificate";

/** Before a text that came from a process which has not proven to be a member. */
export const UNPROVEN = "unproven: ";

/** How the text of each kind begins. Where one beginning continues another, the longer one stands first. */
export const refusalWords = {
  /** A node has connected to itself. That says nothing about other processes. */
  "own-process": "itself: this address leads back to the node that dialled it",
  "foreign-cluster": "cluster ",
  distrusted: "unauthorized: TLS refuses the certificate",
  /** The other side has not proven who it is. */
  unauthorized: "unauthorized: ",
  /** Two members have each admitted a node under this name, before one knew of the other's. */
  "name-taken": "replaced: another node has joined first",
  replaced: "replaced: ",
  removed: "removed: ",
  /** Another process runs as the same instance, so one of the two data folders is a copy. */
  copied: "copied: ",
} as const;

export function refusalKindOf(text: string): RefusalKind {
  // A refused certificate only goes into the log, so it is believed without a proof.
  if (text.startsWith(UNPROVEN + refusalWords.distrusted)) return "distrusted";
  const kinds = Object.keys(refusalWords) as (keyof typeof refusalWords)[];
  return kinds.find((kind) => text.startsWith(refusalWords[kind])) ?? "other";
}
