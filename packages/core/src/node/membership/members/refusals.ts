/**
 * The texts with which a member refuses a connection from another (I25). The refused node recognizes the kind of
 * refusal by the first words (wire/refusal.ts). If it was replaced, removed or copied, or its name is taken, it must
 * exit.
 */
import { advice } from "../../../base/advice.js";
import { fail } from "../../../base/failure.js";
import { refusalWords } from "../../../wire/refusal.js";

/**
 * The error that a node gives its clients after it has left the cluster, for requests that it can no longer serve
 * because the remaining members ignore its messages. That affects all requests except those for a single eventually
 * consistent key, which those members still serve.
 */
export const HAS_LEFT = fail("stopping", "this node has left the cluster; ask another node");

const { replaced: REPLACED, removed: REMOVED, copied: COPIED, "name-taken": SECOND } = refusalWords;

const WENT_BACK = "is an old copy, such as a restored snapshot";

export const refusals = {
  replaced: (name: string): string =>
    `${REPLACED}${name} was replaced by a new instance; this data directory belongs to the old one; ${advice.formerMember}`,
  /**
   * The refusal for the loser when two members have each admitted a node under the same name, before either knew of the
   * other's admission.
   */
  second: (name: string): string => `${SECOND} as ${name}, through another member; ${advice.nameTaken}`,
  removed: (name: string): string => `${REMOVED}${name} was removed from the cluster; ${advice.formerMember}`,
  /**
   * The text for refusing a process because it runs on a copy of a member's data directory. It is sent by another
   * process of that same member, which has the same secret key in its directory. `proof` is a signature made with that
   * key (start-proof.ts), by which the refused process can verify that the two directories are copies. `proof` is empty
   * if a node has found out by itself that it runs on a copy.
   */
  copied: (name: string, proof = ""): string =>
    `${COPIED}another process is running, or was started later, as the same member ${name}; the data directory ` +
    `was copied or restored${proof && ` (${proof})`}`,
  /**
   * The text for refusing a member of a second cluster that runs on copies of this cluster's data directories.
   *
   * A refused node recognizes some refusals by their first words, and exits. This text begins with no such words,
   * because the refused node may belong to the original cluster, which must keep running. The same goes for
   * `stillConnected`, the text for a member that has another process connected already: that process may be about to
   * end.
   */
  otherCopy: (name: string, address: string): string =>
    `${name} at ${address} belongs to another copy of this cluster: the data directories were copied, and both copies ` +
    "were started. A node's --seeds must name only members of its own copy",
  stillConnected: (name: string, witness: string): string =>
    `another process of ${name} is still connected to ${witness}; it keeps its place until it ends or stays silent`,
  /**
   * The reason for which a node stops when its data directory lacks writes that the member `witness` knows of. The node
   * detects this itself, so the text is never sent.
   */
  wentBack: (name: string, witness: string): string =>
    `the data directory of ${name} ${WENT_BACK}: ${witness} knows of later writes to it`,
} as const;

/**
 * Returns advice for the operator about the data directory `data`, which was refused as a copy. Only the text of the
 * refusal is stored in the directory, so the advice is chosen by that text.
 */
export function adviceForCopy(reason: string, data: string): string {
  return reason.includes(WENT_BACK) ? advice.oldCopy(data) : advice.secondCopy(data);
}
