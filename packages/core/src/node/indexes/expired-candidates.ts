/**
 * Leaves expired documents out of a member's candidates, and has them unlisted, which removes their entries (I1009).
 * Otherwise each find would read them from a quorum until they are reaped, and reaping waits for every owner.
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
/** For one answer. With the bytes of a page, it bounds the time for which the asking member waits. */
const READS_MAX = 1_024;

/** Only the first candidate is read, unless it has expired. So a page without expired documents costs one more read. */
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
  // The asking member continues behind the last position, so that one stays if more follow.
  if (more) areExpired[areExpired.length - 1] = false;
  return { ...said, positions: positions.filter((_, at) => areExpired[at] === false), more };
}
