// tier: more
/** Concurrent moves in every kind of list (I1470 to I1472). */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { showDocument } from "../../src/merging/read/document.js";
import type { MergeRules } from "../../src/merging/values/rules.js";
import { count } from "../counts.js";
import { meet, sites, type Site } from "./sites.js";
import { hashing } from "./support.js";

interface Kind {
  /** A capital letter is a card that was edited. */
  readonly card: (letter: string) => unknown;
  readonly rules?: MergeRules;
}

const KINDS = {
  "plain values": { card: (letter) => `<${letter}>` },
  "objects without a key": { card: (letter) => ({ title: `card ${letter.toLowerCase()}`, text: `<${letter}>` }) },
  "nested lists": { card: (letter) => [`card ${letter.toLowerCase()}`, `<${letter}>`] },
  "elements with ids": { card: (letter) => ({ id: `7f3a-${letter.toLowerCase()}`, text: `<${letter}>` }) },
  "elements with another key": {
    card: (letter) => ({ name: letter.toLowerCase(), text: `<${letter}>` }),
    rules: { "/cards": { by: "name" } },
  },
} satisfies Record<string, Kind>;
const PLAIN = KINDS["plain values"];
const WITH_IDS = KINDS["elements with ids"];

const lettersOf = (value: unknown): string =>
  JSON.stringify(value)
    .match(/(?<=<)\w|(?<="7f3a-)\w(?="[,\]](?!"text))/g)
    ?.join("") ?? "";
const shown = (site: Site): string => lettersOf(site.value.cards);
const conflicts = (site: Site): string[][] => Object.values(site.questions).map((values) => values.map(lettersOf));

function boards({ card, rules }: Kind, letters = "abcdefgh") {
  const [a, b, c] = sites({ cards: Array.from(letters, card) }, rules);
  const write = (site: Site, next: string): Site => site.save({ cards: Array.from(next, card) });
  return { a, b, c, write };
}

function dragged(letters: string, from: number, to: number): string {
  const cards = Array.from(letters);
  return cards.toSpliced(from, 1).toSpliced(to, 0, cards[from]!).join("");
}

describe.each(Object.entries<Kind>(KINDS))("in a list of %s", (_, kind) => {
  // prettier-ignore
  it.each([
    ["two moves", [["cabdefgh"], ["abcdeghf"]], "cabdeghf"],
    ["three writers", [["cabdefgh"], ["abcdeghf"], ["acdebfgh"]], "cadebghf"],
    ["two moves to one place", [["cabdefgh"], ["fabcdegh"]], "cfabdegh"],
    ["the same move twice", [["cabdefgh"], ["cabdefgh"], ["abcdeghf"]], "cabdeghf"],
    ["a move behind a card that moves", [["bcdefagh"], ["fabcdegh"]], "fbcdeagh"],
    ["moves beside an insertion", [["cabdefgh"], ["abcdeghf"], ["abcxdefgh"]], "cabxdeghf"],
    ["moves beside a removal", [["cabdefgh"], ["abcdeghf"], ["abdefgh"]], "abdeghf"],
    ["moves beside an edit of a moved card", [["cabdefgh"], ["abcdeghf"], ["abCdefgh"]], "Cabdeghf"],
    ["moves after insertions", [["abxcdefgh", "cabxdefgh"], ["abcdefygh", "abcdeyghf"]], "cabxdeyghf"],
    ["many moves on each side", [["cabdefgh", "dcabefgh", "dabcefgh", "bdacefgh"], ["abcdeghf", "abcdghfe", "abcdhfeg"]], "bdachfeg"],
    ["a card that is removed and added again", [["abdefgh", "abdefghc"], ["fabcdegh"]], "fabdeghc"],
    ["a step down, beside a move of the card that it passes, further up", [["abdcefgh"], ["dabcefgh"]], "dabcefgh"],
    ["the same in the other order", [["dabcefgh"], ["abdcefgh"]], "dabcefgh"],
  ])("%s merge", (_name, writers, result) => {
    const { a, b, c, write } = boards(kind);
    for (const [at, writes] of writers.entries()) for (const next of writes) write([a, b, c][at]!, next);
    expect([shown(meet(a, b, c)), a.questions]).toEqual([result, {}]);
    const reversed = showDocument(a.read().versions.toReversed(), a.rules, hashing);
    expect(reversed?.value).toEqual(a.value);
    expect([shown(a.save({ other: 1 })), a.state.siblings.length]).toEqual([result, 1]);
  });

  it("the write after a merge still merges with moves that it has not seen", () => {
    const { a, b, c, write } = boards(kind);
    write(a, "cabdefgh");
    write(b, "abcdeghf");
    write(c, "acdebfgh");
    write(a.learn(b), "hcabdegf");
    write(b, "abceghfd");
    expect([shown(meet(a, b, c)), a.questions]).toEqual(["hcaebgfd", {}]);
  });

  it("any two drags of different cards merge, unless they may be opposite drags of one card", () => {
    const letters = "abcde";
    const drags = Array.from({ length: 25 }, (_each, n) => [Math.floor(n / 5), n % 5] as const);
    for (const [one, other] of drags.flatMap((each) => drags.map((second) => [each, second] as const))) {
      if (one[0] >= other[0]) continue;
      const { a, b, write } = boards(kind, letters);
      meet(write(a, dragged(letters, ...one)), write(b, dragged(letters, ...other)));
      // A drag by one position looks the same as the opposite drag of the card that it passes.
      const isOpposed = ([from, to]: typeof one, [second, next]: typeof one): boolean =>
        Math.abs(from - to) === 1 && (second === to || (next === to && Math.abs(second - next) === 1));
      if (isOpposed(one, other) || isOpposed(other, one)) continue;
      expect([one, other, a.questions]).toEqual([one, other, {}]);
      // A card that has passed at least two others stands where its writer has put it, among the cards that neither has dragged.
      for (const [[from, to], [second, next]] of [
        [one, other],
        [other, one],
      ] as const) {
        const rest = (order: string): string => order.replace(letters[second]!, "");
        if (Math.abs(from - to) > 1 && Math.abs(second - next) > 1)
          expect(rest(shown(a))).toBe(rest(dragged(letters, from, to)));
      }
    }
  });
});

describe("ids never make a result worse", () => {
  const steps = fc.array(
    fc.record({
      site: fc.nat(2),
      does: fc.constantFrom("drag", "drag", "drag", "add", "remove", "edit", "learn"),
      from: fc.nat(2),
      to: fc.nat(20),
    }),
    { maxLength: 12, size: "max" },
  );
  type Steps = typeof steps extends fc.Arbitrary<infer Each> ? Each : never;
  const runs = { numRuns: count(100, 5_000), seed: 1 };

  /** Each user handles other cards, but puts them anywhere. A drag passes at least `distanceMin` cards. */
  function play(kind: Kind, story: Steps, distanceMin: number): Site {
    const { a, b, c, write } = boards(kind, "abcdefghi");
    const all = [a, b, c];
    for (const [n, { site: at, does, from, to }] of story.entries()) {
      const site = all[at]!;
      const letters = shown(site);
      const cards = Array.from(letters);
      const target = to % letters.length;
      const place = letters.toLowerCase().indexOf("abcdefghi"[at + 3 * from]!);
      let next = letters;
      if (does === "learn") site.learn(all[from]!);
      else if (does === "add") next = cards.toSpliced(target, 0, "jklmnopqrstu"[n]!).join("");
      else if (place < 0) continue;
      else if (does === "remove") next = cards.toSpliced(place, 1).join("");
      else if (does === "edit") next = cards.with(place, cards[place]!.toUpperCase()).join("");
      else if (Math.abs(place - target) >= distanceMin) next = dragged(letters, place, target);
      if (next !== letters) write(site, next);
    }
    return meet(...all);
  }

  it("the order is that of the list without ids", async () => {
    await fc.assert(
      fc.property(steps, (story) => {
        const site = play(WITH_IDS, story, 2);
        expect([shown(site), site.questions]).toEqual([shown(play(PLAIN, story, 2)), {}]);
      }),
      runs,
    );
  });

  // Either of two neighbours may count as moved, so cards that land at one position can have another order.
  it("with drags by one position too, the cards are the same", async () => {
    const cardsOf = (site: Site): string[] => Array.from(shown(site)).toSorted();
    await fc.assert(
      fc.property(steps, (story) => {
        expect(cardsOf(play(WITH_IDS, story, 1))).toEqual(cardsOf(play(PLAIN, story, 1)));
      }),
      runs,
    );
  });
});

describe("two different moves of one card with an id", () => {
  function disputed() {
    const board = boards(WITH_IDS);
    const { a, b, c, write } = board;
    meet(write(a, "cabdefgh"), write(b, "abdefghc"));
    return { ...board, late: write(c, "abcfdegh") };
  }

  it("are a conflict whose values have all other moves, also those that arrive later", () => {
    const { a, b, late } = disputed();
    expect(conflicts(b.learn(late))).toEqual([["cabfdegh", "abfdeghc"]]);
    expect(conflicts(a.save({ other: 1 }).learn(late))).toEqual([["cabfdegh", "abfdeghc"]]);
    expect([shown(a.save({ other: 2 })), conflicts(a)]).toEqual(["abfdeghc", [["cabfdegh", "abfdeghc"]]]);
  });

  it("stay a conflict while users drag other cards", () => {
    const { a, b, write } = disputed();
    expect(conflicts(write(a, "bdeafghc"))).toEqual([["cbdeafgh", "bdeafghc"]]);
    meet(a, write(b, "abhdefgc"));
    expect([shown(a), conflicts(a)]).toEqual(["bhdeafgc", [["cbhdeafg", "bhdeafgc"]]]);
  });

  it("stay a conflict after a further move of that card, which keeps concurrent moves", () => {
    const { a, b, late, write } = disputed();
    meet(write(a, "abdefcgh"), write(b, "bdefgahc"), late);
    expect([shown(a), conflicts(a)]).toEqual(["bfdecgah", [["cbfdegah", "bfdecgah"]]]);
    expect(write(a, "cbfdegah").questions).toEqual({});
  });

  it.each([
    [0, 0, []],
    [1, 1, []],
    [0, 1, [["cabdefgh", "abdefghc"]]],
  ])("are resolved by the choices %i and %i only if these agree", (first, second, left) => {
    const { a, b } = disputed();
    const values = a.questions["/cards"]!;
    meet(a.decide({ "/cards": values[first] }), b.decide({ "/cards": values[second] }));
    expect(conflicts(a)).toEqual(left);
  });

  it("end when the card is removed", () => {
    const { a, write } = disputed();
    expect([shown(write(a, "abdefgh")), a.questions]).toEqual(["abdefgh", {}]);
  });

  it("follow the rule `newest`", () => {
    const { a, b, c, write } = boards({ ...WITH_IDS, rules: { "/cards": "newest" } });
    meet(write(a, "cabdefgh"), write(b, "abdefghc"), write(c, "abcfdegh"));
    expect([shown(a), a.questions]).toEqual(["abfdeghc", {}]);
  });
});

it("two moves of a card with an id to one place are no conflict, whatever is added beside it", () => {
  const { a, b, write } = boards(WITH_IDS);
  meet(write(write(a, "cabdefgh"), "cyabdefgh"), write(write(b, "cabdefgh"), "xcabdefgh"));
  expect([shown(a), a.questions]).toEqual(["xcyabdefgh", {}]);
});

it("a move without a record is not dropped in favour of a recorded one", () => {
  const { a, b, write } = boards(WITH_IDS);
  b.put({ cards: Array.from("abdefghc", WITH_IDS.card) }, b.read(), { plain: true, node: b.node });
  expect(conflicts(meet(b, write(a, "cabdefgh")))).toEqual([["abdefghc", "cabdefgh"]]);
  expect(conflicts(a.save({ other: 1 }))).toEqual([["abdefghc", "cabdefgh"]]);
  expect(conflicts(write(a, "cbadefgh"))).toEqual([["abdefghc", "cbadefgh"]]);
});

it("moves merge in a list inside an element, and in an export of it", () => {
  const column = (ids: string): object => ({ columns: [{ id: "todo", cards: Array.from(ids, WITH_IDS.card) }] });
  const [a, b] = sites(column("abcdefgh"));
  meet(a.save(column("cabdefgh")), b.save(column("abcdeghf")));
  expect([a.value, a.questions]).toEqual([column("cabdeghf"), {}]);
  a.replaceByCopy();
  expect([a.value, a.questions]).toEqual([column("cabdeghf"), {}]);
});
