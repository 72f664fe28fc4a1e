/** Computes the entries of a disk's records again, and compares them with its order. The marks in the order say what must be there. */
import {
  Build,
  BucketNames,
  decodeMark,
  decodeRecord,
  entriesOf,
  indexEntries,
  openKinds,
  spaces,
  spanUnder,
  valuesToIndex,
} from "@kvorum/core";
import type { Image, IndexDefinition, Node, Primitives } from "@kvorum/core";

/** Entries are text for people. */
export interface Differences {
  /** `wasDamaged`: the build could not read the record when it came by. */
  readonly missing: { readonly entry: string; readonly wasDamaged: boolean }[];
  readonly surplus: string[];
  /** How many indexes could not be compared. */
  readonly undefinedIndexes: number;
  /** The indexes that the member has dropped or does not know, and whose entries it has yet to remove. */
  readonly dropped: string[];
}

export function compareOrder(
  states: Node["states"],
  partitions: number,
  image: Image,
  definitionOf: (bucket: string, index: string) => IndexDefinition | undefined,
): Differences {
  const { primitives } = states;
  const under = (...head: number[]): Uint8Array[] => image.order.take(spanUnder(Uint8Array.from(head)), Infinity);
  const builds = buildsIn(primitives, under(spaces.build));
  const names = new BucketNames(primitives);
  const unexplained = new Set(
    under()
      .filter((entry) => !isMark(entry))
      .map(textOf),
  );
  const missing: Differences["missing"] = [];
  const undefinedBuilds = new Set<Build>();
  for (const { partition, hash, key: id, value } of image.records()) {
    // The partition behind the ring's holds overwritten values.
    const record = partition < partitions ? decodeRecord(primitives, hash, value) : undefined;
    if (record === undefined) continue;
    for (const build of builds) {
      if (build.retired !== "no" || (build.counted !== "" && build.counted !== names.countedAs(id))) continue;
      const definition = definitionOf(names.of(id), build.index);
      // A member that starts may have lost the fact that defines a table's index.
      if (definition === undefined && build.counted !== "") undefinedBuilds.add(build);
      const kept = definition === undefined ? [] : [{ head: build.head, definition }];
      const entries =
        build.counted === ""
          ? entriesOf(states, { partition, hash, id }, record)
          : indexEntries(states, kept, id, valuesToIndex(states, kept, record));
      const isDue = build.isBuilt || hash < build.nextHash;
      for (const entry of new Set(entries.map(textOf)))
        if (!unexplained.delete(entry) && isDue)
          missing.push({ entry: shown(entry), wasDamaged: build.damaged.has(hash) });
    }
  }
  for (const build of builds)
    if (build.retired !== "no" || undefinedBuilds.has(build))
      for (const entry of under(...build.head)) unexplained.delete(textOf(entry));
  const dropped = builds
    .filter((build) => build.retired !== "no" || undefinedBuilds.has(build))
    .map(({ counted, index }) => `${index} of ${counted}`);
  return { missing, surplus: [...unexplained].map(shown), undefinedIndexes: undefinedBuilds.size, dropped };
}

function buildsIn(primitives: Primitives, marks: readonly Uint8Array[]): Build[] {
  const builds = new Map([[" ", new Build(primitives, "", "")]]);
  for (const mark of marks.map((entry) => decodeMark(primitives.text, entry))) {
    const name = `${mark.counted} ${mark.index}`;
    if (!builds.has(name)) builds.set(name, new Build(primitives, mark.counted, mark.index));
    builds.get(name)?.saved(mark);
  }
  return [...builds.values()];
}

/** These belong to no record. */
function isMark([space, kind]: Uint8Array): boolean {
  return space === spaces.build || (space === spaces.open && kind === openKinds.swept);
}

function textOf(entry: Uint8Array): string {
  return String.fromCharCode(...entry);
}

function shown(entry: string): string {
  return entry.replaceAll(/[^!-~]/g, (byte) => `%${byte.charCodeAt(0).toString(16).padStart(2, "0")}`);
}
