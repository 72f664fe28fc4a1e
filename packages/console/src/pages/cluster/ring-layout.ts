/** Where each copy of each partition is drawn on the ring. Without a page, so that it can be tested alone. */
import type { LiveCluster, LiveRing } from "../../data/types.js";

/**
 * Partitions with the same owners are drawn next to each other. Their numbers come from hashes and mean nothing to
 * people.
 */
export interface Group {
  /** Track numbers. */
  readonly tracks: readonly number[];
  /** How many partitions. */
  readonly size: number;
  /** The position of the first one. */
  readonly from: number;
  /** Copies that can be reached. */
  readonly live: number;
}

export interface Track {
  /** A member, or a zone where there are too many members for a track each. */
  readonly name: string;
  readonly isDown: boolean;
  readonly isSlow: boolean;
}

export interface RingLayout {
  readonly tracks: readonly Track[];
  readonly groups: readonly Group[];
  readonly partitions: number;
}

const TRACKS_MAX = 12;

export function layoutOf(cluster: Pick<LiveCluster, "members">, ring: LiveRing): RingLayout {
  const { members } = cluster;
  const isByZone = members.length > TRACKS_MAX;
  const down = new Set(members.filter(({ status }) => status === "down").map(({ name }) => name));
  const zoneOf = new Map(members.map(({ name, zone }) => [name, zone]));
  const names = isByZone ? [...new Set(members.map(({ zone }) => zone))] : members.map(({ name }) => name);
  const tracks = names.map((name) => ({
    name,
    isDown: isByZone ? members.every((member) => member.zone !== name || down.has(member.name)) : down.has(name),
    isSlow: !isByZone && members.some((member) => member.name === name && member.slow === true),
  }));

  const sizes = new Map<string, { tracks: number[]; size: number; live: number }>();
  for (const places of ring.owners) {
    const owners = places.map((place) => ring.members[place] ?? "");
    const tracksOf = [...new Set(owners.map((owner) => names.indexOf(isByZone ? (zoneOf.get(owner) ?? "") : owner)))];
    const live = owners.filter((owner) => !down.has(owner)).length;
    const shown = tracksOf.filter((track) => track >= 0).sort((a, b) => a - b);
    const name = `${live} ${shown.join()}`;
    const group = sizes.get(name);
    if (group === undefined) sizes.set(name, { tracks: shown, size: 1, live });
    else group.size++;
  }
  // Partitions that lack a copy come first. The others are ordered by their owners, so that the tracks have few gaps.
  const sorted = [...sizes.values()].sort((a, b) => a.live - b.live || compare(a.tracks, b.tracks));
  let from = 0;
  const groups = sorted.map((group) => {
    const placed = { ...group, from };
    from += group.size;
    return placed;
  });
  return { tracks, groups, partitions: ring.owners.length };
}

function compare(a: readonly number[], b: readonly number[]): number {
  const at = a.findIndex((track, place) => track !== b[place]);
  return at === -1 ? a.length - b.length : (a[at] ?? 0) - (b[at] ?? 0);
}
