/**
 * Answers another member's request for a page of the keys in conflict on this node. They come from an index in memory
 * that every write updates.
 */
import { compareBytes } from "../../base/bytes.js";
import { namesOf } from "../../base/key-id.js";
import { conflictStory, contentKindOf } from "../../versions/reading/conflict.js";
import type { ConflictEntry, ListedConflicts, Message, MessageOf } from "../../wire/messages.js";
import { recordOf } from "../replica/held.js";
import type { Conflict, ConflictFacts, SeveralVersions } from "../replica/partition-stats.js";
import type { ServiceParts } from "./collaborators.js";

type Request = MessageOf<"conflicts">;
type Place = Pick<ConflictEntry, "sinceMs" | "id">;

const WRITERS_MAX = 4;

/** Orders keys by the time at which the conflict began, and by name where the times are equal. */
export function placesInOrder(order: Request["order"]): (a: Place, b: Place) => number {
  if (order === "key") return (a, b) => compareBytes(a.id, b.id);
  const sign = order === "newest" ? -1 : 1;
  return (a, b) => sign * (a.sinceMs - b.sinceMs) || compareBytes(a.id, b.id);
}

export function listConflicts(node: ServiceParts, request: Request, answer: (message: Message) => void): void {
  const { page, more, counts } = select(node, request);
  let waiting = page.length;
  const conflicts: (ConflictEntry | undefined)[] = [];
  const end = (): void => answer({ kind: "conflicts-listed", more, counts, conflicts: conflicts.filter(isThere) });
  if (waiting === 0) return end();
  for (const [at, { key, live, deleted, sinceMs }] of page.entries()) {
    factsOf(node, key, (facts) => {
      // `facts` is undefined if the conflict was resolved after the page was selected: then the list leaves the key
      // out.
      conflicts[at] = facts && { id: key.id, siblings: live, deleted, sinceMs, ...facts };
      if (--waiting === 0) end();
    });
  }
}

interface Selected extends Pick<ListedConflicts, "more" | "counts"> {
  readonly page: readonly Conflict[];
}

/** Looks at each conflict once. Only those that may be on the page are sorted. */
function select(node: ServiceParts, request: Request): Selected {
  const { stats, clock } = node;
  const { order, limit, afterId, afterMs, deletes } = request;
  const compare = placesInOrder(order);
  const after = afterId.length === 0 ? undefined : { id: afterId, sinceMs: afterMs };
  const isListed = filterOf(node, request);
  const counts = new Map<number, number>();
  let page: (Conflict & Place)[] = [];
  let more = false;
  let last: Place | undefined;
  const cut = (): void => {
    page.sort(compare);
    more ||= page.length > limit;
    page = page.slice(0, limit);
    if (page.length === limit) last = page.at(-1);
  };
  const owned = (partition: number): boolean => node.placements.isOwner(partition);
  for (const conflict of stats.conflicts(owned, clock.wallMs(), deletes)) {
    if (!isListed(conflict)) continue;
    const { partition, key, live, deleted, sinceMs } = conflict;
    counts.set(partition, (counts.get(partition) ?? 0) + 1);
    const place = { partition, key, live, deleted, sinceMs, id: key.id };
    if (after !== undefined && compare(place, after) <= 0) continue;
    if (last !== undefined && compare(place, last) > 0) {
      more = true;
      continue;
    }
    page.push(place);
    if (page.length >= 2 * limit) cut();
  }
  cut();
  return { page, more, counts: [...counts].map(([partition, count]) => ({ partition, count })) };
}

function filterOf({ primitives }: ServiceParts, request: Request): (conflict: Conflict) => boolean {
  const { bucket, untilMs, scope } = request;
  const prefix = new Uint8Array(bucket.length * 3 + 1);
  const size = bucket === "" ? 0 : primitives.text.encodeInto(`${bucket}/`, prefix, 0);
  const hashes = new Set(request.hashes);
  return ({ key, sinceMs }) => {
    if (sinceMs > untilMs) return false;
    if (scope !== "all" && hashes.has(key.hash) !== (scope === "only")) return false;
    for (let i = 0; i < size; i++) if (key.id[i] !== prefix[i]) return false;
    return true;
  };
}

/**
 * Reads what the list shows of a key's versions. The result is cached until the key changes, so that repeated lists do
 * not read its record again.
 */
function factsOf(node: ServiceParts, key: SeveralVersions, done: (facts: ConflictFacts | undefined) => void): void {
  if (key.facts !== undefined) return done(key.facts);
  node.replica.read(node.placements.keyOf(key.id), (held) => {
    const record = recordOf(held);
    if (record === undefined) return done(undefined);
    const { bucket } = namesOf(node.primitives, key.id);
    const { versions, reason } = conflictStory(bucket, node.states.decode(record.body), node.clock.wallMs());
    const names = new Set(versions.flatMap(({ origin }) => origin.writer ?? []));
    const content = contentKindOf(versions, node.primitives.text);
    const facts = { content, reason, writers: [...names].slice(0, WRITERS_MAX) };
    if (key.versions.every(({ expiresAtMs }) => expiresAtMs === Infinity)) key.facts = facts;
    done(facts);
  });
}

function isThere<T>(entry: T | undefined): entry is T {
  return entry !== undefined;
}
