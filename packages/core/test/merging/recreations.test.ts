/** A change reaches only the document or the object that its writer has read (I2700, I2701). */
import { describe, expect, it } from "vitest";
import { versionsForReaders } from "../../src/merging/copies/for-readers.js";
import { mergeVersions } from "../../src/merging/read/merge.js";
import type { MergeRules } from "../../src/merging/values/rules.js";
import { FOUND_NOTHING } from "../../src/versions/context.js";
import { EMPTY_STATE } from "../../src/versions/key-state.js";
import { meet, sites, type Site } from "./sites.js";
import { hashing, NOTHING_READ, type Read } from "./support.js";

const ADA = { who: "ada", paid: false };
const PAID = { who: "ada", paid: true };
const EVE = { who: "eve", paid: false };
const NOT_FOUND: Read = { versions: [], context: FOUND_NOTHING };

function given(site: Site): Read {
  const { versions, context } = site.read();
  return { versions: versionsForReaders(versions, hashing), context };
}

function deleted(site: Site): Site {
  site.put(undefined, site.read(), { node: site.node });
  return site;
}

/** Fills the change record, so that it drops what it can. */
function churn(site: Site): Site {
  for (let n = 0; n < 80; n++) site.save({ [`field${n}`]: n }).update((value) => delete value[`field${n}`]);
  return site;
}

const CREATIONS: [string, (site: Site) => unknown][] = [
  ["a put without a context", (site) => site.replace(EVE)],
  ["a save after a read that found nothing", (site) => site.edit("put", EVE, { read: NOT_FOUND })],
  ["a plain put", (site) => site.put(EVE, NOTHING_READ)],
  ["an update of `initial`", (site) => site.edit("update", EVE, { read: site.read(), initial: { paid: false } })],
  ["a patch", (site) => site.patch({ set: { "/who": "eve", "/paid": false } })],
  ["an import", (site) => site.import(EVE)],
];

const AFTERWARDS: [string, (site: Site) => unknown][] = [
  ["nothing", () => {}],
  ["many edits", churn],
  ["a put over it", (site) => site.replace([]).replace(EVE)],
  ["an import over it", (site) => site.import(EVE)],
  ["an edit by a client that makes the record", (site) => site.put(EVE, given(churn(site)))],
];

describe.each(CREATIONS)("a document that %s has created after a delete", (_, create) => {
  describe.each(AFTERWARDS)("followed by %s", (_, change) => {
    it("refuses a save of the deleted one, with or without its read", () => {
      const [a] = sites(ADA);
      const read = a.read();
      create(deleted(a));
      change(a);
      expect(a.edit("put", PAID, { read })).toBe("condition-failed");
      expect(a.edit("put", PAID, { read, isForgotten: true })).toBe("condition-failed");
      expect(a.edit("put", PAID, { read, isForgotten: true, base: ADA })).toBe("condition-failed");
      expect([a.value, a.questions]).toEqual([EVE, {}]);
    });

    it("is shown, in conflict with a save of the deleted one that arrives later", () => {
      const [a, b] = sites(ADA);
      create(deleted(a));
      change(a);
      meet(a, b.save({ paid: true }));
      expect(a.value).toEqual(EVE);
      expect(Object.keys(a.questions)).toEqual([""]);
      expect(a.questions[""]?.slice(-2)).toEqual([PAID, EVE]);
      expect(a.show(given(a)).value).toEqual(EVE);
    });
  });

  it("accepts its own stale saves", () => {
    const [a] = sites(ADA);
    create(deleted(a));
    const read = a.read();
    churn(a).edit("put", { ...EVE, paid: true }, { read });
    expect([a.value, a.questions]).toEqual([{ ...EVE, paid: true }, {}]);
  });
});

describe("a save whose read is forgotten, after a delete and another late save", () => {
  it.each([EVE, undefined])("does not reach the predecessor that the other has brought back, with base %j", (base) => {
    const [a] = sites(ADA);
    const ofAda = a.read();
    const read = deleted(a).replace(EVE).read();
    deleted(a).edit("put", { ...ADA, phone: 1 }, { read: ofAda });
    const save = () => a.edit("put", { ...EVE, paid: true }, { read, isForgotten: true, base });
    expect(save()).toBe("condition-failed");
    a.save({ seat: 2 });
    expect([save(), a.value]).toEqual(["condition-failed", { ...ADA, phone: 1, seat: 2 }]);
  });

  it("is merged if the other has read at least as much", () => {
    const [a] = sites(ADA);
    const read = a.read();
    const later = a.save({ seat: 2 }).read();
    deleted(a).edit("put", { ...ADA, seat: 2, phone: 1 }, { read: later });
    a.edit("put", PAID, { read, isForgotten: true, base: ADA });
    expect(a.value).toEqual({ ...PAID, seat: 2, phone: 1 });
  });
});

describe("a save", () => {
  it("is refused after the tombstone was garbage collected", () => {
    const [a, b] = sites(ADA);
    const read = a.read();
    b.state = EMPTY_STATE;
    b.replace(EVE);
    expect(b.edit("put", PAID, { read, isSearchComplete: true })).toBe("condition-failed");
  });

  it("is kept apart if the replicas that respond cannot tell whether its document is gone", () => {
    const [a, b] = sites(ADA);
    b.state = EMPTY_STATE;
    b.replace(EVE).edit("put", PAID, { read: a.read(), isFromQuorum: false, nowMs: 1_900_000_000_000 });
    expect([b.value, b.questions]).toEqual([EVE, { "": [PAID, EVE] }]);
  });

  it("does not subtract from the counter of a new cart", () => {
    const [a, b] = sites({ pens: 3 }, { "/pens": "sum" });
    meet(deleted(a).replace({ pens: 2 }), b.save({ pens: 1 }));
    expect([a.value, a.questions]).toEqual([{ pens: 2 }, { "": [{ pens: 1 }, { pens: 2 }] }]);
  });

  it.each<[string, (site: Site) => unknown]>([
    ["a put without a context", (site) => site.replace(EVE)],
    ["an import", (site) => site.import(EVE)],
  ])("is merged after %s over the live document", (_, replace) => {
    const [a] = sites(ADA);
    const read = a.read();
    replace(a);
    expect(a.edit("put", PAID, { read })).not.toBeTypeOf("string");
    expect(Object.keys(a.questions)).not.toContain("");
  });

  it("without a record does not conflict with a concurrent creation that a third version has merged", () => {
    const [a, b, c] = sites(undefined);
    c.learn(a.replace({ a: 1 }), b.replace({ b: 1 })).save({ c: 1 });
    a.put({ a: 1, d: 1 }, a.read(), { plain: true });
    expect(Object.keys(meet(a, b.save({ b: 2 }), c).questions)).not.toContain("");
  });

  it("of either of two concurrent creations is merged with both", () => {
    const [a, b] = sites(ADA);
    meet(deleted(a), b);
    const reads = [a.replace({ a: 1 }).read(), b.replace({ b: 1 }).read()] as const;
    churn(meet(a, b)).edit("put", { a: 2 }, { read: reads[0] });
    a.edit("put", { b: 2 }, { read: reads[1] });
    expect([a.value, a.questions]).toEqual([{ a: 2, b: 2 }, {}]);
  });
});

describe("the conflict between a document and its predecessor", () => {
  function conflicted(): [Site, Site, Site] {
    const [a, b, c] = sites(ADA);
    meet(deleted(a).replace(EVE), b.save({ paid: true }));
    return [a, b, c];
  }

  it("stays open, and an edit reaches only the document that is shown", () => {
    const [a, b] = conflicted();
    meet(a.save({ phone: 1 }).save({ seat: 2 }), b.save({ note: "n" }));
    const eve = { ...EVE, phone: 1, seat: 2, note: "n" };
    expect([a.value, a.questions]).toEqual([eve, { "": [PAID, eve] }]);
  });

  it("has one value for each document, with all its changes", () => {
    const [a, b, c] = sites(ADA);
    meet(deleted(a).replace(EVE), b.save({ paid: true }), c.save({ phone: 1 }));
    expect(a.questions).toEqual({ "": [{ ...PAID, phone: 1 }, EVE] });
  });

  it.each<[string, (site: Site) => unknown]>([
    ["is open", () => {}],
    ["was carried on", (site) => site.save({ phone: 1 })],
    ["was resolved", (site) => site.decide({ "": EVE })],
    ["was exported and imported", (site) => site.import(...site.exported())],
  ])("keeps further saves of the predecessor out while it %s", (_, next) => {
    const [a, , c] = conflicted();
    next(a);
    expect(a.edit("put", PAID, { read: c.read() })).toBe("condition-failed");
    expect(meet(a, c.save({ mail: "ada@x" })).value).toMatchObject(EVE);
    expect(a.value).not.toHaveProperty("mail");
  });

  it("can be resolved for the predecessor, whose saves then merge again", () => {
    const [a, , c] = conflicted();
    expect(a.decide({ "": PAID }).edit("put", { ...ADA, mail: "m" }, { read: c.read() })).not.toBeTypeOf("string");
    expect([a.value, a.questions]).toEqual([{ ...PAID, mail: "m" }, {}]);
  });
});

describe.each<[string, (object?: object | null) => object, string]>([
  ["an object", (guest) => ({ guest }), "/guest"],
  ["an element with an ID", (guest) => ({ list: [{ id: 1 }, ...(guest ? [{ id: 2, ...guest }] : [])] }), "/list/id=2"],
  ["an element whose list", (guest) => ({ list: guest && [{ id: 2, ...guest }] }), "/list/id=2"],
])("%s was removed and created again", (_, documentWith, path) => {
  const partOf = (guest: object): object => (path === "/guest" ? guest : { id: 2, ...guest });
  const write = (site: Site, guest?: object | null): Site => {
    site.edit("put", documentWith(guest), { read: site.read(), node: site.node });
    return site;
  };

  it.each<[string, (site: Site) => unknown]>([
    ["by the node", (site) => write(write(site), EVE)],
    ["by a writer that was not told the removed name", (site) => site.put(documentWith(EVE), given(write(site)))],
    ["and edited", (site) => write(write(write(site), { who: "e" }), EVE)],
  ])("%s, so a concurrent change inside it is a conflict", (_, recreate) => {
    const [a, b] = sites(documentWith(ADA));
    recreate(a);
    meet(a, write(b, PAID));
    expect([a.value, a.questions]).toEqual([documentWith(EVE), { [path]: [partOf(PAID), partOf(EVE)] }]);
  });

  it("so a save with `base` whose read is forgotten is a conflict", () => {
    const [a] = sites(documentWith(ADA));
    const read = a.read();
    write(write(a), EVE).edit(
      "put",
      { ...documentWith(PAID), n: 1 },
      { read, isForgotten: true, base: documentWith(ADA) },
    );
    expect([a.value, a.questions]).toEqual([{ ...documentWith(EVE), n: 1 }, { [path]: [partOf(PAID), partOf(EVE)] }]);
  });

  it("so is a save with only a context whose read is forgotten", () => {
    const [a] = sites(documentWith(ADA));
    const read = a.read();
    write(write(a), EVE).edit("put", documentWith(PAID), { read, isForgotten: true });
    expect([a.value, a.questions]).toEqual([documentWith(EVE), { [path]: [partOf(PAID), partOf(EVE)] }]);
  });

  it("and a change elsewhere merges", () => {
    const [a, b] = sites(documentWith(ADA));
    meet(write(write(a), EVE), churn(b).save({ note: 1 }));
    expect([a.value, a.questions]).toEqual([{ ...documentWith(EVE), note: 1 }, {}]);
  });

  it("on both sides, and the two creations merge", () => {
    const [a, b] = sites(documentWith(ADA));
    meet(write(write(a), { x: 1 }), write(write(b), { y: 1 }));
    expect([a.value, a.questions]).toEqual([documentWith({ x: 1, y: 1 }), {}]);
  });

  it("and a late change stays apart after the conflict was resolved", () => {
    const [a, b, c] = sites(documentWith(ADA));
    meet(write(write(a), EVE), write(b, PAID)).decide({ [path]: partOf(EVE) });
    expect(meet(a, write(c, { ...ADA, phone: 1 })).value).toEqual(documentWith(EVE));
    expect(Object.keys(a.questions)).toEqual([path]);
  });
});

describe("an object", () => {
  const raced = (change: (site: Site) => unknown, rules?: MergeRules): Site => {
    const [a, b] = sites({ guest: ADA }, rules);
    change(a);
    return meet(a, b.save({ guest: PAID }));
  };

  it("that was set to null, and then to another, conflicts with a change of the first", () => {
    const site = raced((a) => a.save({ guest: null }).save({ guest: EVE }));
    expect(site.questions).toEqual({ "/guest": [PAID, EVE] });
  });

  it("whose fields are all replaced stays the same object", () => {
    const site = raced((a) => a.patch({ set: { "/guest": EVE } }));
    expect([site.value, site.questions]).toEqual([{ guest: { ...EVE, paid: true } }, {}]);
  });

  it("under the rule `newest` is the one that was created last", () => {
    const site = raced((a) => a.save({ guest: undefined }).save({ guest: EVE }), { "/guest": "newest" });
    expect(mergeVersions(site.state.siblings, site.rules, hashing).value).toEqual({ guest: EVE });
  });
});

it("I2704: a save that brings back an expired document is no successor of the copy that another site has kept", () => {
  const [a, b] = sites({ ...ADA, seat: 1 });
  const read = a.read();
  const readAtB = b.save({ seat: 2 }).read();
  a.state = { ...a.state, siblings: [] };
  a.edit("put", { ...PAID, seat: 1 }, { read, isForgotten: true, node: a.node });
  meet(a, b);
  expect(b.edit("put", { ...ADA, seat: 3 }, { read: readAtB, node: b.node })).not.toBe("condition-failed");
  expect(Object.keys(b.questions)).not.toContain("");
});

describe("I2700: an edit of a conflicting value does not reach what was created after that conflict", () => {
  it("in a document", () => {
    const [a, b] = sites(ADA);
    meet(deleted(a).replace({ who: "bob", paid: false }), b.save({ seat: 1 }));
    b.save({ paid: true });
    deleted(a).edit("update", EVE, { read: a.read(), initial: { paid: false }, node: a.node });
    expect(meet(a, b).value).toEqual(EVE);
    expect(a.questions[""]).toContainEqual({ who: "bob", paid: true });
  });

  it("in an object", () => {
    const [a, b] = sites({ guest: ADA });
    meet(a.save({ guest: "none" }), b.save({ guest: { ...ADA, seat: 1 } }));
    b.save({ guest: { ...PAID, seat: 1 } });
    a.update((value) => delete value.guest).save({ guest: EVE });
    expect(meet(a, b).value).toEqual({ guest: EVE });
    expect(a.questions["/guest"]).toContainEqual({ ...PAID, seat: 1 });
  });
});
