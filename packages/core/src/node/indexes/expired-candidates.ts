/**
 * Filters expired documents out of a member's response to an index query, and has their index entries removed (I1009).
 * Otherwise every find would read them from a quorum until they are garbage-collected, which has to wait for every
 * owner.
 */
import { idPrefixOf } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { all, wait, type Task } from "../../base/task.js";
import { nameAt } from "../../ordering/index-positions.js";
import { concat } from "../../ordering/span.js";
import type { CandidatesSaid } from "../../wire/messages.js";
import type { Environment } from "../environment.js";
import type { Placements } from "../membership/placement/placements.js";
import type { ExpiredValues } from "../ranges/expired-values.js";
import type { Held } from "../replica/held.js";
import type { Replica } from "../replica/replica.js";

export interface ExpiredCandidatesParts {
  readonly environment: Environment;
  readonly placements: Pick<Placements, "keyOf">;
  readonly replica: Pick<Replica, "read">;
}

const READS_AT_ONCE = 16;
/**
 * The most records that are checked for expiry for one response. Together with a limit on bytes, it bounds how long the
 * requesting member waits.
 */
const READS_MAX = 1_024;

/**
 * Returns `said`, this node's list of possible matches for an index query, without the documents that have expired.
 * Only the first match is checked at first, and the others only if that one has expired. So a list without expired
 * documents costs just one extra read.
 */
export function* withoutExpired(
  { environment, placements, replica }: ExpiredCandidatesParts,
  expired: Pick<ExpiredValues, "unlistIfExpired">,
  bucket: string,
  said: CandidatesSaid,
): Task<CandidatesSaid> {
  const { positions } = said;
  const prefix = idPrefixOf(environment.primitives, bucket, "", "plain");
  let bytes = 0;
  function* hasExpired(position: Uint8Array): Task<boolean> {
    const key = placements.keyOf(concat(prefix, nameAt(position)));
    const held = yield* wait<Held>((done) => replica.read(key, done));
    if (held.kind !== "state") return false;
    bytes += held.record.body.length;
    return expired.unlistIfExpired(key, held.record.body);
  }

  if (positions[0] === undefined || !(yield* hasExpired(positions[0]))) return said;
  const areExpired = [true];
  while (areExpired.length < Math.min(positions.length, READS_MAX) && bytes < limits.pageBytesMax) {
    const next = positions.slice(areExpired.length, areExpired.length + READS_AT_ONCE);
    areExpired.push(...(yield* all(next.map(hasExpired))));
  }
  const more = said.more || areExpired.length < positions.length;
  // If more matches follow, keep the last match in the response even if it has expired. The member that sent the query
  // needs its position, because the next request continues after it.
  if (more) areExpired[areExpired.length - 1] = false;
  return { ...said, positions: positions.filter((_, at) => areExpired[at] === false), more };
}
