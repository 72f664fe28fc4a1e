/** What readers get of change records merges as the stored records do, and tells of no earlier value (I1775). */
import { describe, expect, it } from "vitest";
import { versionsForReaders } from "../../src/merging/copies/for-readers.js";
import { hiddenToken } from "../../src/merging/record/trail.js";
import type { ChangesSetting } from "../../src/merging/values/rules.js";
import { count } from "../counts.js";
import { playHistory } from "./random-documents.js";
import { meet, sites, type Site } from "./sites.js";
import { hashing, textOf, type Read } from "./support.js";

const SEEDS = Array.from({ length: count(60, 5_000) }, (_, at) => at + 1);

function given(site: Site): Read {
  const read = site.read();
  return { ...read, versions: versionsForReaders(read.versions, hashing) };
}

function shown(site: Site, read: Read) {
  const { value, questions } = site.show(read);
  const conflicts = questions.map(({ path, kind, candidates }) => [path, kind, candidates.map((each) => each.value)]);
  return { value, conflicts };
}

function looks(seed: number, changes: ChangesSetting | undefined, readOf: (site: Site) => Read): string {
  const all: unknown[] = [];
  playHistory(seed, changes, (site) => all.push(shown(site, readOf(site))));
  return JSON.stringify(all);
}

it("a reader merges the same values and conflicts as a node", () => {
  for (const seed of SEEDS)
    playHistory(seed, undefined, (site) =>
      expect(shown(site, given(site)), `seed ${seed}`).toEqual(shown(site, site.read())),
    );
});

it("histories give the same values and conflicts as with all earlier values, apart from late edits of a removed object", () => {
  const differing = SEEDS.filter(
    (seed) => looks(seed, undefined, given) !== looks(seed, "values", (site) => site.read()),
  );
  expect(differing.length / SEEDS.length).toBeLessThanOrEqual(0.002);
});

describe.each<[string, (members: object) => object, string]>([
  ["a member", (members) => ({ object: members }), "/object"],
  ["the object around a member", (members) => ({ object: { inner: members } }), "/object"],
  ["an element", (members) => ({ list: [{ id: "a" }, { id: "b", ...members }] }), "/list/id=b"],
])("if %s is removed, and created again by a writer that was not told the removed name", (_, documentWith, path) => {
  function raced(members: object): Site {
    const [a, b] = sites(documentWith({ old: 1, other: 1 }));
    a.update((value) => value.list?.pop() ?? delete value.object);
    a.put(documentWith({ fresh: 1 }), given(a));
    b.save(documentWith(members));
    return meet(a, b);
  }

  it("a concurrent change of an old member is a conflict", () => {
    const site = raced({ old: 2, other: 1 });
    expect([site.value, Object.keys(site.questions)]).toEqual([documentWith({ fresh: 1 }), [path]]);
  });

  it("that is so also after the new object has been merged with other changes of it", () => {
    const [a, b, c] = sites(documentWith({ old: 1 }));
    a.update((value) => value.list?.pop() ?? delete value.object);
    a.put(documentWith({ fresh: 1, gone: 1 }), given(a));
    c.learn(a).put({ ...documentWith({ fresh: 2, gone: 1 }), note: 1 }, given(c));
    a.put(documentWith({ fresh: 1 }), given(a));
    a.learn(c).put({ ...a.value, note: 2 }, given(a));
    a.put({ ...a.value, note: 3 }, given(a));
    expect(Object.keys(meet(a, b.save(documentWith({ old: 2 }))).questions)).toEqual([path]);
  });

  it("so is a concurrent new member, and the old ones stay removed", () => {
    const site = raced({ old: 1, other: 1, added: 1 });
    expect([site.value, Object.keys(site.questions)]).toEqual([documentWith({ fresh: 1 }), [path]]);
  });
});

it.each([undefined, "values"] as const)(
  "records that were written with the setting %s are given without any replaced value",
  (changes) => {
    const secretsIn = (text: string): string[] => text.match(/SECRET\d+/g) ?? [];
    for (const seed of SEEDS) {
      const written = new Set<string>();
      playHistory(seed, changes, (site) => {
        const { versions } = given(site);
        const held = new Set(versions.flatMap(({ value }) => secretsIn(textOf(value))));
        for (const secret of held) written.add(secret);
        const records = versions.map((each) => textOf(each.changes)).join();
        // The ancestor of siblings is given where they differ.
        const gone = versions.length > 1 ? [] : [...written].filter((secret) => !held.has(secret));
        const forms = gone.flatMap((secret) => [
          `${secret}"`,
          `${secret}\\n`,
          hiddenToken(secret, hashing),
          hiddenToken(JSON.stringify(secret), hashing),
        ]);
        expect(
          forms.filter((form) => records.includes(form)),
          `seed ${seed}`,
        ).toEqual([]);
      });
    }
  },
);
