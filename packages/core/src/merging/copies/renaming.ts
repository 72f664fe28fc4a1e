/**
 * Renames the actors in the clocks and change records of a key's versions. An import or an undo writes copies of
 * versions, which need the history of the originals, but must not reuse their real dots. A merge only asks which clock
 * covers which dot, so it finds the same result after the renaming. The new actors, here X0 to X3, belong to a made-up
 * lifetime that no node has:
 *
 *     Ada's clock   A: 1, B: 1     becomes   X0: 1, X1: 1, X2: 1
 *     Bob's clock   A: 1, C: 1     becomes   X0: 1, X1: 1, X3: 1
 *
 * X0 is an extra event that marks the start of the copies' history. The marks in the records are renamed in the same
 * way.
 */
import { sharedLimits } from "../../base/limits.js";
import { compareActors, COPIED_INSTANCE, formatActor, isStartOfCopy } from "../../versions/actor.js";
import type { Actor, Dot, Lifetime } from "../../versions/actor.js";
import { vectorBytes } from "../../versions/vector-codec.js";
import { VersionVector } from "../../versions/version-vector.js";
import { withFront } from "../record/codec.js";
import { encodedWhole } from "../record/fitting.js";
import { NO_MARKS, unionOf, type Marks } from "../record/marks.js";
import { withMarks } from "../record/provenance.js";
import { eachEntry, type ChangeNode, type Lineage, type PathEntry } from "../record/record.js";
import { isBlindPut } from "../record/release-0.2.js";
import type { Hashing, MergeVersion } from "../types.js";
import { mayBeShortened } from "../record/contents.js";
import { writerSpans } from "../record/writers.js";
import { isBeforeAllWrites } from "../read/copied-clocks.js";
import { Recreations, type Descendant } from "../read/recreations.js";
import { CREATED, REVIVED } from "../record/lineage.js";
import { recordsForReaders } from "./for-readers.js";

export interface Renamed {
  /**
   * The version's vector clock, with made-up actors in place of the real ones. An import or an undo stores a copy of
   * the version as a new write, which needs this history for merges, but must not reuse real dots.
   */
  readonly past: VersionVector;
  /**
   * The version's change record, with its actors renamed. A record normally refers to its own version's dot and
   * timestamp by placeholders. This one spells them out, so it stays valid when an import stores it in a new version
   * with another dot.
   */
  readonly changes: Uint8Array;
}

/**
 * Limits on the number of actors and dots in the vector clocks and change records of imported versions. An import file
 * may be forged, and must not cause unbounded work.
 */
const ACTORS_MAX = 8_192;
const DOTS_BEYOND_BYTES = 65_536;

/**
 * A made-up first write, which precedes all other writes in the clocks of imported or restored versions. In a change
 * record, an empty list of dots means "before all writes". In the record of an imported version, this dot replaces each
 * such empty list.
 *
 * Every clock covers an empty list. So the imported version and a version that knows nothing of the import would seem
 * to have started from the same empty key. A merge would then add their counters, although both may include the same
 * increments. That other version's clock does not cover this dot, so the merge sees that the two have no known common
 * start, and does not add them.
 */
function startOf({ boot, birth }: Lifetime): Dot {
  return { actor: { instance: COPIED_INSTANCE, boot, birth, chain: 0 }, n: 1 };
}

/**
 * An import or an undo stores copies of versions as new writes. To merge as the originals did, the copies need the
 * originals' clocks and change records, but they must not reuse real dots. So this returns each version's clock and
 * record with made-up actors in place of the real ones. An export stores the same form. The new actors belong to
 * `lifetime`, which the caller has made up, and which no node has.
 *
 * Undefined if the versions have no information about their common ancestor, or if the new clocks would be too large
 * for a key. `lineage` is that of the copies, if they get a key.
 */
export function renamed(
  versions: readonly MergeVersion[],
  lifetime: Lifetime,
  hashing: Hashing,
  lineage?: Lineage,
): Renamed[] | undefined {
  const { text } = hashing;
  const clocks = versions.map(({ clock }) => clock);
  const common = clocks.reduce((a, b) => a.intersection(b));
  const haveAncestor = common.isEmpty ? clocks.some(mayBeShortened) : !isBeforeAllWrites(common);
  // `isPlain` is true for a version that tells a merge nothing about what its write has changed. If that holds for all
  // versions, their clocks and records are not worth exporting or importing.
  //
  // A version without a change record normally tells nothing. The exception is a put whose writer had not read the key.
  // That writer cannot have incremented any counters in the value, so a merge knows that they were set.
  const isPlain = (version: MergeVersion): boolean => version.changes === undefined && !isBlindPut(version);
  if (haveAncestor && versions.every(isPlain)) return undefined;
  const roots = recordsForReaders(versions, hashing);
  const columns = columnsOf(versions, roots);
  if (columns === undefined) return undefined;

  const start = startOf(lifetime);
  const needed = neededOf(columns);
  const unnamed = haveAncestor && needed.every(({ seen }) => seen.includes(0)) ? 1 : 0;
  const pasts = versions.map((_, at) =>
    vectorOf(start.actor, [1, ...needed.map(({ seen }) => seen[at] as number), unnamed]),
  );
  const isTooLarge = vectorBytes(pasts.reduce((a, b) => a.union(b))) > 0.8 * sharedLimits.vectorBytesMax;
  if (isTooLarge || pasts.some(isBeforeAllWrites)) return undefined;
  const names = new Names(start, needed);
  // The copies' made-up dots cannot tell a document from its predecessor, so their records state which is which.
  const { all, current } = new Recreations(versions, (version) => roots[versions.indexOf(version)] as ChangeNode);
  const lineageAt = (at: number): Lineage | undefined =>
    current.length === all.length ? lineage : current.includes(all[at] as Descendant) ? CREATED : REVIVED;
  return roots.map((root, at) => {
    const copy = names.node(root, true);
    copy.lineage = lineageAt(at);
    const version = versions[at] as MergeVersion;
    const valueBytes = version.value.length;
    const record = encodedWhole(copy, { newest: newestIn(copy), valueBytes, text });
    const changes = withFront(copy, record, writerSpans(copy, [version], text), { valueBytes, text });
    return { past: pasts[at] as VersionVector, changes };
  });
}

/**
 * One actor in the histories of the versions that are copied. `seen` has, for each version, the actor's counter in that
 * version's vector clock.
 */
interface Column {
  readonly actor: Actor;
  readonly seen: readonly number[];
  /** Whether `actor` appears in the change record of one of the versions that are being exported or imported. */
  readonly isNamed: boolean;
}

/**
 * Lists, sorted, the actors in the clocks and change records (`roots`) of the versions that are being exported or
 * imported. Undefined if there are more than `ACTORS_MAX`, or if the records name far more dots than their size
 * explains.
 *
 * A vector clock is run-length encoded: consecutively numbered actors with equal counters take one entry. A merge
 * cannot tell such actors apart, and there may be very many. So only the first actor of each run is listed, unless a
 * change record mentions the others.
 */
function columnsOf(versions: readonly MergeVersion[], roots: readonly ChangeNode[]): Column[] | undefined {
  const named = new Set<Actor>();
  let room = versions.reduce((sum, { value, changes }) => sum + 4 * (value.length + (changes?.length ?? 0)), 0);
  room += DOTS_BEYOND_BYTES;
  const note = (marks: Marks = NO_MARKS): void => {
    if ((room -= marks.length) >= 0) for (const { actor } of marks) named.add(actor);
  };
  const visit = ({ marks, removals, earlier, tally, provenance }: PathEntry): void => {
    for (const each of [marks, removals, tally?.base, tally?.assigned?.marks, tally?.totals.map(({ dot }) => dot)])
      note(each);
    for (const { since } of earlier) note(since);
    if (provenance !== undefined) withMarks(provenance, (each) => (note(each), each));
  };
  for (const root of roots) eachEntry(root, visit);

  const actors = new Map<string, Actor>();
  for (const { instance, boot, birth, runs } of versions.flatMap(({ clock }) => clock.lifetimes)) {
    for (let at = 0, chain = 0; at <= runs.length; chain += runs[at] ?? 0, at += 2) {
      const actor = { instance, boot, birth, chain };
      actors.set(formatActor(actor), actor);
    }
  }
  for (const actor of named) actors.set(formatActor(actor), actor);
  if (room < 0 || actors.size > ACTORS_MAX) return undefined;
  return [...actors.values()]
    .sort(compareActors)
    .map((actor) => ({ actor, seen: versions.map(({ clock }) => clock.get(actor)), isNamed: named.has(actor) }));
}

/**
 * An import or an undo writes copies of versions, whose clocks have made-up actors in place of the real ones. This
 * selects the real actors that need such a replacement:
 *
 * - Those that a change record mentions.
 * - Those that show that some versions share more history than all do. If Ada and Bob have seen an actor's write and Cy
 *   has not, the common ancestor of Ada and Bob is later than that of all three. Such an actor is left out if an
 *   already selected one has the same counters in all versions, and so shows the same.
 *
 * All other actors are left out. Each import adds actors of its own, so clocks would otherwise grow whenever a copy is
 * exported and imported again.
 */
function neededOf(columns: readonly Column[]): Column[] {
  const known = new Set(columns.flatMap(({ seen, isNamed }) => (isNamed ? seen.join() : [])));
  return columns.filter(({ actor, seen, isNamed }) => {
    if (isNamed) return !(isStartOfCopy(actor) && seen.every((n) => n === 1));
    const least = Math.min(...seen);
    return seen.filter((n) => n > least).length > 1 && known.size < known.add(seen.join()).size;
  });
}

function vectorOf({ instance, boot, birth }: Actor, counters: readonly number[]): VersionVector {
  const runs: number[] = [];
  for (const n of counters) {
    if (runs.at(-1) === n) runs[runs.length - 2] = (runs.at(-2) as number) + 1;
    else runs.push(1, n);
  }
  return VersionVector.ofLifetimes([{ instance, boot, birth, runs: runs.at(-1) === 0 ? runs.slice(0, -2) : runs }]);
}

function newestIn(root: ChangeNode): number {
  let newest = 0;
  eachEntry(root, ({ stamp, tally }) => {
    newest = Math.max(newest, stamp, tally?.assigned?.stamp ?? 0);
    for (const total of tally?.totals ?? []) newest = Math.max(newest, total.stamp);
  });
  return newest;
}

/**
 * Replaces the actors in a change record by made-up ones. An import or an undo stores copies of versions as new writes,
 * which must not reuse real dots, and an export prepares the records for that.
 *
 * The actors keep their order. A retry through another node may have applied one increment under two actors. A merge
 * keeps the first actor's increment, and must make the same choice for the copies. Each dot keeps its counter, because
 * the receipts of increments contain those counters, and are copied unchanged.
 */
class Names {
  readonly #actors: ReadonlyMap<string, Actor>;

  constructor(
    private readonly start: Dot,
    needed: readonly Column[],
  ) {
    this.#actors = new Map(needed.map(({ actor }, at) => [formatActor(actor), { ...start.actor, chain: at + 1 }]));
  }

  readonly since = (marks: Marks): Marks => (marks.length === 0 ? [this.start] : this.#marks(marks));

  node({ entry, shape, children }: ChangeNode, isRoot = false): ChangeNode {
    return {
      entry: entry && this.#entry(entry, isRoot),
      shape,
      children: children && new Map(Array.from(children, ([token, child]) => [token, this.node(child)])),
    };
  }

  #entry(entry: PathEntry, isRoot: boolean): PathEntry {
    const { marks, removals, earlier, tally, provenance } = entry;
    return {
      ...entry,
      provenance: provenance && {
        ...withMarks(provenance, (each) => this.#marks(each)),
        since: this.since(provenance.since),
      },
      marks: this.since(marks),
      // The root's `removals` are the writes that may have removed fields which the value lacks. An import may
      // overwrite a stored value that has more fields than the imported one, and must count as having removed those.
      // With an empty list, a merge would find no write that could have done so. So `this.since` replaces an empty list
      // by the artificial dot that stands for the beginning of the imported history (`startOf`).
      removals: isRoot ? this.since(removals) : this.#marks(removals),
      earlier: earlier.map((each) => ({ ...each, since: this.since(each.since) })),
      tally: tally && {
        ...tally,
        base: this.since(tally.base),
        assigned: tally.assigned && { ...tally.assigned, marks: this.#marks(tally.assigned.marks) },
        totals: tally.totals.map((total) => ({ ...total, dot: this.#dot(total.dot) })),
      },
    };
  }

  #marks(marks: Marks): Marks {
    const dots = marks.map((dot) => this.#dot(dot));
    return dots.includes(this.start) ? unionOf([[this.start], dots.filter((dot) => dot !== this.start)]) : dots;
  }

  #dot({ actor: old, n }: Dot): Dot {
    const actor = this.#actors.get(formatActor(old));
    return actor === undefined ? this.start : { actor, n };
  }
}
