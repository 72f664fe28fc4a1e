/**
 * The risk report, which answers "what could I lose right now?": combines what each member reports of itself into one
 * view of the cluster (node/admin/risk-report.ts asks the members).
 */
import { shownNames } from "../base/names.js";
import { clockErrorText, durationText, TIED_CLOCKS_ADVICE } from "../base/duration-text.js";
import { WAYS_OUT, WAYS_TO_MEMORY, type Fault, type FaultKind } from "../base/failure.js";
import { buildLine } from "./build-risk.js";
import { certificateLines, type MemberCertificate } from "./certificate-risk.js";
import type { JournalFindings } from "./journal-risk.js";
import type { LinkFindings } from "./link-risk.js";
import { verdictOf, type Verdict } from "./verdict.js";

/** What one member reports of itself. Ages are in milliseconds rather than times, because clocks may differ. */
export interface MemberRisk {
  readonly upMs: number;
  /** The partitions that the member owns but is still syncing, so that its copy may lack writes. */
  readonly filling: readonly number[];
  /** The number of damaged records that wait for repair. */
  readonly damaged: number;
  readonly hints: number;
  readonly oldestHintAgeMs: number;
  readonly tombstones: number;
  readonly oldestTombstone?: OldestDead | undefined;
  /** For each other member, how long ago a comparison of Merkle trees with it last found no difference. */
  readonly compared: readonly { readonly name: string; readonly agoMs: number }[];
  /**
   * What is going wrong on the member, or did recently, such as a full disk or requests that failed inside the node.
   */
  readonly faults: readonly Fault[];
  /**
   * For each strongly consistent or ordered bucket, the number of its keys on this member that no read shows. These
   * keys were written through a member that did not know of the bucket's settings yet, and so were stored as keys of an
   * ordinary bucket, which have other ids.
   */
  readonly strays?: readonly { readonly bucket: string; readonly keys: number }[];
  readonly collections?: readonly CollectionSize[];
  /**
   * Whether too few other members have confirmed that this member's data directory is not an old copy. Until they do,
   * it has no vote in strongly consistent buckets (I360).
   */
  readonly isUnconfirmed?: boolean;
  /**
   * Whether the member is still building its sorted index or a secondary index. Meanwhile it does not count towards the
   * quorum of queries on that index.
   */
  readonly isIndexing?: boolean;
}

/** The number of items under one key of an ordered bucket. Above a few hundred items, the number is an estimate. */
export interface CollectionSize {
  readonly bucket: string;
  readonly key: string;
  readonly items: number;
}

/**
 * The risk report lists this many of the largest *collections*: keys of ordered buckets, ranked by their number of
 * items. Its text mentions only those with at least `NOTABLE_ITEMS` items.
 */
export const COLLECTIONS_NAMED = 5;
const NOTABLE_ITEMS = 100;

/** The tombstone that has waited longest for garbage collection, and `why` it is still there. */
export interface OldestDead {
  readonly bucket: string;
  readonly key: string;
  readonly sort?: string | undefined;
  /** When the tombstone was written, in milliseconds since the epoch. */
  readonly since: number;
  readonly why: string;
}

export interface RiskFacts {
  /** The replication factor N. */
  readonly replicas: number;
  /** How many members a read or write with the default settings needs. */
  readonly quorum: number;
  /** Whether fallbacks accept requests in place of owners that are down. */
  readonly hasFallbacks: boolean;
  /** Whether any bucket or table is strongly consistent. Fallbacks cannot replace the owners of its keys. */
  readonly hasConsistent: boolean;
  readonly members: readonly {
    readonly name: string;
    readonly status: string;
    readonly clockAheadMs: number;
    /** Why the node that makes the report cannot connect to this member. */
    readonly obstacle?: string | undefined;
    readonly isSlow?: boolean;
  }[];
  /**
   * Whether the live members' clocks disagree without a majority for any time, so that no clock is known to be the
   * wrong one.
   */
  readonly areClocksTied?: boolean;
  /**
   * The report names some keys, such as that of the oldest tombstone. This function hides such a name if the reader of
   * the report has no permission to list it.
   */
  readonly shown?: <T extends OldestDead | CollectionSize>(about: T) => T;
  /** The names of each partition's owners, indexed by the partition's number. */
  readonly owners: readonly (readonly string[])[];
  /**
   * For each partition, the sets of owners in each of which a strongly consistent write needs a majority. There are two
   * sets while the partition changes owners. The sets include removed members.
   */
  readonly voters: readonly (readonly (readonly string[])[])[];
  /** Each member's report, by its name. Members that did not respond are missing. */
  readonly said: ReadonlyMap<string, MemberRisk>;
  /** The members for which rebalancing is waiting, and a message that says so. */
  readonly waiting?: { readonly names: readonly string[]; readonly text: string } | undefined;
  /** The number of keys with several concurrent values, or undefined if it could not be determined. */
  readonly conflicts: number | undefined;
  /**
   * How many of the keys counted in `conflicts` need someone to resolve them, if that is known. The others merge
   * automatically.
   */
  readonly undecided?: number | undefined;
  readonly certificates?: readonly MemberCertificate[];
  /** Each member's JSON report on the progress of building its sorted index. */
  readonly builds?: ReadonlyMap<string, string>;
  readonly journals?: JournalFindings;
  readonly links?: LinkFindings;
  readonly nowMs: number;
  /** A partition is reported as a risk if anti-entropy has not compared its replicas for this long. */
  readonly comparedStaleMs: number;
  /** A tombstone is reported as a risk if it has waited for garbage collection for longer than this. */
  readonly tombstoneOldMs: number;
}

export interface RiskView {
  /**
   * Whether nothing is at risk. Conflicts do not count as a risk, because all their versions are kept until a person or
   * a program resolves them.
   */
  readonly ok: boolean;
  /** A summary of whether reads and writes are working, and what to do. */
  readonly verdict?: Verdict | undefined;
  /** One line for each risk, or a line saying that nothing is at risk. If there are conflicts, the last line tells how many. */
  readonly lines: readonly string[];
  /** The members that did not respond. */
  readonly membersDown: readonly string[];
  /**
   * Members that are up, but do not count towards some quorums yet, for example because they are still syncing
   * partitions or building an index. Absent if there is no such member.
   */
  readonly membersCatchingUp?: readonly string[] | undefined;
  /**
   * Members that responded, but are much slower than the others. They do not make `ok` false. Absent if there is no
   * such member.
   */
  readonly membersSlow?: readonly string[] | undefined;
  /** Members that are close to their memory limit, if there are any. The HTTP API adds them. */
  readonly membersShortOfMemory?: readonly string[] | undefined;
  /** Subscriptions whose changes are not being handled, as `bucket/name`, if there are any. The HTTP API adds them. */
  readonly subscriptionsStuck?: readonly string[] | undefined;
  /** The links to other sites that lag or have stopped. Absent if there is no such link. */
  readonly linksAtRisk?: readonly string[] | undefined;
  /**
   * Whether nothing is at risk apart from links to other sites that lag or have stopped. Absent if there is no such
   * link.
   */
  readonly okWithoutLinks?: boolean | undefined;
  /** The members for which rebalancing is waiting. Absent if it waits for none. */
  readonly waitingFor?: readonly string[] | undefined;
  /** Members whose wall clock differs from that of most others; `aheadMs` is negative for a clock that is behind. */
  readonly wrongClocks: readonly { readonly name: string; readonly aheadMs: number }[];
  readonly underReplicated: {
    /** Partitions with fewer than N replicas that are live and synced. */
    readonly partitions: number;
    /** The lowest number of live and synced replicas that any partition has, or null if every partition has N. */
    readonly fewest: number | null;
    /** The partition with the fewest live and synced replicas, or null if every partition has N. */
    readonly partition: number | null;
  };
  readonly hints: { readonly count: number; readonly oldestAgeMs: number | null; readonly on: string | null };
  readonly compared: {
    /** The number of partitions in which anti-entropy has not compared some pair of live owners for too long. */
    readonly stale: number;
    /** The longest time since two live owners of a partition were compared; null if no partition has two. */
    readonly longestAgoMs: number | null;
  };
  readonly tombstones: { readonly count: number; readonly oldest: (OldestDead & { readonly on: string }) | null };
  /** The number of keys with several concurrent values, or null if it could not be determined. */
  readonly conflicts: number | null;
  /**
   * How many of the keys counted in `conflicts` need someone to resolve them. Absent if their versions were not merged
   * to find out.
   */
  readonly undecided?: number | undefined;
  /**
   * In an ordered bucket, one key holds a *collection* of items, each under its own sort key. These are the collections
   * with the most items, the largest first. Absent if there are no items.
   */
  readonly collections?: readonly CollectionSize[] | undefined;
  readonly damaged: number;
  /** The members' current faults, and those of the last hour. */
  readonly faults: readonly (Fault & { readonly on: string })[];
  /**
   * The certificate status of each responding member that uses TLS, sorted by expiry time.
   */
  readonly certificates?: readonly MemberCertificate[] | undefined;
}

export type ConflictCounts = Pick<RiskFacts, "conflicts" | "undecided">;

export function assessRisk(facts: RiskFacts): RiskView {
  const { members, said, conflicts, areClocksTied, shown = (about) => about } = facts;
  const membersDown = members.filter(({ name }) => !said.has(name)).map(({ name }) => name);
  const wrongClocks = members.flatMap(({ name, clockAheadMs: aheadMs }) =>
    aheadMs === 0 || areClocksTied ? [] : [{ name, aheadMs }],
  );
  const underReplicated = underReplicatedOf(facts);
  const hints = hintsOf(facts);
  const compared = comparedOf(facts);
  const { count, oldest } = tombstonesOf(facts);
  const tombstones = { count, oldest: oldest && shown(oldest) };
  const damaged = sum(said.values(), (member) => member.damaged);
  const collections = largestCollections(facts).map(shown);
  const membersCatchingUp = [...said.keys()].filter((name) => catchingUpLines(facts, name).length > 0);
  const membersSlow = members.filter(({ name, isSlow }) => isSlow === true && said.has(name)).map(({ name }) => name);
  const view = {
    membersDown,
    ...(membersCatchingUp.length > 0 && { membersCatchingUp }),
    ...(membersSlow.length > 0 && { membersSlow }),
    ...(facts.waiting && { waitingFor: facts.waiting.names }),
    wrongClocks,
    underReplicated,
    hints,
    compared,
    tombstones,
    conflicts: conflicts ?? null,
    ...(facts.undecided !== undefined && { undecided: facts.undecided }),
    ...(collections.length > 0 && { collections }),
    damaged,
    faults: [...said].flatMap(([on, member]) => member.faults.map((fault) => ({ ...fault, on }))),
    certificates: facts.certificates ?? [],
  };
  const own = [...linesOf(facts, view), ...(facts.journals?.risks ?? [])];
  const { links } = facts;
  const risks = [...own, ...(links?.risks ?? [])];
  const linksAtRisk = links?.atRisk ?? [];
  const ok = risks.length === 0;
  const membersWith = (fault: FaultKind): string[] =>
    view.faults.filter(({ kind, isLasting }) => kind === fault && isLasting).map(({ on }) => on);
  const hasMajoritiesWithout = (names: readonly string[]): boolean =>
    hasMajorities({ ...facts, said: new Map([...said].filter(([name]) => !names.includes(name))) });
  const full = membersWith("disk-full");
  const outOfMemory = membersWith("memory-full");
  const verdict = verdictOf({
    isAtRisk: !ok,
    replicas: facts.replicas,
    quorum: facts.quorum,
    hasFallbacks: facts.hasFallbacks,
    up: [...said.keys()],
    down: membersDown,
    fewest: underReplicated.fewest ?? facts.replicas,
    full,
    outOfMemory,
    hasConsistent: facts.hasConsistent,
    isLinkBehind: linksAtRisk.length > 0,
    hasMajorities: hasMajorities(facts),
    hasMajoritiesWithRoom: hasMajoritiesWithout(full),
    hasMajoritiesForNewKeys: hasMajoritiesWithout([...full, ...outOfMemory]),
  });
  return {
    ok,
    verdict,
    lines: [
      ...(ok ? [allIsWell(facts, view)] : risks),
      ...membersSlow.map(slowLine),
      ...(links?.notes ?? []),
      ...(facts.journals?.notes ?? []),
      ...strayLines(facts),
      ...collectionLine(collections),
      ...conflictLine(view),
    ],
    ...view,
    ...(linksAtRisk.length > 0 && { linksAtRisk, okWithoutLinks: own.length === 0 }),
  };
}

/**
 * Counts the partitions that have fewer than N live replicas, and finds the worst one. A replica counts as live if its
 * member has responded and is not still syncing the partition.
 */
function underReplicatedOf({ owners, replicas, said }: RiskFacts): RiskView["underReplicated"] {
  const filling = new Map([...said].map(([name, member]) => [name, new Set(member.filling)]));
  let partitions = 0;
  let fewest: number | null = null;
  let worst: number | null = null;
  for (const [partition, names] of owners.entries()) {
    const live = names.filter((name) => filling.get(name)?.has(partition) === false).length;
    if (live >= replicas) continue;
    partitions++;
    if (fewest !== null && live >= fewest) continue;
    fewest = live;
    worst = partition;
  }
  return { partitions, fewest, partition: worst };
}

/**
 * Whether every partition has enough voting owners for strongly consistent writes, by the rules of
 * node/consensus/voting-rights.ts. A restarted member does not vote until others have confirmed that its data directory
 * is not an old copy. Nor does it vote while it syncs the partition. But a new owner of a moving partition may vote
 * while it syncs, because a majority of the old owners must agree too.
 */
function hasMajorities({ owners, voters, said }: RiskFacts): boolean {
  const confirmed = [...said].filter(([, { isUnconfirmed }]) => isUnconfirmed !== true);
  const filling = new Map(confirmed.map(([name, member]) => [name, new Set(member.filling)]));
  return voters.every((sets, partition) => {
    const votes = (name: string): boolean =>
      owners[partition]?.includes(name) === true ? filling.get(name)?.has(partition) === false : filling.has(name);
    return sets.every((set) => 2 * set.filter(votes).length > set.length);
  });
}

function hintsOf({ said }: RiskFacts): RiskView["hints"] {
  let oldest: { readonly on: string; readonly ageMs: number } | undefined;
  for (const [on, { hints, oldestHintAgeMs: ageMs }] of said) {
    if (hints > 0 && ageMs >= (oldest?.ageMs ?? 0)) oldest = { on, ageMs };
  }
  const count = sum(said.values(), ({ hints }) => hints);
  return { count, oldestAgeMs: oldest?.ageMs ?? null, on: oldest?.on ?? null };
}

function comparedOf({ owners, said, comparedStaleMs }: RiskFacts): RiskView["compared"] {
  const ages = new Map(
    [...said].map(([name, { compared }]) => [name, new Map(compared.map((c) => [c.name, c.agoMs]))]),
  );
  /**
   * How long ago anti-entropy last found two members in sync. If it never did, this is the time for which both have
   * been up.
   */
  const agoOf = (a: string, b: string): number => {
    const x = said.get(a);
    const y = said.get(b);
    if (x === undefined || y === undefined) return 0;
    const known = Math.min(ages.get(a)?.get(b) ?? Infinity, ages.get(b)?.get(a) ?? Infinity);
    return known === Infinity ? Math.min(x.upMs, y.upMs) : known;
  };
  let stale = 0;
  let longestAgoMs: number | null = null;
  for (const names of owners) {
    const live = names.filter((name) => said.has(name));
    let agoMs: number | null = null;
    for (const [i, a] of live.entries()) for (const b of live.slice(i + 1)) agoMs = Math.max(agoMs ?? 0, agoOf(a, b));
    if (agoMs === null) continue;
    if (agoMs > comparedStaleMs) stale++;
    longestAgoMs = Math.max(longestAgoMs ?? 0, agoMs);
  }
  return { stale, longestAgoMs };
}

function tombstonesOf({ said }: RiskFacts): RiskView["tombstones"] {
  let oldest: RiskView["tombstones"]["oldest"] = null;
  for (const [on, { oldestTombstone }] of said) {
    if (oldestTombstone === undefined || (oldest !== null && oldest.since <= oldestTombstone.since)) continue;
    oldest = { ...oldestTombstone, on };
  }
  return { count: sum(said.values(), ({ tombstones }) => tombstones), oldest };
}

type Findings = Omit<RiskView, "ok" | "lines">;

function linesOf(facts: RiskFacts, found: Findings): string[] {
  const { membersDown, underReplicated, hints, compared, tombstones, conflicts, damaged } = found;
  const { nowMs, replicas, members } = facts;
  const lines: string[] = [];
  if (membersDown.length > 0) lines.push(`${membersDown.join(", ")} ${membersDown.length === 1 ? "is" : "are"} down`);
  for (const { name, obstacle } of members)
    if (obstacle !== undefined && membersDown.includes(name)) lines.push(`connections to ${name} fail: ${obstacle}`);
  if (facts.areClocksTied === true) lines.push(...tiedClocksLine(facts));
  if (facts.waiting !== undefined) lines.push(facts.waiting.text);
  for (const { name, aheadMs } of found.wrongClocks)
    lines.push(`the clock of ${name} is ${clockErrorText(aheadMs)}; correct it`);
  if (underReplicated.partitions > 0) {
    const { partitions, fewest, partition } = underReplicated;
    const why =
      members.length < replicas ? `: the cluster has ${counted(members.length, "member", "members")}, add some` : "";
    lines.push(
      `${partitions} of ${facts.owners.length} partitions have fewer than ${replicas} live replicas; partition ${partition} has ${fewest}${why}`,
    );
  }
  for (const name of facts.said.keys()) lines.push(...catchingUpLines(facts, name));
  if (hints.oldestAgeMs !== null) {
    lines.push(
      `${counted(hints.count, "hint waits", "hints wait")} to be handed over; the oldest, on ${hints.on}, for ${durationText(hints.oldestAgeMs)}`,
    );
  }
  if (compared.stale > 0) {
    lines.push(
      `${counted(compared.stale, "partition has", "partitions have")} replicas that were not compared for up ` +
        `to ${durationText(compared.longestAgoMs ?? 0)}; see kvorum repair`,
    );
  }
  const { oldest } = tombstones;
  if (oldest !== null && nowMs - oldest.since > facts.tombstoneOldMs) {
    lines.push(
      `a tombstone has waited ${durationText(nowMs - oldest.since)} for garbage collection ` +
        `(${shownNames(oldest)}, on ${oldest.on}): ${oldest.why}`,
    );
  }
  if (conflicts === null) lines.push("the number of keys in conflict could not be determined");
  if (damaged > 0)
    lines.push(
      `${counted(damaged, "damaged record waits", "damaged records wait")} to be repaired from other replicas`,
    );
  for (const fault of found.faults) lines.push(faultText(fault));
  for (const certificate of found.certificates ?? []) lines.push(...certificateLines(certificate, nowMs));
  return lines;
}

function tiedClocksLine({ members, said }: RiskFacts): string[] {
  const heard = members.filter(({ name, clockAheadMs }) => said.has(name) || clockAheadMs !== 0);
  heard.sort((a, b) => a.clockAheadMs - b.clockAheadMs);
  const first = heard[0];
  const last = heard.at(-1);
  if (first === undefined || last === undefined || (first.clockAheadMs === 0 && last.clockAheadMs === 0)) return [];
  const finding =
    first === last
      ? `the clock of ${first.name} differs from the cluster's time by ${durationText(Math.abs(first.clockAheadMs))}`
      : `the clocks of ${first.name} and ${last.name} differ by ${durationText(last.clockAheadMs - first.clockAheadMs)}`;
  return [`${finding}; ${TIED_CLOCKS_ADVICE}`];
}

/**
 * The lines of the risk report about a member that is running, but does not count towards some quorums yet. They say
 * which requests are affected, and why.
 */
function catchingUpLines({ said, owners, hasConsistent, builds }: RiskFacts, name: string): string[] {
  const { filling, isUnconfirmed, isIndexing } = said.get(name) as MemberRisk;
  const lines: string[] = [];
  const count = filling.filter((partition) => owners[partition]?.includes(name) === true).length;
  if (count > 0) {
    const partitions = counted(count, "partition", "partitions");
    lines.push(
      `${name} does not count as a replica of ${partitions} until it has caught up with all their other replicas`,
    );
  }
  if (hasConsistent && isUnconfirmed === true)
    lines.push(
      `${name} has no vote in consistent buckets and tables until half of the other members have confirmed its start`,
    );
  if (isIndexing === true) lines.push(buildLine(name, builds?.get(name)));
  return lines;
}

/**
 * The line of the report for a slow member. Such a member still stores every write, so it is not a risk: `ok` stays
 * true, and a check of the report does not block the restart that may cure it (I1440).
 */
function slowLine(name: string): string {
  return (
    `${name} is slow: it responds much later than the other members, so requests avoid it where they can; ` +
    "check its CPU, swap, disk and network"
  );
}

/**
 * The lines of the risk report about keys that no read shows. They belong to a strongly consistent or ordered bucket,
 * but were stored as keys of an ordinary one, by a member that did not know of the bucket's settings yet. They do not
 * count as a risk (`ok` stays true), because an operator can do nothing to make them safer.
 */
function strayLines({ said }: RiskFacts): string[] {
  const most = new Map<string, number>();
  for (const { bucket, keys } of [...said.values()].flatMap(({ strays = [] }) => strays))
    most.set(bucket, Math.max(keys, most.get(bucket) ?? 0));
  return [...most].map(
    ([bucket, keys]) =>
      `the bucket ${bucket} has at least ${counted(keys, "key", "keys")} that no read shows, written through a member that was cut off when the bucket was created; the members' logs name them ("stray key")`,
  );
}

function largestCollections({ said }: RiskFacts): CollectionSize[] {
  const all = [...said.values()].flatMap(({ collections = [] }) => collections).sort((a, b) => a.items - b.items);
  const byName = new Map(all.map((each) => [shownNames(each), each]));
  return [...byName.values()].sort((a, b) => b.items - a.items).slice(0, COLLECTIONS_NAMED);
}

/**
 * The line of the report that names the largest collections. They are not a risk, but worth knowing: a collection stays
 * on the owners of one key, so adding members does not spread its load.
 */
function collectionLine(collections: readonly CollectionSize[]): string[] {
  const named = collections
    .filter(({ items }) => items >= NOTABLE_ITEMS)
    .map(({ bucket, key, items }) => `${bucket}/${key.replace(/^(.{60}).+/su, "$1…")} (about ${items} items)`);
  return named.length === 0
    ? []
    : [`the largest collections, which cannot be spread over more members: ${named.join(", ")}`];
}

function conflictLine({ conflicts, undecided }: Findings): string[] {
  if (conflicts === null || conflicts === 0) return [];
  const several = `${counted(conflicts, "key has", "keys have")} several versions`;
  if (!undecided) return [`${several}${undecided === 0 ? ", which merge automatically" : ""}; see kvorum conflicts`];
  const keys = counted(undecided, "key is in conflict and waits", "keys are in conflict and wait");
  const rest =
    conflicts > undecided
      ? `, and ${counted(conflicts - undecided, "merges automatically", "merge automatically")}`
      : "";
  return [`${keys} to be resolved${rest}; see kvorum conflicts`];
}

function faultText({ kind, count, agoMs, id, isLasting, on }: Fault & { readonly on: string }): string {
  const last = `the last ${durationText(agoMs)} ago (${id} in its log)`;
  switch (kind) {
    case "disk-full":
      return isLasting
        ? `the disk of ${on} is full, and it stores nothing new: ${WAYS_OUT}`
        : `the disk of ${on} was full until ${durationText(agoMs)} ago; other members are sending what it missed`;
    case "memory-full":
      return isLasting
        ? `the memory of ${on} is full, and it stores no new keys: ${WAYS_TO_MEMORY}`
        : `the memory of ${on} was full until ${durationText(agoMs)} ago; other members are sending what it missed`;
    case "request-failed":
      return (
        `${counted(count, "request", "requests")} to ${on} failed because of a fault in the node or its disk, ` +
        `${last}`
      );
    case "message-failed":
      return `${on} could not handle ${counted(count, "message", "messages")}, ${last}`;
    case "fact-skipped":
      return `${on} has cluster metadata that it can't read, and continues without it (${id} in its log)`;
    case "majority-lost":
      return (
        `consistent buckets and tables may have lost acknowledged writes: ${on} has refilled ` +
        `${counted(count, "partition", "partitions")} of which most replicas had lost their data, ${last}`
      );
  }
}

function allIsWell({ said, replicas }: RiskFacts, { compared, conflicts }: Findings): string {
  const ago = compared.longestAgoMs === null ? "" : `, all compared within ${durationText(compared.longestAgoMs)}`;
  return `nothing is at risk: ${said.size} members up, every partition on ${replicas} live replicas, no hints${conflicts === 0 ? ", no conflicts" : ""}${ago}`;
}

function counted(count: number, one: string, many: string): string {
  return `${count} ${count === 1 ? one : many}`;
}

function sum<T>(items: Iterable<T>, of: (item: T) => number): number {
  let total = 0;
  for (const item of items) total += of(item);
  return total;
}
