// tier: more
/** What the calls on documents tell a program is what the node knows: raced deletes, large merges, and their own results. */
import { Rng } from "@kvorum/core";
import { afterAll, describe, expect, test } from "vitest";
import { z } from "zod";
import { count } from "../../../core/test/counts.js";
import type { Document, Documents } from "../../src/index.js";
import { openFake } from "../../src/testing.js";
import { unnamed } from "./support.js";

type Form = Record<string, unknown>;

const kv = await openFake({ timeout: 60_000 });
afterAll(() => kv.close());
const forms = kv.documents<Form>("forms");
const asked = (found: Pick<Document<unknown>, "questions"> | undefined): unknown =>
  found?.questions.map(({ path, candidates }) => [path, ...candidates.map(({ value }) => value)]);
const paths = (found: Pick<Document<unknown>, "questions"> | undefined): unknown =>
  found?.questions.map(({ path }) => path);

async function all<T>(list: AsyncIterable<T>): Promise<T[]> {
  const items = [];
  for await (const item of list) items.push(item);
  return items;
}

/** All writers start from one read. `undefined` deletes. */
async function race<T extends Form>(documents: Documents<T>, key: string, base: T, ...sides: (Form | undefined)[]) {
  const { context } = await documents.put(key, base);
  for (const [at, side] of sides.entries()) {
    const options = { context, idempotencyKey: `${documents.name} ${key} ${context} ${at}` };
    await (side ? documents.put(key, { ...base, ...side }, options) : documents.delete(key, options));
  }
  return (await documents.get(key)) as Document<T>;
}

describe("I920: a delete that has raced a change", () => {
  test.each([
    [undefined, { n: 1 }],
    [{ n: 1 }, undefined],
    [undefined, { n: 1 }, undefined],
  ])("is a question in every kind of read: %o, %o", async (...sides) => {
    const documents = kv.documents<Form>(`reads${sides.map((side) => Number(!side)).join("")}`);
    const found = await race(documents, "k", { n: 0 }, ...sides);
    const events = documents.watch();
    await events.next();
    await documents.touch("k", 0);
    const [many] = await documents.getMany(["k"]);
    const reads = [
      found,
      many?.ok ? many.found : undefined,
      (await events.next()).value as Document<Form>,
      ...(await all(documents.entries())),
      ...(await all(documents.conflicts())),
    ];
    await events.return();
    expect(reads.map(asked)).toEqual(Array(5).fill([["", undefined, { n: 1 }]]));
    expect(await all(documents.bucket.conflicts())).toEqual([]);
  });

  test("outlives ordinary work and other decisions, with its time", async () => {
    let found = await race(forms, "work", { n: 0 }, { t: "a", u: "a" }, undefined, { t: "b", u: "b" });
    const deleted = found.questions[0]?.candidates[0];
    for (let n = 1; n <= 5; n++) {
      found = await forms.update("work", (form) => ({ ...form, n }));
      const saved = await forms.put("work", { ...found.value, saved: n }, found);
      await forms.patch("work", { patched: n });
      await forms.put("work", { ...found.value, saved: n, again: n }, saved);
      expect(paths(await forms.touch("work", 600))).toEqual(["", "/t", "/u"]);
    }
    found = await forms.decide("work", { "/t": "a" });
    expect(found.value).toEqual({ n: 5, t: "a", u: "b", saved: 5, patched: 5, again: 5 });
    expect(found.questions[0]?.candidates[0]).toEqual(deleted);
    expect(paths(await forms.decide("work", { "": found.value }, found))).toEqual(["/u"]);
  });

  test.each<[string, (key: string, found: Document<Form>) => Promise<unknown>, Form | undefined]>([
    ["the shown value", (key, found) => forms.decide(key, { "": found.value }, found), { n: 1 }],
    ["another value", (key) => forms.decide(key, { "": { n: 2 } }), { n: 2 }],
    [
      "no value",
      async (key, found) => expect(await forms.decide(key, { "": undefined }, found)).toBe(undefined),
      undefined,
    ],
    ["a delete", (key) => forms.delete(key), undefined],
    ["a put without a context", (key) => forms.put(key, { n: 1 }), { n: 1 }],
    [
      "a decision with the context of a save",
      async (key, found) => forms.decide(key, { "": { n: 2 } }, await forms.put(key, { n: 2 }, found)),
      { n: 2 },
    ],
  ])("is closed by %s", async (key, close, value) => {
    await close(key, await race(forms, key, { n: 0 }, undefined, { n: 1 }));
    const found = await forms.get(key);
    expect([found?.value, found?.questions ?? []]).toEqual([value, []]);
  });

  test("is decided without undoing a later write, and a stale save does not ask again", async () => {
    const found = await race(forms, "late", { n: 0 }, undefined, { n: 1 });
    await forms.patch("late", { later: true });
    await forms.decide("late", { "": found.value }, found);
    await forms.put("late", { ...found.value, stale: true }, found);
    expect(await forms.get("late")).toMatchObject({ value: { n: 1, later: true, stale: true }, questions: [] });

    const other = await race(forms, "unseen", { n: 0 }, undefined, { n: 1 });
    await forms.patch("unseen", { n: 2 });
    expect(asked(await forms.decide("unseen", { "": undefined }, other))).toEqual([["", undefined, { n: 2 }]]);
  });

  test("is no question for a new creation, nor for its edits", async () => {
    await race(forms, "anew", { n: 0 }, undefined);
    await forms.put("anew", { n: 2 }, await forms.put("anew", { n: 1 }, { context: null }));
    expect(asked(await forms.get("anew"))).toEqual([]);
    await forms.delete("anew");
    expect(asked(await forms.update("anew", () => ({ n: 3 })))).toEqual([]);
  });

  test("joins the question of a schema", async () => {
    const schema = z.object({ from: z.number(), to: z.number(), n: z.number() }).refine(({ from, to }) => from <= to);
    const spans = kv.documents("spans", { schema });
    const found = await race(spans, "k", { from: 1, to: 9, n: 0 }, { from: 7 }, undefined, { to: 3 });
    await spans.put("k", { from: 1, to: 3, n: 1 }, found);
    const late = { from: 7, to: 9, n: 0 };
    expect((await all(spans.conflicts())).map(asked)).toEqual([[["", undefined, late, { from: 1, to: 3, n: 1 }]]]);
    expect(await spans.decide("k", { "": late })).toMatchObject({ value: late, questions: [] });
    await race(spans, "gone", { from: 1, to: 9, n: 0 }, { from: 7 }, undefined, { to: 3 });
    expect(await spans.decide("gone", { "": undefined })).toBeUndefined();
  });
});

test("I633: the question of a schema outlives a form's save, which keeps the changes that it was not shown", async () => {
  const schema = z.object({ from: z.number(), to: z.number(), n: z.number() }).refine(({ from, to }) => from <= to);
  const spans = kv.documents("spans", { schema });
  await spans.put(
    "own",
    { from: 1, to: 3, n: 1 },
    await race(spans, "own", { from: 1, to: 9, n: 0 }, { from: 7 }, { to: 3 }),
  );
  const found = await spans.get("own");
  expect(paths(found)).toEqual([""]);
  await spans.put("own", { from: 3, to: 3, n: 1 }, found);
  expect(await spans.get("own")).toMatchObject({ value: { from: 3, to: 3, n: 1 } });
  expect(asked(await spans.get("own"))).toEqual([["/from", 7, 3]]);
});

describe("I922: a merge above the limit of a value", () => {
  const text = (kB: number): string => "x".repeat(1000 * kB);

  test("takes edits that keep its size, and a decision", async () => {
    await race(forms, "large", { t: "old" }, { t: "a", a: text(600) }, { t: "b", b: text(600) }, undefined);
    await forms.patch("large", { patched: true });
    const updated = await forms.update("large", (form) => ({ ...form, updated: true }));
    await forms.put("large", { ...updated.value, saved: true }, updated);
    const touched = (await forms.touch("large", 600)) as Document<Form>;
    const more = { c: text(70) };
    for (const grow of [
      () => forms.patch("large", more),
      () => forms.update("large", (form) => ({ ...form, ...more })),
      () => forms.put("large", { ...touched.value, ...more }, touched),
      () => forms.put("small", touched.value),
    ])
      await expect(grow()).rejects.toMatchObject({ code: "too-large", effect: "none" });
    expect(paths(await forms.decide("large", { "/t": "a" }, touched))).toEqual([""]);
    const { value, questions } = await forms.decide("large", { "": { ...touched.value, t: "a" } });
    expect([Object.keys(value).sort().join(), questions]).toEqual(["a,b,patched,saved,t,updated", []]);
  });

  test("is decided step by step, although its candidates exceed the bound on siblings", async () => {
    const sides = Array.from({ length: 6 }, (_, at) => ({ t: at, u: at, [`own${at}`]: text(300) }));
    await race(forms, "many", {}, ...sides, undefined);
    expect(paths(await forms.decide("many", { "/t": 0 }))).toEqual(["", "/u"]);
    expect(paths(await forms.decide("many", { "/u": 0 }))).toEqual([""]);
  });
});

describe("I923: a call's result is what a read gives after it", () => {
  const schema = z
    .object({ from: z.number(), to: z.number(), title: z.string().trim().default("none"), note: z.string().optional() })
    .refine(({ from, to }) => from <= to);

  test.each([
    ["without a schema", {}],
    ["with a schema", { schema }],
    ["with a TTL", { ttl: 600 }],
  ] as const)("%s", async (name, options) => {
    const documents = kv.documents(name.replaceAll(" ", "-"), options as object) as Documents<Form>;
    for (let seed = 0; seed < count(25, 1_000); seed++) {
      const rng = new Rng(seed);
      const key = `k${seed}`;
      const base = { from: 1, to: 9 };
      const change = (): Form =>
        rng.pick<Form>([
          { from: rng.pick([1, 4, 7]) },
          { to: rng.pick([3, 6, 9]) },
          { title: rng.pick([" a", "b", "c"]) },
          { note: rng.pick(["n", undefined]) },
        ]);
      const reads = [await race(documents, key, base, { from: 7 }, rng.pick([{ to: 3 }, { title: "b" }, undefined]))];
      for (let step = 0; step < 12; step++) {
        const stale = rng.pick(reads);
        const last = reads.at(-1)!;
        const named = { idempotencyKey: `${name} ${key} ${step}` };
        const question = last.questions.length === 0 ? undefined : rng.pick(last.questions);
        const calls = {
          update: () => documents.update(key, (form = base) => ({ ...form, ...change() })),
          // A retry is taken beside the write that it has missed.
          retry: () =>
            documents.update(key, async (form = base) => {
              if (!isDisturbed) await documents.patch(key, { note: "between" }, named);
              if (!isDisturbed) kv.injectFailure({ operation: "put", how: "timeout" });
              isDisturbed = true;
              return { ...form, ...change() };
            }),
          patch: () => documents.patch(key, change(), rng.pick([{}, named])),
          touch: () => documents.touch(key, rng.pick([0, 300])),
          decide: () =>
            documents.decide(key, { [question?.path ?? ""]: question && rng.pick(question.candidates).value }, last),
          put: () => documents.put(key, { ...stale.value, ...change() }, { context: stale.context, ...named }),
          delete: () => documents.delete(key, { context: stale.context }),
        };
        let isDisturbed = false;
        const call = rng.pick(Object.keys(calls)) as keyof typeof calls;
        const about = `seed ${seed}, step ${step}: ${call}`;
        const before = await documents.get(key);
        const hadSiblings = ((await kv.bucket(documents.name).getSiblings(key))?.siblings.length ?? 0) > 1;
        // A write-back gives the same value another context.
        const comparable = (found: object | undefined): unknown =>
          found && (hadSiblings || call === "retry") ? { ...found, context: undefined } : unnamed(found);
        const result = await calls[call]().catch((error: unknown) => ({ error }));
        kv.clearFailures();
        const read = await documents.get(key);
        if (result !== undefined && "error" in result) {
          expect(result.error, about).toMatchObject({
            code: expect.stringMatching(/^(bad-|not-found|condition-)/),
            effect: "none",
          });
          if (call !== "retry") expect(comparable(read), about).toEqual(comparable(before));
        } else if (call === "put" || call === "delete") {
          const { siblings = [] } = (await documents.bucket.getSiblings(key)) ?? {};
          expect(result, about).toHaveProperty("siblings", siblings.length);
        } else expect(comparable(result), about).toEqual(comparable(read));
        if (read !== undefined) reads.push(read);
      }
      const listed = (await all(documents.conflicts())).find((each) => each.key === key);
      const read = await documents.get(key);
      expect(unnamed(listed), `seed ${seed}`).toEqual(unnamed(read?.questions.length ? { ...read, key } : undefined));
      await documents.delete(key);
    }
  });
});
