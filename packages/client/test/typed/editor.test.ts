/** An editor outlasts errors, and never repeats a save that the cluster may have forgotten (I1250 to I1257). */
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { z } from "zod";
import { followingContext, operationIdOf, READ_ON_REQUEST } from "@kvorum/core/client";
import { RecentStates } from "../../../core/src/node/replica/recent-states.js";
import { bytes } from "../../src/values/codecs/codecs.js";
import type { Documents } from "../../src/handles/documents.js";
import type { Editor, EditorOptions } from "../../src/editing/editor.js";
import { Kvorum } from "../../src/handles/kvorum.js";
import { contextBytes } from "../../src/base/results/context-text.js";
import { startMemoryNode } from "../../src/testing/memory-node.js";
import type { Transport } from "../../src/port/transport.js";
import { Line, sleepFor } from "./line.js";

interface Form {
  title?: string;
  note?: string;
  text?: string;
  n?: number;
  items?: { id: string; done?: boolean }[];
}

const merge = { "/text": "text", "/n": "sum", "/items": { by: "id" } } as const;
let node: Transport;
let kv: Kvorum;
let forms: Documents<Form>;
let keys = 0;
beforeAll(async () => {
  kv = Kvorum.over((node = await startMemoryNode()), { timeout: 60_000 });
  await kv.configure("forms", { merge });
  forms = kv.documents<Form>("forms");
}, 120_000);
afterEach(() => void vi.restoreAllMocks());
afterAll(() => kv.close());

const until = (check: () => unknown) => vi.waitFor(check, { timeout: 30_000, interval: 5 });
const stored = async (key: string) => (await forms.get(key))!;
const change = (editor: Editor<Form>, fields: Form) => editor.set({ ...editor.value, ...fields });
const conflicts = async (key: string) =>
  Object.fromEntries((await stored(key)).questions.map((each) => [each.path, each.candidates.map((c) => c.value)]));

async function created(value: Form): Promise<string> {
  const key = `k${keys++}`;
  await forms.put(key, value);
  return key;
}

function page() {
  const line = new Line(node);
  return { line, client: Kvorum.over(line, { timeout: 60_000 }) };
}

/** Its editor saves only when it is told to. */
async function opened(key: string, model = {}, options: EditorOptions = { delay: "1m" }, bucket = "forms") {
  const { line, client } = page();
  const editor = client.documents<Form>(bucket, model).edit(key, options);
  onTestFinished(() => (line.close(), editor.close().catch(() => {})));
  await until(() => expect(editor.status).toBe("saved"));
  return { line, client, editor };
}

async function conflict(key: string, ...values: Form[]): Promise<void> {
  const { value, context } = await stored(key);
  for (const each of values) await forms.put(key, { ...value, ...each }, { context, idempotencyKey: `${keys++}` });
}

describe("conflicts", () => {
  test("I1251: a conflict of two others hides nothing from a third person", async () => {
    const key = await created({ title: "a", note: "", n: 0 });
    const { editor } = await opened(key);
    change(editor, { note: "mine" });
    await editor.flush();
    await conflict(key, { title: "b" }, { title: "c" });
    await forms.patch(key, { increment: { "/n": 5 } });
    await until(() => expect(editor.value).toEqual({ title: "c", note: "mine", n: 5 }));
  });

  test("a party keeps its side and sees the rest, and typing in either place leaves the conflict open", async () => {
    const key = await created({ title: "a", note: "", n: 0 });
    const { editor } = await opened(key);
    const old = await stored(key);
    change(editor, { title: "mine" });
    await editor.flush();
    await forms.put(key, { title: "theirs", note: "x", n: 10 }, old);
    await until(() => expect(editor.value).toEqual({ title: "mine", note: "x", n: 10 }));
    for (const [at, title] of ["mine", "mine 2", "mine 3", "mine 3"].entries()) {
      change(editor, { title, note: `x${at}`, n: editor.value!.n! + 1 });
      await editor.flush();
      await forms.patch(key, { increment: { "/n": 10 } });
      await until(() => expect(editor.value).toEqual({ title, note: `x${at}`, n: 21 + 11 * at }));
      expect(await conflicts(key)).toEqual({ "/title": at === 0 ? [title, "theirs"] : ["theirs", title] });
    }
  });

  test("in a text, a party keeps its line and sees the changes of other lines", async () => {
    const key = await created({ text: "a\n-\nb\n" });
    const { editor } = await opened(key);
    const old = await stored(key);
    change(editor, { text: "mine\n-\nb\n" });
    await editor.flush();
    await forms.put(key, { text: "theirs\n-\nb\n" }, old);
    await forms.update(key, (form) => ({ text: form!.text!.replace("b\n", "third\n") }));
    await until(() => expect(editor.value).toEqual({ text: "mine\n-\nthird\n" }));
    change(editor, { text: "mine too\n-\nthird\n" });
    await editor.flush();
    expect(await conflicts(key)).toEqual({ "/text": ["theirs\n-\nthird\n", "mine too\n-\nthird\n"] });
  });

  test("a party that has removed an element does not see it, and leaves it in its place", async () => {
    const key = await created({ items: [{ id: "a" }, { id: "b" }], note: "" });
    const { editor } = await opened(key);
    const old = await stored(key);
    change(editor, { items: [{ id: "b" }] });
    await editor.flush();
    await forms.put(key, { items: [{ id: "a", done: true }, { id: "b" }], note: "x" }, old);
    await until(() => expect(editor.value).toEqual({ items: [{ id: "b" }], note: "x" }));
    change(editor, { note: "y" });
    await editor.flush();
    expect((await stored(key)).value).toEqual({ items: [{ id: "a", done: true }, { id: "b" }], note: "y" });
    expect(Object.keys(await conflicts(key))).toEqual(["/items/id=a"]);
  });

  test.each(["one after the other", "at once"])("two beginnings conflict only in the title: %s", async (how) => {
    const key = `k${keys++}`;
    const model = { initial: { title: "", note: "", n: 100 } };
    const { editor: ada } = await opened(key, model);
    const { editor: bob } = await opened(key, model);
    change(ada, { title: "Ada", n: 99 });
    change(bob, { title: "Bob", note: "x", n: 98 });
    if (how !== "at once") await ada.flush().then(() => until(() => expect(bob.stored).toBeDefined()));
    await Promise.all([ada.flush(), bob.flush()]);
    expect([Object.keys(await conflicts(key)), (await stored(key)).value.n]).toEqual([["/title"], 97]);
    await until(() => expect(ada.value).toEqual({ title: "Ada", note: "x", n: 97 }));
    await until(() => expect(bob.value).toEqual({ title: "Bob", note: "x", n: 97 }));
  });
});

describe("errors", () => {
  test.each(["unauthorized", "forbidden", "protocol", "overloaded"] as const)("I1250: it outlasts %s", async (code) => {
    const key = await created({ n: 0 });
    const line = new Line(node);
    const editor = new Kvorum(line).documents<Form>("forms", { timeout: 60_000 }).edit(key, { delay: 0 });
    await until(() => expect(editor.status).toBe("saved"));
    line.down = code;
    change(editor, { n: 1 });
    await forms.patch(key, { increment: { "/n": 10 } });
    await until(() => expect(editor.error).toMatchObject({ code }));
    line.down = undefined;
    await until(() => expect([editor.value, editor.status, editor.error]).toEqual([{ n: 11 }, "saved", undefined]));
    await editor.close();
  });

  test("it reports a stored value that is invalid, and goes on with the next", async () => {
    const key = await created({ n: 0 });
    const { editor } = await opened(key, { schema: z.object({ n: z.number().max(5) }) });
    await forms.put(key, { n: 9 });
    await until(() => expect([editor.error?.code, editor.value]).toEqual(["bad-value", { n: 0 }]));
    await forms.put(key, { n: 2 });
    await until(() => expect([editor.error, editor.value]).toEqual([undefined, { n: 2 }]));
  });

  test("I1250: a save whose response is lost counts once after a sign-out", async () => {
    const key = await created({ n: 0 });
    const { editor, line } = await opened(key);
    line.downAfterWrite = "unauthorized";
    change(editor, { n: 1 });
    await expect(editor.flush()).rejects.toMatchObject({ code: "unauthorized" });
    line.down = undefined;
    change(editor, { n: 2 });
    await editor.flush();
    expect((await stored(key)).value).toEqual({ n: 2 });
  });
});

test("a save that conflicts after a late response leaves the sum alone", async () => {
  const key = await created({ title: "a", n: 0 });
  const { editor, line } = await opened(key);
  line.downAfterWrite = "unauthorized";
  change(editor, { n: 1 });
  await editor.flush().catch(() => {});
  for (const title of "bcde") await forms.update(key, (form) => ({ title, n: form!.n! + 10 }));
  change(editor, { title: "mine", n: 2 });
  // As after a restart.
  vi.spyOn(RecentStates.prototype, "of").mockReturnValue([] as never);
  line.down = undefined;
  await editor.flush();
  expect([(await stored(key)).value.n, await conflicts(key)]).toEqual([42, { "/title": ["e", "mine"] }]);
  await until(() => expect(editor.value).toEqual({ title: "mine", n: 42 }));
});

describe("after a long time", () => {
  /** The save or its response is lost, and the page learns nothing for 14 minutes. `others` is a patch of that time. */
  async function inDoubt(first: Form, fields: Form, lost: "request" | "response" = "response", others?: object) {
    const key = await created(first);
    const { editor, line } = await opened(key);
    line[lost === "request" ? "downInWrite" : "downAfterWrite"] = "unauthorized";
    change(editor, fields);
    await editor.flush().catch(() => {});
    if (others !== undefined) await forms.patch(key, others);
    sleepFor(14);
    line.down = undefined;
    return { key, editor, line };
  }
  const counting = { increment: { "/n": 1 } };

  test.each<[string, Form, Form, "request" | "response", object | undefined, Form]>([
    ["the document is unchanged", { n: 0 }, { n: 1 }, "request", undefined, { n: 1 }],
    ["it has the save's version", { n: 0 }, { n: 1 }, "response", undefined, { n: 1 }],
    ["its counter names the save", { n: 0 }, { n: 1 }, "response", counting, { n: 2 }],
    ["the save only assigns", { n: 0, title: "a" }, { title: "b" }, "request", counting, { n: 1, title: "b" }],
    [
      "it adds an element with an id",
      { n: 0 },
      { items: [{ id: "x" }] },
      "request",
      counting,
      { n: 1, items: [{ id: "x" }] },
    ],
    [
      "it adds a line to a text that is unchanged",
      { n: 0, text: "a" },
      { text: "a\nb" },
      "request",
      counting,
      { n: 1, text: "a\nb" },
    ],
  ])("I1252: a save in doubt counts once if %s", async (_, first, fields, lost, others, expected) => {
    const { key, editor } = await inDoubt(first, fields, lost, others);
    await editor.flush();
    expect(await stored(key)).toMatchObject({ value: expected, questions: [] });
  });

  test("I1252: a line that is added to a text which others have changed stays in doubt", async () => {
    const { editor } = await inDoubt({ text: "a\nb" }, { text: "a\nb\nc" }, "request", { text: "A\nb" });
    await expect(editor.flush()).rejects.toMatchObject({ code: "outcome-unknown" });
  });

  test("I1252: a save in doubt is not repeated, and discard goes on from what is stored", async () => {
    const { key, editor, line } = await inDoubt({ n: 0 }, { n: 1 }, "request", counting);
    await expect(editor.flush()).rejects.toMatchObject({ code: "outcome-unknown" });
    change(editor, { note: "later" });
    await forms.patch(key, { increment: { "/n": 10 } });
    await until(() => expect(editor.stored?.value).toEqual({ n: 11 }));
    expect([editor.error?.code, editor.status, line.writes.length]).toEqual(["outcome-unknown", "unsaved", 1]);
    editor.discard();
    expect([editor.error, editor.status, editor.value]).toEqual([undefined, "saved", { n: 11 }]);
    change(editor, { n: 12 });
    await editor.close();
    expect((await stored(key)).value).toEqual({ n: 12 });
  });

  test("saveAgain saves the changes as new ones", async () => {
    const { key, editor } = await inDoubt({ n: 0 }, { n: 1 }, "request", counting);
    await editor.flush().catch(() => {});
    editor.saveAgain();
    expect(editor.error).toBeUndefined();
    await editor.flush();
    expect((await stored(key)).value).toEqual({ n: 2 });
  });

  test("nothing is asked if the document has the save's changes", async () => {
    const { key, editor } = await inDoubt({ title: "a", text: "a\n" }, { title: "b", text: "a\nb\n" });
    change(editor, { note: "later" });
    await editor.flush();
    expect(await stored(key)).toMatchObject({ value: { title: "b", text: "a\nb\n", note: "later" }, questions: [] });
  });

  test("nothing is asked for a save that was never sent", async () => {
    const key = await created({ n: 0 });
    const { editor, line } = await opened(key);
    line.down = "unauthorized";
    change(editor, { n: 1 });
    await editor.flush().catch(() => {});
    await forms.patch(key, { increment: { "/n": 10 } });
    sleepFor(60);
    line.down = undefined;
    await editor.flush();
    expect((await stored(key)).value).toEqual({ n: 11 });
  });

  test("I1252: a document whose delete is forgotten comes back only by saveAgain", async () => {
    const gone = kv.documents<Form>("gone");
    await gone.put("k", { title: "a" });
    const { editor, line } = await opened("k", {}, undefined, "gone");
    line.down = "unauthorized";
    change(editor, { title: "b" });
    // That leaves no tombstone either.
    await kv.deleteBucket("gone");
    await until(() => expect(editor.error).toBeDefined());
    sleepFor(14);
    line.down = undefined;
    await expect(editor.flush()).rejects.toMatchObject({ code: "outcome-unknown" });
    expect(await gone.get("k")).toBeUndefined();
    editor.saveAgain();
    await editor.flush();
    expect((await gone.get("k"))?.value).toEqual({ title: "b" });
  });

  test.each(["saveAgain", "discard"] as const)(
    "I2700: the changes to a deleted document stay out of its successor until %s",
    async (choice) => {
      const key = await created({ title: "ada", n: 3 });
      const { editor } = await opened(key);
      change(editor, { note: "paid" });
      await forms.delete(key);
      await forms.put(key, { title: "eve", n: 1 });
      await until(() => expect(editor.stored?.value.title).toBe("eve"));
      await expect(editor.flush()).rejects.toMatchObject({ code: "condition-failed", effect: "none" });
      expect([editor.value, editor.error?.code]).toEqual([{ title: "ada", n: 3, note: "paid" }, "condition-failed"]);
      expect(await stored(key)).toMatchObject({ value: { title: "eve", n: 1 }, questions: [] });
      editor[choice]();
      await editor.flush();
      expect((await stored(key)).value).toEqual({
        title: "eve",
        n: 1,
        ...(choice === "saveAgain" && { note: "paid" }),
      });
    },
  );

  test("I2701: a change of an element that was created again is a conflict", async () => {
    const key = await created({ items: [{ id: "a", done: false }] });
    const { editor } = await opened(key);
    change(editor, { items: [{ id: "a", done: true }] });
    await forms.patch(key, { items: [] });
    await forms.patch(key, { items: [{ id: "a", done: false }], note: "new" });
    await until(() => expect(editor.stored?.value.note).toBe("new"));
    await editor.flush();
    expect((await stored(key)).value.items).toEqual([{ id: "a", done: false }]);
    expect(Object.keys(await conflicts(key))).toEqual(["/items/id=a"]);
  });

  test("I2700: a value that follows an unsaved delete is a new document", async () => {
    const key = await created({ title: "ada" });
    const base = await stored(key);
    const { editor } = await opened(key);
    editor.remove();
    editor.set({ title: "eve" });
    await editor.flush();
    await expect(forms.put(key, { title: "ada", note: "paid" }, { base })).rejects.toMatchObject({
      code: "condition-failed",
    });
    expect(await stored(key)).toMatchObject({ value: { title: "eve" }, questions: [] });
  });

  test("I2700: an unsaved change does not move to an earlier document that a late save has brought back", async () => {
    const key = await created({ title: "ada" });
    const base = await stored(key);
    await forms.delete(key);
    await forms.update(key, () => ({ title: "eve" }));
    const { editor } = await opened(key);
    editor.set({ title: "eve", note: "paid" });
    await forms.delete(key);
    await forms.put(key, { title: "ada", n: 1 }, { base });
    await until(() => expect(editor.stored?.value).toEqual({ title: "ada", n: 1 }));
    await editor.flush();
    expect(JSON.stringify(await stored(key))).not.toContain('{"title":"ada","n":1,"note":"paid"}');
    expect((await stored(key))?.value).toEqual({ title: "eve", note: "paid" });
  });

  test("I2700: saveAgain does not move an unsaved delete to the document that has the key now", async () => {
    const key = await created({ title: "ada" });
    const { editor } = await opened(key);
    change(editor, { note: "paid" });
    await forms.delete(key);
    await forms.update(key, () => ({ title: "eve" }));
    await expect(editor.flush()).rejects.toMatchObject({ code: "condition-failed" });
    await until(() => expect(editor.stored?.value).toEqual({ title: "eve" }));
    editor.remove();
    editor.saveAgain();
    await editor.flush();
    expect((await forms.get(key))?.value).toEqual({ title: "eve" });
  });

  test("I2700: a value after a delete stays apart from a change that has outlasted the delete", async () => {
    const key = await created({ title: "ada" });
    const { editor } = await opened(key, { initial: {} });
    editor.remove();
    editor.set({ note: "new" });
    await forms.patch(key, { set: { "/n": 1 } });
    await editor.flush();
    expect((await stored(key)).value).toEqual({ note: "new" });
    expect((await conflicts(key))[""]).toContainEqual({ title: "ada", n: 1 });
  });

  test("I2700: an unsaved change stays with its document when a later one comes back beside it", async () => {
    const key = await created({ title: "ada" });
    const ada = await stored(key);
    await forms.delete(key);
    await forms.update(key, () => ({ title: "eve" }));
    const eve = await stored(key);
    await forms.delete(key);
    await forms.put(key, { title: "ada", n: 1 }, { base: ada });
    const { editor } = await opened(key);
    change(editor, { note: "paid" });
    await forms.put(key, { title: "eve", n: 2 }, { base: eve });
    await until(() => expect(editor.stored?.value).toEqual({ title: "eve", n: 2 }));
    await editor.flush().catch(() => {});
    expect((await stored(key)).value).toEqual({ title: "eve", n: 2 });
  });

  test("I1256: a call does not repeat its write after the machine has slept", async () => {
    const key = await created({ n: 0 });
    const { line, client } = page();
    line.downAfterWrite = "unreachable";
    const patching = client.documents("forms").patch(key, { increment: { "/n": 1 } });
    await until(() => expect(line.down).toBeDefined());
    sleepFor(14);
    line.down = undefined;
    await expect(patching).rejects.toMatchObject({ effect: "unknown" });
    expect(line.writes).toHaveLength(1);
  });

  test("I1256: a lock is lost when the machine has slept through its lease", async () => {
    const lock = await kv.lock("nap", { ttl: 600 });
    const { signal } = lock;
    sleepFor(10);
    // Its timer for the next look is due before this one.
    await new Promise((resolve) => setTimeout(resolve, 1_001)).then(() => new Promise((done) => setTimeout(done, 2)));
    expect(signal.reason).toMatchObject({ code: "lock-lost" });
  });
});

describe("the end", () => {
  test("I1257: closing the client saves its editors, and closing a session leaves them open", async () => {
    const key = await created({ n: 0 });
    const { editor, client } = await opened(key);
    await client.session().close();
    change(editor, { n: 1 });
    await client.close();
    expect((await stored(key)).value).toEqual({ n: 1 });
  });

  test("closing the client rejects during an outage, and closes it all the same", async () => {
    const line = new Line(node);
    const client = new Kvorum(line);
    const editor = client.documents<Form>("forms", { timeout: 60_000 }).edit(await created({ n: 0 }));
    await until(() => expect(editor.status).toBe("saved"));
    line.down = "unreachable";
    change(editor, { n: 1 });
    const closing = expect(editor.close()).rejects.toMatchObject({ code: "unreachable" });
    await expect(client.close()).rejects.toMatchObject({ code: "unreachable" });
    await closing;
    expect([line.closed.aborted, editor.status]).toEqual([true, "unsaved"]);
  });

  test("editors that are closed at once send nothing", async () => {
    const key = await created({ n: 0 });
    const { client, line } = page();
    await Promise.all(Array.from({ length: 1_000 }, () => client.documents("forms").edit(key).close()));
    expect(line.requests).toEqual([]);
  });
});

describe("a delete by the same client", () => {
  const deletes: Record<string, (client: Kvorum, key: string, context: string) => Promise<unknown>> = {
    documents: (client, key) => client.documents("forms").delete(key),
    "with a context": (client, key, context) => client.documents("forms").delete(key, { context }),
    bucket: (client, key) => client.bucket("forms", { codec: bytes() }).delete(key),
    session: (client, key) => client.session().documents("forms").delete(key),
    batch: (client, key) => client.documents("forms").batch([{ op: "delete", key }]),
  };
  const saves: Record<string, (editor: Editor<Form>, line: Line) => unknown> = {
    waits: () => {},
    "is closing": (editor) => void editor.close(),
    "is on its way": (editor, line) =>
      new Promise<void>((isSent) => {
        line.beforeWrite = () => (isSent(), new Promise((resolve) => setTimeout(resolve, 20)));
        void editor.flush();
      }),
    "has failed": async (editor, line) => {
      line.down = "forbidden";
      await editor.flush().catch(() => {});
      line.down = undefined;
    },
  };

  describe.each(Object.entries(deletes))("%s", (_, remove) => {
    test.each(Object.entries(saves))("I1492: the document stays deleted if its save %s", async (_, save) => {
      const key = await created({ title: "a" });
      const { editor, client, line } = await opened(key);
      const { context } = await stored(key);
      change(editor, { title: "b" });
      await save(editor, line);
      await Promise.all([remove(client, key, context), editor.close()]);
      expect(await forms.get(key)).toBeUndefined();
    });
  });

  test("I1492: so it does after a save whose response is lost, or that outlasts the delete", async () => {
    for (const isLost of [true, false]) {
      const key = await created({ title: "a" });
      const { editor, client, line } = await opened(key);
      change(editor, { title: "b" });
      let arrive = (): void => {};
      if (isLost) line.downAfterWrite = "unauthorized";
      else
        line.beforeWrite = () => new Promise<void>((resolve) => ((arrive = resolve), (line.beforeWrite = undefined)));
      const flushed = editor.flush().catch(() => {});
      await (isLost ? flushed : until(() => expect(line.writes).toHaveLength(1)));
      line.down = undefined;
      await client.documents("forms").delete(key, { timeout: isLost ? undefined : 2_000 });
      arrive();
      await editor.close();
      // The late save is sent again with its state, and then deleted.
      if (!isLost) await until(() => expect(line.deletes).toBe(2));
      await until(async () => expect(await forms.get(key)).toBeUndefined());
    }
  });

  test("I1492: so does an item of a collection, and no other, and all of a deleted bucket", async () => {
    const { client } = page();
    const items = client.documents<Form>("items", { ordered: true }).collection("list");
    await items.putMany(["a", "b", "c"].map((sort) => ({ sort, value: { n: 0 } })));
    const editors = ["a", "b", "c"].map((sort) => items.edit(sort, { delay: "1m" }));
    await until(() => expect(editors.map(({ status }) => status)).not.toContain("loading"));
    for (const editor of editors) change(editor, { n: 1 });
    await items.delete("a");
    await Promise.all(editors.slice(0, 2).map((editor) => editor.close()));
    expect((await items.range().toArray()).map(({ sort, value }) => sort + value.n)).toEqual(["b1", "c0"]);
    await client.deleteBucket("items");
    await client.close();
    expect(await kv.documents("items").keys().next()).toMatchObject({ done: true });
  });

  test("I1492: so does a document whose conflict is resolved by deleting it", async () => {
    const key = await created({ title: "a" });
    const { context } = await stored(key);
    await forms.put(key, { title: "b" });
    await forms.delete(key, { context });
    const { editor, client } = await opened(key);
    change(editor, { title: "c" });
    await client.documents("forms").decide(key, { "": undefined });
    await editor.close();
    expect(await forms.get(key)).toBeUndefined();
  });

  test.each<[string, (own: Documents<Form>, key: string, editor: Editor<Form>) => Promise<unknown>]>([
    ["another client deletes", (_, key) => forms.delete(key)],
    ["the delete fails", (own, key) => own.delete(key, { signal: AbortSignal.abort() }).catch(() => {})],
    [
      "the user types on",
      (own, key, editor) => {
        const deleted = own.delete(key);
        change(editor, { note: "x" });
        return deleted;
      },
    ],
    ["the same client puts", (own, key) => own.put(key, { title: "a", note: "x" })],
    ["the same client patches", (own, key) => own.patch(key, { note: "x" })],
    ["the same client updates", (own, key) => own.update(key, (form) => ({ ...form, note: "x" }))],
  ])("the changes are saved if %s", async (_, act) => {
    const key = await created({ title: "a" });
    const { editor, client } = await opened(key);
    change(editor, { title: "b" });
    await act(client.documents<Form>("forms"), key, editor);
    await editor.close();
    expect((await stored(key)).value.title).toBe("b");
  });
});

describe("a save that follows another", () => {
  const write = (key: string, value: Form, context: string, idempotencyKey: string, follows?: string) => {
    const token = contextBytes(context);
    return node.put("forms", key, new TextEncoder().encode(JSON.stringify(value)), {
      context: follows ? followingContext({ follows: operationIdOf(node.primitives, key + follows), token }) : token,
      idempotencyKey: key + idempotencyKey,
      contentType: "application/json",
      document: { action: "put" },
    });
  };

  test.each(["in order", "overtaking", "after another user's change"])(
    "I1491: it edits that value once: %s",
    async (how) => {
      const key = await created({ title: "", note: "", n: 0 });
      const { context } = await stored(key);
      const first = () => write(key, { title: "a", note: "", n: 1 }, context, "first");
      const second = () => write(key, { title: "ab", note: "", n: 2 }, context, "second", "first");
      const other = () => forms.update(key, (form) => ({ ...form, note: "x", n: form!.n! + 10 }));
      if (how === "after another user's change") await first().then(other).then(second);
      else await Promise.all(how === "in order" ? [first(), second()] : [second(), first()]).then(other);
      await Promise.all([first(), second()]);
      expect(await stored(key)).toMatchObject({ value: { title: "ab", note: "x", n: 12 }, questions: [] });
    },
  );

  test("I1491: it is refused while the other is not stored", async () => {
    const key = await created({ n: 0 });
    const following = write(key, { n: 2 }, (await stored(key)).context, "second", "first");
    await expect(following).rejects.toMatchObject({ code: "condition-failed", effect: "none" });
    expect((await stored(key)).value).toEqual({ n: 0 });
  });
});

describe("traffic", () => {
  test("I1253: changes cost no read, and a save sends its state only when the node asks", async () => {
    const key = await created({ title: "a", n: 0 });
    const { editor, line } = await opened(key);
    change(editor, { n: 1 });
    await editor.flush();
    await forms.patch(key, { increment: { "/n": 10 } });
    await until(() => expect(editor.value?.n).toBe(11));
    expect(line.requests.filter((each) => each === "get")).toHaveLength(1);

    // A delete overtakes the save.
    line.beforeWrite = () => ((line.beforeWrite = undefined), forms.delete(key));
    change(editor, { n: 12 });
    await editor.flush();
    expect(line.writes.map(({ document }) => document?.read === READ_ON_REQUEST)).toEqual([true, true, false]);
    expect(await stored(key)).toMatchObject({ value: { title: "a", n: 12 }, questions: [{ path: "" }] });
  });
});

describe("I1255: live and watch", () => {
  const next = async <T>(results: AsyncGenerator<T, void>) => (await results.next()).value as T;

  test.each(["unauthorized", "forbidden", "protocol"] as const)("outlast %s", async (code) => {
    const key = await created({ n: 0 });
    const { line, client } = page();
    const documents = client.documents<Form>("forms");
    const results = documents.live(async () => (await documents.get(key))?.value.n, { key });
    const events = documents.watch({ key });
    await Promise.all([next(results), next(events)]);
    line.down = code;
    const event = next(events);
    await forms.put(key, { n: 1 });
    expect(await next(results)).toMatchObject({ value: 0, error: { code } });
    line.down = undefined;
    expect([await next(results), await event]).toMatchObject([{ value: 1, error: undefined }, { value: { n: 1 } }]);
  });

  test.each([
    ["unauthorized", false],
    ["forbidden", true],
  ] as const)("end with %s if it is the program's mistake", async (code, hasFunction) => {
    const { line, client } = page();
    Object.assign(line, { down: code, hasFunction });
    await expect(next(client.documents("forms").watch())).rejects.toMatchObject({ code });
    await expect(next(client.documents("forms").live(() => 1))).rejects.toMatchObject({ code });
  });

  test("live outlasts a value that is invalid for a while", async () => {
    const key = await created({ n: 0 });
    const documents = kv.documents("forms", { schema: z.object({ n: z.number().max(5) }) });
    const results = documents.live(async () => (await documents.get(key))?.value.n, { key });
    await next(results);
    await forms.put(key, { n: 9 });
    expect(await next(results)).toMatchObject({ value: 0, error: { code: "bad-value" } });
    await forms.put(key, { n: 2 });
    expect(await next(results)).toEqual({ value: 2, error: undefined });
  });
});
