/** One writer removes a value or changes its type, while others edit it (I1473). */
import { describe, expect, it } from "vitest";
import { meet, sites, type Site } from "./sites.js";

/** Tests reach into documents of any shape. */
type Value = Site["value"];

const CARD = { id: "a", title: "old", note: "old", votes: 0 };
const card = (fields: object): object => ({ ...CARD, ...fields });

// prettier-ignore
describe.each<[name: string, start: object, path: string, cardOf: (value: Value) => Value, remove: (value: Value) => unknown, rival: unknown]>([
  ["a removed card", { cards: [CARD] }, "/cards/id=a", ({ cards }) => cards[0], ({ cards }) => cards.pop(), undefined],
  ["a removed member", { card: CARD }, "/card", (value) => value.card, (value) => delete value.card, undefined],
  ["a member that became null", { card: CARD }, "/card", (value) => value.card, (value) => (value.card = null), null],
  ["a member that became a list", { card: CARD }, "/card", (value) => value.card, (value) => (value.card = [1]), [1]],
])("%s", (_, start, path, cardOf, remove, rival) => {
  const setting = (fields: object) => (value: Value): unknown => Object.assign(cardOf(value), fields);
  const voting = (value: Value): unknown => cardOf(value).votes++;
  const BOTH = card({ title: "new", note: "new" });

  function raced(changes?: "values"): [Site, Site, Site] {
    const [a, b, c] = sites(start, { "/card/votes": "sum", "/cards/*/votes": "sum" }, changes);
    return [a.update(remove), b.update(setting({ title: "new" })), c.update(setting({ note: "new" }))];
  }

  it("conflicts with one value that has both edits, also after further writes", () => {
    const site = meet(...raced());
    expect(site.questions).toEqual({ [path]: [rival, BOTH] });
    expect(site.show().questions[0]?.candidates.map(({ writer }) => writer)).toEqual(["a", "c"]);
    expect(site.save({ other: 1 }).questions).toEqual({ [path]: [rival, BOTH] });
    expect(site.update(voting).questions).toEqual({ [path]: [rival, { ...BOTH, votes: 1 }] });
  });

  it.each([[rival], [BOTH]])("is resolved with %j", (choice) => {
    const site = meet(...raced());
    site.decide(choice === undefined ? [[path]] : { [path]: choice });
    expect([site.questions, JSON.stringify(site.value).includes("new")]).toEqual([{}, choice === BOTH]);
  });

  it("keeps an edit that arrives after a write beside the conflict as a further value", () => {
    const [a, b, c] = raced();
    a.learn(b).save({ other: 1 }).learn(c);
    expect(a.questions).toEqual({ [path]: [rival, card({ title: "new" }), card({ note: "new" })] });
  });

  it("gets such an edit if the bucket keeps values", () => {
    const [a, b, c] = raced("values");
    a.learn(b).save({ other: 1 }).learn(c);
    expect(a.questions).toEqual({ [path]: [rival, BOTH] });
    a.save({ other: 2 }).learn(b.update(voting), c.update(voting));
    expect(a.questions).toEqual({ [path]: [rival, { ...BOTH, votes: 2 }] });
    expect(a.save({ other: 3 }).questions).toEqual({ [path]: [rival, { ...BOTH, votes: 2 }] });
  });

  it("gets late edits while its value is edited beside the conflict", () => {
    const [a, b, c] = raced("values");
    a.learn(b).update(voting).learn(c.update(voting));
    expect(a.questions).toEqual({ [path]: [rival, { ...BOTH, votes: 2 }] });
  });

  it("keeps each edited value as it was written, if the edits are in conflict too", () => {
    const [a, b, c] = raced();
    a.learn(b, c.update(setting({ title: "other" })));
    const other = { ...BOTH, title: "other" };
    expect(a.questions).toEqual({ [path]: [rival, card({ title: "new" }), other] });
    expect(a.save({ other: 1 }).questions).toEqual({ [path]: [rival, card({ title: "new" }), other] });
    const values = a.learn(b.update(voting)).questions[path];
    expect(new Set(values?.map((value: Value) => value?.title))).toEqual(new Set([undefined, "new", "other"]));
  });
});

it("a removed list conflicts with one list that has all edits and moves", () => {
  const cards = (ids: string): object[] => Array.from(ids, (id) => ({ id }));
  const [a, b, c] = sites({ cards: cards("abcdef") });
  meet(
    a.update((value) => delete value.cards),
    b.save({ cards: cards("cabdefx") }),
    c.save({ cards: cards("abcefd") }),
  );
  expect(a.questions).toEqual({ "/cards": [undefined, cards("cabefxd")] });
});

it("a removed counter conflicts with the sum of the increments", () => {
  const [a, b, c] = sites({ n: 10 }, { "/n": "sum" });
  meet(
    a.update((value) => delete value.n),
    b.save({ n: 11 }),
    c.save({ n: 11 }),
  );
  expect(a.questions).toEqual({ "/n": [undefined, 12] });
  expect(a.save({ other: 1 }).questions).toEqual({ "/n": [undefined, 12] });
});

it("a deleted document, or one of another type, conflicts with one that has both edits", () => {
  for (const rival of [undefined, ["a list"]]) {
    const [a, b, c] = sites({ x: 0, y: 0 });
    a.put(rival, a.read(), { node: a.node });
    meet(a, b.save({ x: 1 }), c.save({ y: 1 }));
    expect(a.questions).toEqual({ "": [rival, { x: 1, y: 1 }] });
  }
});
