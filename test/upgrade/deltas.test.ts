// tier: more
/** A small edit of a long list or string leaves reads small, and real released clients and members lose nothing beside its record (I1350, I1353). */
import { randomUUID } from "node:crypto";
import { pathToFileURL } from "node:url";
import * as today from "@kvorum/client";
import { RawClient } from "@kvorum/client/internal";
import { afterAll, describe, expect, it, onTestFinished } from "vitest";
import { SlowLine } from "../../bench/src/slow-line.js";
import { useCluster } from "../support/cluster.js";
import { until } from "../support/until.js";
import { useRelease } from "./releases.js";

interface Note {
  readonly list: readonly string[];
  readonly body: string;
  readonly n: number;
}

const RELEASES = {
  "0.2": useRelease("cddfcbf4"),
  "0.3": useRelease("e7eaa80e"),
  "0.4": useRelease("4c1a4222"),
  "0.5": useRelease("0.5.0"),
};
const cluster = useCluster({ count: 1 });
const clients: today.Kvorum[] = [];
afterAll(() => Promise.all(clients.map((kv) => kv.close())));

async function connected(seed: string, client = today): Promise<today.Kvorum> {
  return clients[clients.push(await client.connect([seed], { timeout: 60_000 })) - 1]!;
}

const list = Array.from({ length: 1_000 }, (_, at) => `entry ${at}`);
const START: Note = { list, body: list.join(" "), n: 0 };
const appended = (note: Note, entry: string): Note => ({ ...note, list: [...note.list, entry] });

it("I1350: a read after a small edit moves hardly more than before, over TCP and over a WebSocket", async () => {
  const { peer, http } = cluster().node(0);
  const notes = (await connected(peer)).documents<Note>("notes");
  const key = randomUUID();
  using line = await SlowLine.to(http.port);
  await using page = await today.connect(line.url, { timeout: 60_000 });
  const raw = await RawClient.connect([peer], { timeoutMs: 60_000 });
  onTestFinished(() => raw.close());
  const moved = async (): Promise<number[]> => {
    const before = line.bytes;
    await page.documents("notes").get(key);
    return [line.bytes - before, (await raw.get("notes", key, {})).body.length];
  };
  await notes.put(key, START);
  const fresh = Math.min(...(await moved()));
  expect(fresh).toBeGreaterThan(JSON.stringify(START).length);
  for (const edit of [
    () => notes.update(key, (note) => appended(note!, "updated")),
    () => notes.patch(key, { list: ["patched", ...list] }),
    () => notes.update(key, (note) => ({ ...note!, list: note!.list.toSpliced(500, 1) })),
    async () => {
      const editor = notes.edit(key);
      await until("the editor has loaded", () => editor.status === "saved");
      editor.set({ ...appended(editor.value!, "saved"), body: `${START.body}!` });
      await editor.flush();
      await editor.close();
    },
  ]) {
    await edit();
    expect(Math.max(...(await moved()))).toBeLessThan(1.1 * fresh);
  }
});

/** Two writers save twice from one read. Their last saves change different fields, or else the same string. */
async function diverged(kv: today.Kvorum, isInConflict: boolean): Promise<string> {
  const notes = kv.documents<Note>("notes");
  const key = randomUUID();
  const start = await notes.put(key, START);
  const typed = (word: string): Note => ({ ...START, body: START.body.replace("entry 500", word) });
  const other = isInConflict ? [typed("c"), typed("c1")] : ["a", "a1"].map((entry) => appended(START, entry));
  for (const saves of [[typed("b"), typed("b1")], other]) {
    let { context } = start;
    for (const note of saves) ({ context } = await notes.put(key, note, { context }));
  }
  return key;
}

const MERGED = { list: [...list, "a1"], body: START.body.replace("entry 500", "b1"), n: 0 };
const bodiesOf = (document: today.Document<Note> | undefined): unknown[] =>
  document?.questions.flatMap(({ candidates }) => candidates.map(({ value }) => value)) ?? [];
const RIVALS = ["b1", "c1"].map((word) => START.body.replace("entry 500", word));

describe.each(Object.entries(RELEASES))("I1353: a client of release %s", (name, release) => {
  const both = async () => {
    const earlier = (await import(/* @vite-ignore */ pathToFileURL(release.client).href)) as typeof today;
    const { peer } = cluster().node(0);
    const [kv, old] = await Promise.all([connected(peer), connected(peer, earlier)]);
    const bucket = old.bucket("notes", { codec: earlier.json<Note>(), resolve: earlier.resolvers.threeWay() });
    return { kv, old, bucket, notes: kv.documents<Note>("notes") };
  };

  it("merges siblings with deltas, and its write merges with a concurrent one", async () => {
    const { kv, bucket, notes } = await both();
    const key = await diverged(kv, false);
    const { context } = (await notes.get(key))!;
    await bucket.update(key, (note) => appended(note!, "old"));
    await notes.put(key, { ...MERGED, body: `${MERGED.body}!` }, { context });
    const all = { ...appended(MERGED, "old"), body: `${MERGED.body}!` };
    expect([(await notes.get(key))?.value, (await bucket.get(key))?.value]).toEqual([all, all]);
  });

  it("keeps both values of a conflict", async () => {
    const { kv, old, bucket, notes } = await both();
    const key = await diverged(kv, true);
    await expect(bucket.update(key, (note) => appended(note!, "old"))).rejects.toThrow("/body");
    if (name === "0.2") return;
    await old.documents<Note>("notes").update(key, (note) => appended(note!, "old"));
    for (const each of [kv, old]) expect(bodiesOf(await each.documents<Note>("notes").get(key))).toEqual(RIVALS);
    const found = await notes.get(key);
    expect([found?.value.list.at(-1), found?.questions[0]?.ancestor]).toEqual(["old", { value: START.body }]);
  });
});

describe("I1353: a member of release 0.4", () => {
  const older = useCluster({ count: 1, prefix: "older", program: RELEASES["0.4"].program });

  it("merges and patches siblings whose deltas today's client has made", async () => {
    const kv = await connected(older().node(0).peer);
    const bucket = kv.bucket("notes", { codec: today.json<Note>(), resolve: today.resolvers.threeWay() });
    await bucket.put("k", START);
    const { context } = (await bucket.get("k"))!;
    for (const note of [appended(START, "a1"), { ...START, body: MERGED.body }])
      await bucket.put("k", note, { context });
    expect((await bucket.getSiblings("k"))?.siblings).toHaveLength(2);
    expect((await kv.documents<Note>("notes").patch("k", { n: 1 })).value).toEqual({ ...MERGED, n: 1 });
  });
});
