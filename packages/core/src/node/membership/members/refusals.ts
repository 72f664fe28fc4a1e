/**
 * The reasons for which a member refuses a connection from another (I25). Their first words tell the refused node
 * the kind (wire/refusal.ts), and after each of these it must end.
 */
import { advice } from "../../../base/advice.js";
import { fail } from "../../../base/failure.js";
import { refusalWords } from "../../../wire/refusal.js";

/** What a member tells clients once it has left. The others still take its requests for one available key, and ignore the rest. */
export const HAS_LEFT = fail("stopping", "this node has left the cluster; ask another node");

const { replaced: REPLACED, removed: REMOVED, copied: COPIED, "name-taken": SECOND } = refusalWords;

const WENT_BACK = "is an old copy, such as a restored snapshot";

export const refusals = {
  replaced: (name: string): string =>
    `${REPLACED}${name} was replaced by a new instance; this data directory belongs to the old one; ${advice.formerMember}`,
  /** Two members have each admitted a node under this name, before one knew of the other's. */
  second: (name: string): string => `${SECOND} as ${name}, through another member; ${advice.nameTaken}`,
  removed: (name: string): string => `${REMOVED}${name} was removed from the cluster; ${advice.formerMember}`,
  /** `proof`: what only a holder of the same data folder can say (start-proof.ts); empty where this node itself has found it out. */
  copied: (name: string, proof = ""): string =>
    `${COPIED}another process is running, or was started later, as the same member ${name}; the data directory ` +
    `was copied or restored${proof && ` (${proof})`}`,
  /** Nothing follows from the first words of this reason and the next. */
  otherCopy: (name: string, address: string): string =>
    `${name} at ${address} belongs to another copy of this cluster: the data directories were copied, and both copies ` +
    "were started. A node's --seeds must name only members of its own copy",
  stillConnected: (name: string, witness: string): string =>
    `another process of ${name} is still connected to ${witness}; it keeps its place until it ends or stays silent`,
  /** The node finds this out itself, so it is never sent. */
  wentBack: (name: string, witness: string): string =>
    `the data directory of ${name} ${WENT_BACK}: ${witness} knows of later writes to it`,
} as const;

/** What to do with the folder `data`, which is refused as a copy. A folder stores only the text of its refusal, so that decides. */
export function adviceForCopy(reason: string, data: string): string {
  return reason.includes(WENT_BACK) ? advice.oldCopy(data) : advice.secondCopy(data);
}
