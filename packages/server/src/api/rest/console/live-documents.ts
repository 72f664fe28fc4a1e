/**
 * The JSON objects that the console receives as server-sent events, by event name. An open console page gets all of
 * them at first, and each again when it changes.
 */
import { withKeyHidden, type NodeApi } from "@kvorum/core";
import { countOpen, type OpenCounts } from "../../../conflicts/inbox.js";
import { NodeKeys, type KeysOptions } from "../../../conflicts/node-keys.js";
import type { EventSource } from "../events.js";

/**
 * The timeout for counting the cluster's conflicts, which the console shows live. The same value caps the pause that
 * follows a slow count. That pause is then extended in proportion to the number of conflicts found.
 */
const COUNT_MS = 4_000;
const REST = { factor: 10, msPerKey: 0.2 };

export function liveDocuments(options: Omit<KeysOptions, "timeoutMs">): Readonly<Record<string, EventSource>> {
  const { node, clock } = options;
  return {
    cluster: () => clusterOf(node, clock.wallMs()),
    ring: () => ringOf(node),
    counts: counter(options),
  };
}

/**
 * Returns the function that computes the console's live count of conflicts in the cluster (I640). A count is expensive,
 * because it covers all keys with siblings, and whether they merge. So the last result is reused for a while, which
 * grows with the time that the count took and with the number of conflicts.
 */
function counter(options: Omit<KeysOptions, "timeoutMs">): EventSource {
  const { clock, log } = options;
  let last: OpenCounts | undefined;
  let dueAtMs = 0;
  return async () => {
    const begunMs = clock.monotonicMs();
    if (begunMs < dueAtMs) return last;
    try {
      last = await countOpen(new NodeKeys({ ...options, timeoutMs: COUNT_MS }));
      const restMs = Math.min(COUNT_MS, REST.factor * (clock.monotonicMs() - begunMs));
      dueAtMs = begunMs + restMs + last.conflicts * REST.msPerKey;
      return last;
    } catch (error) {
      log("debug", "the conflicts were not counted", { why: String(error) });
      return undefined;
    }
  };
}

/**
 * The cluster's status for the console, without the fields that change all the time, such as the failure detector's
 * `phi`. An event is sent whenever the result changes, so a quiet cluster then causes none.
 */
function clusterOf(node: NodeApi, nowMs: number): object {
  const { members, tombstones, ...view } = node.cluster();
  // The key of the oldest tombstone is always hidden, because all open console pages get the same events, even those
  // whose tokens may not list keys.
  const oldest = tombstones.oldest && withKeyHidden(tombstones.oldest, () => false);
  return {
    ...view,
    members: members.map(({ phi: _phi, heardMsAgo, why: _why, ...member }) => {
      if (member.status === "up" || heardMsAgo === null) return member;
      return { ...member, silentSince: roundSecond(nowMs - heardMsAgo) };
    }),
    tombstones: { count: tombstones.count, reaped: tombstones.reaped, oldest },
  };
}

/**
 * Rounds the time of a member's last heartbeat to a second. That time is computed from the wall clock and a monotonic
 * age, so unrounded it would differ slightly each time, and cause a needless event for the console.
 */
function roundSecond(ms: number): number {
  return Math.round(ms / 1_000) * 1_000;
}

/**
 * The owners of each partition for the console, as indexes into one list of members. This is much shorter than the
 * response to `GET /v1/ring`, which repeats the members' names for each partition.
 */
function ringOf(node: NodeApi): object {
  const places = new Map<string, number>();
  const placeOf = (name: string): number => {
    return places.getOrInsertComputed(name, () => places.size);
  };
  const owners = node.ringView().partitions.map((partition) => partition.owners.map(placeOf));
  return { members: [...places.keys()], owners };
}
