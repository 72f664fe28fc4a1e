/** I1000: for any history of writes, conflicts, rules and outages, a find equals the filtered entries of its bucket. */
import { expect, test } from "vitest";
import { isConsistentKind, isOrderedKind, keyKinds } from "../../../src/base/key-id.js";
import { Rng } from "../../../src/base/rng.js";
import type { MergeRules } from "../../../src/merging/values/rules.js";
import { count } from "../../counts.js";
import { valueOf } from "../consensus/register-cluster.js";
import { Library } from "./library.js";
import { drawDocument, drawSearch, INDEXES, KEYS, LOCAL_INDEXES, plainFind, type Pick } from "./plain-find.js";

const RULES: readonly MergeRules[] = [
  {},
  { "/n": "sum" },
  { "/tags": "set", "/n": "max" },
  { "": "newest" },
  { "/x": "sum" },
];
const seeds = Array.from({ length: count(1, 100) }, (_, at) => at + 1);

test.each(keyKinds.flatMap((kind) => seeds.map((seed) => [kind, seed] as const)))("%s, seed %i", (kind, seed) => {
  const rng = new Rng(seed);
  const pick: Pick = (choices) => rng.pick(choices);
  const library = new Library(kind, { seed, members: rng.pick([3, 4]), readDelayMs: seed % 3 });
  const members = [...library.cluster.members.keys()];
  const isOrdered = isOrderedKind(kind);
  const isAvailable = !isConsistentKind(kind);
  const indexes = isOrdered ? LOCAL_INDEXES : INDEXES;
  let shown = 0;

  const write = (through: readonly string[]): void => {
    const key = pick(KEYS);
    const last = pick(["", "a", "b", "c"]);
    const names = isOrdered ? { key, sort: last } : { key: key + last };
    const owners = library.ownersOf(names.key).filter((name) => through.includes(name));
    const by = pick(owners);
    const base = drawDocument(pick);
    library.save(names, rng.chance(0.1) ? undefined : base, rng.chance(0.1) ? { ttlSeconds: 600 } : {}, by);
    if (!isAvailable || rng.chance(0.5)) return;
    const edit = (): unknown => {
      const field = pick(["n", "s", "o", "tags", "lines", "x"]);
      return rng.chance(0.1) ? undefined : { ...base, x: 1, [field]: drawDocument(pick)[field] };
    };
    library.race(names, Array.from({ length: pick([2, 2, 3]) }, edit), by);
  };
  const compare = (through: readonly string[]): void => {
    // The scan also repairs, so each owner that is asked has all siblings.
    const rows = library.entries(through[0]);
    library.cluster.timeline.run(50);
    for (const [index, { paths }] of Object.entries(indexes)) {
      for (let left = 4; left > 0; left--) {
        const asked = { ...drawSearch(pick, index as "byN"), index, limit: pick([1, 2, 100]) };
        const expected = plainFind(rows, paths, asked);
        expect(library.find(asked, through), JSON.stringify(asked)).toEqual(expected);
        shown += expected.length;
      }
    }
  };

  for (let left = 20; left > 0; left--) write(members);
  valueOf(library.configure({ indexes }));
  for (let round = 0; round < 4; round++) {
    if (isAvailable) valueOf(library.configure({ merge: pick(RULES) }, pick(members)));
    for (let left = 10; left > 0; left--) write(members);
    compare(members);
  }
  library.without(pick(members), (others) => {
    for (let left = 10; left > 0; left--) write(others);
    compare(others);
  });
  compare(members);
  expect(shown).toBeGreaterThan(30);

  // Each write has removed exactly the entries that the one before had added.
  for (const names of library.entries()) library.save(names, undefined);
  // The member that was down may still lack a delete.
  library.cluster.wait((done) => library.cluster.node("n1").repair(done));
  library.cluster.timeline.run(10_000);
  expect(
    members.flatMap((name) =>
      library.storedEntries(name).map((entry) => `${name} ${Buffer.from(entry).toString("latin1")}`),
    ),
  ).toEqual([]);
});
