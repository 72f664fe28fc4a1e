/** Responds to another member's request for a page of the keys that are in conflict on this node. */
import { compareBytes } from "../../base/bytes.js";
import { fail } from "../../base/failure.js";
import { BucketNames, hashOfId, idOf, namesOf } from "../../base/key-id.js";
import { all, wait, type Task } from "../../base/task.js";
import { isConflict, openKinds, openSpan } from "../../ordering/open-entries.js";
import { restOf } from "../../ordering/span.js";
import { conflictStory, contentKindOf } from "../../versions/reading/conflict.js";
import type { ConflictEntry, ListedConflicts, Message, MessageOf } from "../../wire/messages.js";
import { recordOf } from "../replica/held.js";
import { Pacing } from "../replica/pacing.js";
import type { ConflictParts } from "./collaborators.js";
import { disputedIn, type ConflictVerdicts, type Disputed } from "./conflict-verdicts.js";
import { ListedWriters } from "./listed-writers.js";

type Request = MessageOf<"conflicts">;
type Place = Pick<ConflictEntry, "sinceMs" | "id">;

const WRITERS_MAX = 4;
const UNBUILT = fail("overloaded", "this member is still building its order of keys; ask again later").failure;

/** Compares conflicts for a list: by key, or by the time at which the conflict began and then by key. */
export function placesInOrder(order: Request["order"]): (a: Place, b: Place) => number {
  if (order === "key") return (a, b) => compareBytes(a.id, b.id);
  const sign = order === "newest" ? -1 : 1;
  return (a, b) => sign * (a.sinceMs - b.sinceMs) || compareBytes(a.id, b.id);
}

export function* listConflicts(node: ConflictParts, verdicts: ConflictVerdicts, request: Request): Task<Message> {
  const selected = yield* select(node, verdicts, request);
  if (selected === undefined) return { kind: "failed", failure: UNBUILT };
  const { page, ...numbers } = selected;
  const names = new ListedWriters(node);
  const described = yield* all(
    page.map((each) => wait<ConflictEntry | undefined>((done) => describe(node, names, each, done))),
  );
  return { kind: "conflicts-listed", ...numbers, conflicts: described.filter((each) => each !== undefined) };
}

interface Candidate extends Place {
  readonly entry: Uint8Array;
}

interface Selected extends Pick<ListedConflicts, "more" | "counts" | "leftOut"> {
  readonly page: readonly Candidate[];
}

/**
 * Chooses the conflicts of one page, and counts all of them. The sorted index has an entry for each conflict, in the
 * order of keys, and the statistics know their total. So a list by key without a filter reads only its page. Any other
 * list looks at each entry of the bucket once, and sorts only those that may be on the page.
 */
function* select(node: ConflictParts, verdicts: ConflictVerdicts, request: Request): Task<Selected | undefined> {
  const { primitives, stats, clock, order, placements } = node;
  const { bucket, limit, afterId, afterMs, deletes, scope, hashes, untilMs, merges } = request;
  const isFiltered = merges !== undefined || scope === "only" || hashes.length > 0 || untilMs < Number.MAX_SAFE_INTEGER;
  const isDirect = request.order === "key" && !isFiltered && stats.ofEntries.isWhole();
  const compare = placesInOrder(request.order);
  const after = afterId.length === 0 ? undefined : { id: afterId, sinceMs: afterMs };
  const isWanted = filterOf(node, request);
  const judge = verdicts.forList();
  const nowMs = clock.wallMs();
  const counts = new Map<number, number>();
  const others = new Map<number, number>();
  const unchecked = new Map<number, number>();
  // Collects up to one conflict more than the requested page may contain. That extra one shows whether a further page
  // exists.
  let page: Candidate[] = [];
  const whole = openSpan(openKinds.conflict, bucket === "" ? undefined : idOf(primitives, bucket, "", "plain"));
  const span = isDirect ? restOf(whole, openSpan(openKinds.conflict, afterId).from) : whole;
  const walk = new Pacing(clock).inOrder(span, (rest, most, read) => order.read(order.base, rest, most, read));
  for (let step; (!isDirect || page.length <= limit) && (step = yield* walk.next());) {
    const keys = step.entries.map((entry) => disputedIn(entry, nowMs)).filter(isWanted);
    const judged = merges === undefined ? undefined : yield* judge(keys);
    const last = page[limit];
    for (const [at, { entry, open, conflict }] of keys.entries()) {
      const verdict = judged?.[at];
      const each = { id: open.id, sinceMs: verdict ?? conflict.sinceMs, entry };
      if (judged && verdict === undefined) addOne(unchecked, open.partition);
      else if (each.sinceMs > untilMs) continue;
      else if (judged && (verdict === null) !== merges) addOne(others, open.partition);
      else {
        addOne(counts, open.partition);
        if ((!after || compare(each, after) > 0) && (!last || compare(each, last) < 0)) page.push(each);
      }
    }
    page = page.sort(compare).slice(0, limit + 1);
  }
  yield* walk.end();
  if (!walk.isRead) return undefined;
  const more = page.length > limit;
  const hasSeenAll = !isDirect || (after === undefined && !more);
  const totals = hasSeenAll ? counts : stats.conflicts((each) => placements.isOwner(each), deletes, bucket);
  const rest = merges !== undefined && { leftOut: { others: listOf(others), unchecked: listOf(unchecked) } };
  return { page: page.slice(0, limit), more, counts: listOf(totals), ...rest };
}

function addOne(counts: Map<number, number>, partition: number): void {
  counts.set(partition, (counts.get(partition) ?? 0) + 1);
}

function listOf(counts: ReadonlyMap<number, number>): ListedConflicts["counts"] {
  return [...counts].map(([partition, count]) => ({ partition, count }));
}

function filterOf({ primitives, placements, stats }: ConflictParts, request: Request): (key: Disputed) => boolean {
  const { scope, deletes } = request;
  const names = new BucketNames(primitives);
  const hashes = new Set(request.hashes);
  return ({ open: { id, partition }, conflict }) => {
    if (!isConflict(conflict, deletes)) return false;
    if (!placements.isOwner(partition) || !stats.showsConflicts(names.of(id))) return false;
    const isNamed = hashes.size > 0 && hashes.has(hashOfId(primitives, id));
    return scope === "all" || isNamed === (scope === "only");
  };
}

/**
 * Reads a key's record, and builds the entry that describes the key in a list of conflicts. `done` gets undefined if
 * the conflict has been resolved meanwhile.
 */
function describe(
  node: ConflictParts,
  names: ListedWriters,
  candidate: Candidate,
  done: (conflict: ConflictEntry | undefined) => void,
): void {
  const { primitives, placements, replica, states, clock, entryCheck } = node;
  const { id, sinceMs, entry } = candidate;
  const key = placements.keyOf(id);
  replica.read(key, (held) => {
    const state = states.stateOf(recordOf(held));
    const { versions, reason } = conflictStory(namesOf(primitives, id).bucket, state, clock.wallMs());
    if (versions.length < 2) {
      entryCheck.suspect(key, entry);
      return done(undefined);
    }
    const siblings = versions.filter(({ deleted }) => !deleted).length;
    const content = contentKindOf(versions, primitives.text);
    const writers = names.of(id, versions).slice(0, WRITERS_MAX);
    done({ id, siblings, deleted: siblings < versions.length, sinceMs, content, reason, writers });
  });
}
