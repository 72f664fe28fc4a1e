// tier: more
/** On real processes, a small edit of a long document leaves reads small (I1350), and a large merge travels over TCP (I922). */
import { randomUUID } from "node:crypto";
import { connect } from "@kvorum/client";
import { RawClient } from "@kvorum/client/internal";
import { expect, it, onTestFinished } from "vitest";
import { SlowLine } from "../bench/src/slow-line.js";
import { useCluster } from "./support/cluster.js";
import { until } from "./support/until.js";

interface Note {
  readonly list: readonly string[];
  readonly body: string;
  readonly n: number;
}

const cluster = useCluster();

const list = Array.from({ length: 1_000 }, (_, at) => `entry ${at}`);
const START: Note = { list, body: list.join(" "), n: 0 };
const appended = (note: Note, entry: string): Note => ({ ...note, list: [...note.list, entry] });

it("I1350: a read after a small edit moves hardly more than before, over TCP and over a WebSocket", async () => {
  const { peer, http } = cluster().node(0);
  await using kv = await connect(peer, { timeout: 60_000 });
  const notes = kv.documents<Note>("notes");
  const key = randomUUID();
  using line = await SlowLine.to(http.port);
  await using page = await connect(line.url, { timeout: 60_000 });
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

it("I922: two saves of 600 kB are updated and decided", async () => {
  await using kv = await connect(cluster().node(0).peer, { timeout: 60_000 });
  const forms = kv.documents("forms");
  const { context } = await forms.put("large", { title: "" });
  for (const title of ["a", "b"])
    await forms.put("large", { title, [title]: "x".repeat(600_000) }, { context, idempotencyKey: title });
  const updated = await forms.update("large", (form) => ({ ...form, n: 1 }));
  await forms.put("large", { ...updated.value, n: 2 }, updated);
  await expect(forms.put("large", { a: "x".repeat(5_000_000) })).rejects.toMatchObject({ code: "too-large" });
  expect(await forms.decide("large", { "/title": "a" })).toMatchObject({ value: { title: "a", n: 2 }, questions: [] });
});
