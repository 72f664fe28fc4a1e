// tier: more
/** Typists and compactions lose and double nothing through partitions, lost responses and kills (I1305 and I1306). */
import { expect, it } from "vitest";
import { isLong } from "../../../../core/test/counts.js";
import { typeTogether } from "./typists.js";

const seeds = isLong ? Array.from({ length: 48 }, (_, at) => at + 1) : [3, 4];
const met = new Set<string>();

it.each(seeds)(
  "I1305: in seed %i, five typists and new readers end with one text, which has each character once",
  async (seed) => {
    const { texts, expected, problems, counts } = await typeTogether(seed);
    expect(problems.join("\n")).toBe("");
    expect(texts).toEqual(Array.from({ length: 6 + (seed % 2) }, () => texts[0]));
    expect(texts[0]?.split("").sort().join("")).toBe(expected);
    for (const each of Object.keys(counts)) met.add(each);
  },
);

it("those seeds have met every kind of fault", () => {
  const faults = ["split", "link-cut", "kill", "offline", "responses lost", "outage"];
  expect([...met]).toEqual(expect.arrayContaining([...faults, "compactions raced", "compaction stopped"]));
});
