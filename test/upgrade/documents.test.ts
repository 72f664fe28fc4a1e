// tier: more
/** The documents of the real client of 0.3.0 at today's members (I927), and today's client and sites at a member of 0.3.0. */
import { randomUUID } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import * as today from "@kvorum/client";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { useCluster } from "../support/cluster.js";
import { useRelease } from "./releases.js";
import { add, documentAt, send } from "./sites.mjs";
import { succeeds } from "./stored.js";

const release = useRelease("e7eaa80e");
const OPTIONS = { timeout: 60_000 };

interface Note {
  readonly title: string;
  readonly items: readonly string[];
  readonly body: string;
}
type Change = (note: Note) => Note;

const START: Note = { title: "Trip", items: ["book"], body: "one\ntwo\nthree\nfour\nfive\nsix\nseven\n" };
const append =
  (item: string): Change =>
  (note) => ({ ...note, items: [...note.items, item] });
const extend =
  (line: string, word: string): Change =>
  (note) => ({ ...note, body: note.body.replace(new RegExp(`^${line}.*`, "m"), `$& ${word}`) });
const entitle =
  (title: string): Change =>
  (note) => ({ ...note, title });

describe("a client of 0.3.0", () => {
  const cluster = useCluster({ count: 1 });
  let clients: today.Kvorum[] = [];
  let current: today.Documents<Note>;
  let old: today.Documents<Note>;

  beforeAll(async () => {
    const earlier = (await import(/* @vite-ignore */ pathToFileURL(release.client).href)) as typeof today;
    clients = await Promise.all([today, earlier].map((each) => each.connect([cluster().node(0).peer], OPTIONS)));
    await clients[0]!.configure("notes", { merge: { "/body": "text" } });
    current = clients[0]!.documents("notes");
    old = clients[1]!.documents("notes");
  });
  afterAll(() => Promise.all(clients.map((kv) => kv.close())));

  /** Returns a key at which each writer has saved its changes one by one, from one read and without seeing the others. */
  async function diverged(...writers: Change[][]): Promise<string> {
    const key = randomUUID();
    const start = await current.put(key, START);
    for (const changes of writers) {
      let note = START;
      let { context } = start;
      for (const change of changes) {
        note = change(note);
        ({ context } = await current.put(key, note, { context, idempotencyKey: randomUUID() }));
      }
    }
    return key;
  }

  const lists = (): Promise<string> => diverged(["pen", "nib", "cap"].map(append), ["ink", "jar", "lid"].map(append));
  const texts = (): Promise<string> =>
    diverged(
      ["a1", "a2", "a3", "a4"].map((word) => extend("one", word)),
      ["b1", "b2", "b3", "b4"].map((word) => extend("seven", word)),
    );
  const titles = (): Promise<string> => diverged([entitle("Rome")], [entitle("Paris")]);
  const ITEMS = ["book", "pen", "nib", "cap", "ink", "jar", "lid"];
  const BODY = "one a1 a2 a3 a4\ntwo\nthree\nfour\nfive\nsix\nseven b1 b2 b3 b4\n";

  const ways = {
    update: (key: string, change: Change) => old.update(key, (note) => change(note!)),
    async put(key: string, change: Change) {
      const { value, context } = (await old.get(key))!;
      await old.put(key, change(value), { context });
    },
  };

  /** For both clients, each trace is in the value or in a question, and no value has it twice. */
  async function expectKept(key: string, field: "items" | "body", traces: readonly string[]): Promise<void> {
    for (const documents of [current, old]) {
      const { value, questions } = (await documents.get(key))!;
      const offered = [value[field], ...questions.flatMap(({ candidates }) => candidates.map((each) => each.value))];
      const texts = offered.map((each) => JSON.stringify(each));
      for (const trace of traces)
        expect(Math.max(...texts.map((text) => text.split(trace).length - 1)), `${trace} in ${texts.join()}`).toBe(1);
    }
  }

  describe.each(Object.entries(ways))("loses no change by %s", (_, edit) => {
    it("when it appends to a list that today's release merges", async () => {
      const key = await lists();
      const merged = (await current.get(key))!;
      expect([merged.value.items.toSorted(), merged.questions]).toEqual([ITEMS.toSorted(), []]);
      for (const item of ["lamp", "bulb"]) await edit(key, append(item));
      await expectKept(key, "items", [...ITEMS, "lamp", "bulb"]);
      await current.update(key, (note) => append("desk")(note!));
      await expectKept(key, "items", [...ITEMS, "lamp", "bulb", "desk"]);
    });

    it("when it edits a text that today's release merges", async () => {
      const key = await texts();
      expect(await current.get(key)).toMatchObject({ value: { body: BODY }, questions: [] });
      for (const word of ["c1", "c2"]) await edit(key, extend("four", word));
      await expectKept(key, "body", ["a1 a2 a3 a4", "b1 b2 b3 b4", "c1 c2"]);
    });

    it("when it edits another field", async () => {
      const list = await lists();
      const text = await texts();
      for (const key of [list, text]) await edit(key, entitle("Oslo"));
      await expectKept(list, "items", ITEMS);
      await expectKept(text, "body", ["a1 a2 a3 a4", "b1 b2 b3 b4"]);
    });
  });

  describe.each([
    { field: "title", make: titles, own: "Rome and Paris" },
    { field: "items", make: lists, own: ITEMS },
    { field: "body", make: texts, own: BODY },
  ] as const)("closes its question about the $field", ({ field, make, own }) => {
    const path = `/${field}`;

    /** `close` gets the candidates, and returns what it has chosen. */
    async function expectClosed(
      close: (key: string, candidates: unknown[], context: string) => Promise<unknown>,
    ): Promise<void> {
      const key = await make();
      const { questions, context } = (await old.get(key))!;
      expect(questions.map((each) => each.path)).toEqual([path]);
      const chosen = await close(
        key,
        questions[0]!.candidates.map(({ value }) => value),
        context,
      );
      for (const documents of [old, current]) {
        const found = await documents.get(key);
        expect([found?.value, found?.questions]).toEqual([{ ...START, [field]: chosen }, []]);
      }
    }

    it.each([0, 1])("by decide, for candidate %i", (at) =>
      expectClosed(async (key, candidates, context) => {
        await old.decide(key, { [path]: candidates[at] }, { context });
        return candidates[at];
      }),
    );

    it("by assigning the other candidate", () =>
      expectClosed(async (key, [other]) => {
        await ways.put(key, (note) => ({ ...note, [field]: other }));
        return other;
      }));

    it("by writing its own merge", () =>
      expectClosed(async (key) => {
        await ways.update(key, (note) => ({ ...note, [field]: own }));
        return own;
      }));
  });
});

describe("a member of 0.3.0", () => {
  const cluster = useCluster({ count: 1, program: release.program });

  it("takes the writes of today's client, and no patch forgets its initial value", async () => {
    const kv = await today.connect([cluster().node(0).peer], OPTIONS);
    onTestFinished(() => kv.close());
    await kv.configure("flights", { merge: { "/seats": "sum" } });
    const flights = kv.documents("flights", { initial: { seats: 100 } });
    const book = { increment: { "/seats": -1 } };
    const { value, context } = await flights.update("updated", ({ seats }) => ({ seats: seats - 1 }));
    await flights.put("updated", { seats: value.seats - 1 }, { context });
    expect((await kv.documents("flights").patch("updated", book)).value).toEqual({ seats: 97 });
    for (const seats of [99, 98]) expect((await flights.patch("patched", book)).value).toEqual({ seats });
    await expect(flights.patch("keyed", book, { idempotencyKey: "once" })).rejects.toThrow(
      "every member to run release 0.4",
    );
    expect(await flights.get("keyed")).toBeUndefined();
    // Nor does it ignore this condition (I1220).
    for (const each of [kv.documents("flights"), kv.bucket("flights", { codec: today.json() })])
      await expect(each.patch("missing", book, { ifExists: true })).rejects.toThrow("every member to run release 0.5");
    expect(await flights.get("missing")).toBeUndefined();
  });

  const todays = useCluster({ count: 1, prefix: "today" });

  it.each(["calls", "is called by"])("%s a site of today's release over a link", async (role) => {
    const urls = [cluster, todays].map((each) => each().node(0).http.url);
    const [caller, called] = (role === "calls" ? urls : urls.toReversed()) as [string, string];
    const { folder } = cluster();
    const name = role.replaceAll(" ", "-");
    for (const url of urls) {
      await send(url, "PUT", `buckets/${name}`, { merge: { "/count": "sum" } });
      await add(url, `${name}/k`, 2);
    }
    const token = join(folder, `${name}.token`);
    writeFileSync(token, await succeeds(folder, "link", "invite", name, "--bucket", name, "--url", called));
    await succeeds(folder, "link", "add", name, "--merge", "--to", called, "--link-token-file", token, "--url", caller);
    await succeeds(folder, "link", "wait", name, "--url", caller);
    for (const url of urls) expect(await documentAt(url, `${name}/k`)).toEqual({ value: { count: 4 }, questions: [] });
  });
});
