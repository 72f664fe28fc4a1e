/** The documents that the console receives as events, by name. A page gets each one when it opens. */
import { withKeyHidden, type NodeApi } from "@kvorum/core";
import { countOpen, type OpenCounts } from "../../../conflicts/inbox.js";
import { NodeKeys, type KeysOptions } from "../../../conflicts/node-keys.js";
import type { EventSource } from "../events.js";

/** How long the count waits for a member that seems to be up, and does not answer. */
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

/** Each member looks at all its keys with siblings for a count, and merges those that have changed. So counts rest (I640). */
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

/** The cluster without the fields that change all the time, so that a quiet cluster causes no events. */
function clusterOf(node: NodeApi, nowMs: number): object {
  const { members, tombstones, ...view } = node.cluster();
  // All pages get the same events, whatever their tokens may list.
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

/** This time is the difference of two clocks. It is rounded, because otherwise it would differ at each look. */
function roundSecond(ms: number): number {
  return Math.round(ms / 1_000) * 1_000;
}

/**
 * The owners of each partition, as indexes into one list of members. This takes a tenth of the bytes of `GET /v1/ring`.
 */
function ringOf(node: NodeApi): object {
  const places = new Map<string, number>();
  const placeOf = (name: string): number => {
    const place = places.get(name) ?? places.size;
    places.set(name, place);
    return place;
  };
  const owners = node.ringView().partitions.map((partition) => partition.owners.map(placeOf));
  return { members: [...places.keys()], owners };
}
