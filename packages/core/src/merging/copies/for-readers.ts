/**
 * Takes out of a key's change records all that tells of values which the key no longer has, so that readers can be given
 * the records (decision 111, I1775). A stored record may have earlier values, and it names removed members and elements.
 *
 *     stored   { "tags": ["a"] }   /tags/b   removed by A2        /salary   changed by A3, earlier: 5000 since A1
 *     given    { "tags": ["a"] }   /tags     A2 may have removed   /salary   changed by A3, earlier: a value since A1
 *
 * What a merge of the given versions needs stays: the name of a path that one of them still has, and the ancestor of a
 * path at which they differ.
 */
import { newestOfRecord } from "../../versions/creation-stamp.js";
import type { VersionVector } from "../../versions/version-vector.js";
import { carriedAncestor, earlierAt } from "../read/earlier.js";
import { MergePath, type Side } from "../read/merge-path.js";
import { annexIn, disclosureOf, withFront } from "../record/codec.js";
import { writersIn } from "../record/annex.js";
import { carriedBy } from "../record/carried.js";
import { contentOf, recordOf } from "../record/contents.js";
import { Cursor } from "../record/cursor.js";
import { hasEarlierValue, keptWhole, withValuesForgotten } from "../record/earlier-values.js";
import { encodedWhole } from "../record/fitting.js";
import { withEarlier } from "../record/forgetting.js";
import { noteOf } from "../record/notes.js";
import { insertersOf } from "../record/inserters.js";
import { lineageIn, stateLineage } from "../record/lineage.js";
import { coversAll, OWN_STAMP } from "../record/marks.js";
import { namelessToken, withoutNameless } from "../record/nameless.js";
import { withEntries, type ChangeNode, type Earlier, type PathEntry } from "../record/record.js";
import { ORDER, Trail } from "../record/trail.js";
import { nameOfId } from "../sequences/moved-ids.js";
import type { Hashing, MergeVersion } from "../types.js";
import { isJsonList, sameJson } from "../values/json.js";
import { RulesAt } from "../values/rules.js";
import type { Shape } from "../values/shapes.js";

/** Returns the versions of one read with the records that a reader may get. Most are returned as they are. */
export function versionsForReaders<Version extends MergeVersion>(
  versions: readonly Version[],
  hashing: Hashing,
): readonly Version[] {
  const isTelling = ({ changes }: Version): boolean => disclosureOf(changes) !== "nothing";
  if (!versions.some(isTelling)) return versions;
  const { text } = hashing;
  const values = versions.filter(({ deleted }) => deleted !== true);
  const roots = recordsForReaders(values, hashing);
  return versions.map((version) => {
    const root = roots[values.indexOf(version)];
    if (root === undefined || !isTelling(version)) return version;
    const encoding = { newest: newestOfRecord(version.changes), valueBytes: version.value.length, text };
    const record = encodedWhole(withOwnStamps(root, version.stamp), encoding);
    const writers = writersIn(annexIn(version.changes), text);
    // A write looks for nameless entries only in a record that says `values`.
    return {
      ...version,
      changes: withFront(root, record, writers, encoding, values.length > 1 ? "values" : "nothing"),
    };
  });
}

/** The decoded records of versions that have values, as a reader may get them. They have no sealed values. */
export function recordsForReaders(versions: readonly MergeVersion[], hashing: Hashing): ChangeNode[] {
  const { text } = hashing;
  const roots = versions.map((version) => recordOf(version, text));
  const path = lazily(() => {
    const sides = versions.map((version, index) => {
      const content = contentOf(version, text);
      const value = content.kind === "bytes" ? undefined : content.value;
      return { version, index, at: Cursor.root(value, roots[index] as ChangeNode) };
    });
    return new MergePath(Trail.root(RulesAt.root({}), hashing), sides);
  });
  return roots.map((root, index) => {
    const filtered = new Filter(versions, index).filtered(root, "", path);
    const given = versions.length === 1 ? withoutNameless(filtered) : filtered;
    stateLineage(given, lineageIn(root));
    given.inserters = insertersOf(versions[index] as MergeVersion, text);
    return given;
  });
}

/** Decides what a reader gets of the record of the version with this `index`. It parses the values only if it must. */
class Filter {
  /** The clocks of the other versions. */
  readonly #others: readonly VersionVector[];

  constructor(
    versions: readonly MergeVersion[],
    private readonly index: number,
  ) {
    this.#others = versions.flatMap(({ clock }, at) => (at === index ? [] : [clock]));
  }

  filtered(node: ChangeNode, token: string, path: () => MergePath): ChangeNode {
    const { entry, shape } = node;
    const children = Array.from(node.children ?? [], ([name, child], at): [string, ChangeNode] => {
      const below = lazily(() =>
        name === ORDER ? path().order(shape as Shape) : path().belowToken(shape as Shape, name),
      );
      const isHidden = child.entry?.isAbsent === true && !this.#needsName(child.entry, name, below);
      return [isHidden ? namelessToken(at) : name, this.filtered(child, name, below)];
    });
    return { entry: entry && this.#entryOf(entry, token, path), shape, children: node.children && new Map(children) };
  }

  /** A field that a migration has removed has a tally. Its name comes from a schema, and not from a user. */
  #needsName(entry: PathEntry, token: string, path: () => MergePath): boolean {
    if (entry.tally !== undefined && !token.startsWith("#")) return true;
    return this.#others.length > 0 && path().sides.some(({ at }) => at.value !== undefined);
  }

  #entryOf(stored: PathEntry, token: string, path: () => MergePath): PathEntry {
    const entry = hasEarlierValue(stored) ? this.#withAncestors(stored, path) : stored;
    const { provenance } = entry;
    if (provenance === undefined || token !== ORDER) return entry;
    // A move names its element by a hash of its ID.
    const { trail, sides } = path();
    const ids = sides.flatMap(({ at: { value } }) => (isJsonList(value) ? value : []));
    const names = new Set(ids.map((id) => nameOfId(trail, id)));
    return { ...entry, provenance: { ...provenance, runs: provenance.runs.filter(({ name }) => names.has(name)) } };
  }

  /** The entry without its earlier values, except those that are its common ancestor with another version. */
  #withAncestors(stored: PathEntry, pathOf: () => MergePath): PathEntry {
    const entry = withValuesForgotten(stored);
    const carried = carriedBy(stored);
    const unaware = this.#others.filter((clock) => !coversAll(clock, stored.marks));
    if (unaware.length === 0) return entry;
    const path = pathOf();
    const side = path.sides[this.index] as Side;
    const mayConflict = noteOf(stored) !== 0 || path.sides.some(({ at }) => !sameJson(at.value, side.at.value));
    if (carried === undefined && !mayConflict) return entry;
    const ancestorAt = (each: Earlier, place: number): Earlier => {
      const cut = unaware.find((clock) => stored.earlier.findIndex(({ since }) => coversAll(clock, since)) === place);
      const old = carried ? place === 1 && carriedAncestor(path, [carried]) : cut && earlierAt(path, side, cut);
      return typeof old === "object" ? { ...each, kept: keptWhole(old.value) } : each;
    };
    return withEarlier(entry, entry.earlier.map(ancestorAt));
  }
}

/** Puts the placeholder back for the version's `own` timestamp, which the record's encoding cannot spell out. */
function withOwnStamps(root: ChangeNode, own: number): ChangeNode {
  const restamped = <T extends { readonly stamp: number }>(each: T): T =>
    each.stamp === own ? { ...each, stamp: OWN_STAMP } : each;
  return withEntries(root, ({ tally, ...entry }) => ({
    ...restamped(entry),
    tally: tally && {
      ...tally,
      totals: tally.totals.map(restamped),
      assigned: tally.assigned && restamped(tally.assigned),
    },
  }));
}

function lazily<T>(make: () => T): () => T {
  let made: T | undefined;
  return () => (made ??= make());
}
