/** What readers get of change records merges as the stored records do, and tells of no earlier value (I1775). */
import { expect, it } from "vitest";
import { versionsForReaders } from "../../src/merging/copies/for-readers.js";
import { hiddenToken } from "../../src/merging/record/trail.js";
import type { ChangesSetting } from "../../src/merging/values/rules.js";
import { count } from "../counts.js";
import { playHistory } from "./random-documents.js";
import type { Site } from "./sites.js";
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
