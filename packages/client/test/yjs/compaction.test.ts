/** Compaction, pieces and invalid items of a Yjs document (I1306 to I1310). */
import { KvorumError } from "@kvorum/client";
import { loadDoc } from "@kvorum/client/yjs";
import { expect, test } from "vitest";
import * as Y from "yjs";
import { isLong } from "../../../core/test/counts.js";
import { putsOf } from "../../src/yjs/items.js";
import { StoredDoc } from "../../src/yjs/stored-doc.js";
import {
  BUCKET,
  expectText,
  isUpdate,
  KEY,
  keystrokes,
  OFFLINE,
  openRoom,
  PATIENT,
  updateOf,
  type Line,
} from "./room.js";

/** As single keystrokes, enough for a compaction. */
const TEXT = "abcdefghij".repeat(8);

function compact({ kv }: Line): Promise<boolean> {
  return new StoredDoc(kv, BUCKET, KEY, () => {}).compact(true, new AbortController().signal);
}

/** Makes an update of more than `bytes` take several pieces. */
function limited(line: Line, bytes: number): Line {
  const { around } = line;
  line.around = (request, send) =>
    request.bytes > bytes ? Promise.reject(new KvorumError("too-large", "a low limit")) : around(request, send);
  return line;
}

test("a typist compacts when the keystrokes outweigh the text, and not before", async () => {
  const room = await openRoom();
  await room.store([updateOf(new Y.Doc(), (text) => text.insert(0, "x".repeat(40_000))), ...keystrokes(TEXT)]);
  await compact(room.line());
  expect(await room.stored()).toHaveLength(81);
  await room.store(keystrokes(TEXT));
  const ada = await room.synced();
  ada.text.insert(0, "!");
  await expect.poll(room.stored, PATIENT).toHaveLength(1);
  expect(await room.loaded()).toBe(ada.text.toJSON());
});

test("a short script compacts before it ends, and deleted text then takes no space", async () => {
  const room = await openRoom();
  await room.store([updateOf(new Y.Doc(), (text) => text.insert(0, "x".repeat(100_000)))]);
  const ada = await room.synced();
  ada.text.delete(1, 99_999);
  await ada.provider.destroy();
  expect((await room.stored()).map(({ siblings }) => siblings[0]!.value.length < 100)).toEqual([true]);
});

test("I1306: a compaction that stops at any request loses nothing, and the next one tidies up", async () => {
  const text = "x".repeat(600) + TEXT;
  for (const stopAt of isLong ? [0, 1, 2, 3, 4, 5, 6, 40, 86] : [2, 4, 40]) {
    const room = await openRoom();
    const doc = new Y.Doc();
    await room.store([updateOf(doc, (each) => each.insert(0, "x".repeat(600))), ...keystrokes(TEXT, doc)]);
    const line = room.line();
    let writes = 0;
    line.around = ({ name }, send) => (name !== "range" && writes++ === stopAt ? Promise.reject(OFFLINE) : send());
    await compact(limited(line, 300)).catch(() => {});
    expect(await room.loaded(), `stopped at ${stopAt}`).toBe(text);
    await room.store(keystrokes(TEXT, doc));
    await compact(room.line());
    expect(await room.stored(), `stopped at ${stopAt}`).toHaveLength(1);
    expect(await room.loaded()).toBe(text + TEXT);
  }
});

test("I1306: a compaction leaves what is written after its read, also the result of one that races it", async () => {
  const room = await openRoom();
  const doc = new Y.Doc();
  await room.store(keystrokes(TEXT, doc));
  const slow = room.line();
  slow.around = async (request, send) => {
    if (isUpdate(request)) {
      await room.store(keystrokes("1", doc));
      await compact(room.line());
      await room.store(keystrokes("2", doc));
    }
    return send();
  };
  await compact(slow);
  expect(await room.stored()).toHaveLength(3);
  expect(await room.loaded()).toBe(`${TEXT}12`);
});

test("I1307: insertions and deletions whose dependencies have not arrived survive a compaction", async () => {
  const room = await openRoom();
  const doc = new Y.Doc();
  const late = keystrokes("<>", doc);
  await room.store([...keystrokes(TEXT, doc), updateOf(doc, (text) => text.delete(0, 1))]);
  await compact(room.line());
  expect(await room.stored()).toHaveLength(1);
  expect(await room.loaded()).toBe("");
  await room.store(late);
  expect(await room.loaded()).toBe(`>${TEXT}`);
});

test.each([
  ["an insertion", (text: Y.Text) => text.insert(0, "x".repeat(30))],
  ["a deletion", (text: Y.Text) => text.delete(0, 3)],
])(
  "I1308: the first pieces of %s are not applied, and stay until the document has it from elsewhere",
  async (_, change) => {
    const room = await openRoom();
    const doc = new Y.Doc();
    const typed = keystrokes(TEXT, doc);
    const update = Y.mergeUpdates([...typed, updateOf(doc, change)]);
    const puts = putsOf(update, 0, 100);
    for (const [sort, value] of puts.slice(0, 2)) await room.items.put(sort, value);
    await room.store(typed);
    await compact(room.line());
    expect(await room.stored()).toHaveLength(3);
    expect(await room.loaded()).toBe(TEXT);

    await room.store([update, ...keystrokes(TEXT, doc)]);
    await compact(room.line());
    expect(await room.stored()).toHaveLength(1);
    expect(await room.loaded()).toBe(doc.getText().toJSON());
  },
);

test("I1309: a read finds the text although a compaction runs before each of its pages", async () => {
  const room = await openRoom();
  const doc = new Y.Doc();
  await room.store(keystrokes(TEXT.repeat(13), doc));
  const reader = room.line();
  let pages = 0;
  reader.around = async ({ name }, send) => {
    if (name === "range" && ++pages > 1 && pages < 5) {
      await room.store(keystrokes(TEXT));
      await compact(room.line());
    }
    return send();
  };
  expect(await room.loaded(reader.kv)).toContain(TEXT.repeat(13));
});

test("I1309: a read finds the text if its page has neither the deleted items nor their replacement", async () => {
  const room = await openRoom();
  await room.store(keystrokes(TEXT));
  await compact(room.line());
  const line = room.line();
  line.around = async ({ name }, send) => {
    const isFirst = name === "range" && line.requests.filter((each) => each.name === name).length === 1;
    return isFirst ? { items: [], cursor: null } : send();
  };
  const ada = room.user(undefined, line);
  await ada.provider.whenSynced;
  expect(ada.text.toJSON()).toBe(TEXT);
});

test("I1310: each invalid item is reported once, stops nobody, and is left alone", async () => {
  const room = await openRoom();
  const garbage = new TextEncoder().encode("no update");
  const name = (digit: number) => `u1/0000000000/${String(digit).repeat(32)}`;
  const [valid] = keystrokes("v") as [Uint8Array];
  // One character of the client 7, which says that it follows itself. Yjs decodes it, and throws when it applies it.
  const circular = Uint8Array.of(1, 1, 7, 0, 0x84, 7, 0, 1, 120, 0);
  const ada = await room.synced();
  const invalid = {
    other: garbage,
    "u2/later": valid,
    [name(1)]: garbage,
    [name(2)]: circular,
    [name(3)]: valid.subarray(0, 9),
  };
  for (const [sort, value] of Object.entries({ ...invalid, [name(4)]: valid })) await room.items.put(sort, value);
  // A sibling of a valid update hides nothing.
  await room.items.put(name(4), garbage, { context: null });
  await room.items.put("p1/1/x", garbage);
  await room.store(keystrokes(TEXT));
  const bob = await room.synced();
  bob.text.insert(0, "!");
  await bob.provider.destroy();

  await expectText(ada, bob.text.toJSON());
  expect(bob.text.length).toBe(TEXT.length + 2);
  expect(await room.stored()).toHaveLength(5);
  const sorts = [...Object.keys(invalid), name(4)].sort();
  const named = (errors: Error[]) =>
    errors.map(({ message }) => /"(.*)" of texts\/minutes is skipped/.exec(message)?.[1] ?? message).sort();
  for (const { errors } of [ada, bob])
    await expect.poll(() => named(errors), PATIENT).toEqual([...sorts, "p1/1/x"].sort());
  const errors: Error[] = [];
  const doc = await loadDoc(room.admin, BUCKET, KEY, new Y.Doc(), { onError: (error) => errors.push(error) });
  expect([doc.getText().toJSON(), named(errors)]).toEqual([bob.text.toJSON(), sorts]);
});

test("a document with gc: false keeps its deleted text for snapshots", async () => {
  const room = await openRoom();
  await room.store(keystrokes(TEXT));
  const ada = await room.synced(new Y.Doc({ gc: false }));
  const snapshot = Y.snapshot(ada.provider.doc);
  ada.text.delete(0, 5);
  await ada.provider.destroy();
  expect(await room.stored()).toHaveLength(1);
  const doc = await loadDoc(room.admin, BUCKET, KEY, new Y.Doc({ gc: false }));
  expect(Y.createDocFromSnapshot(doc, snapshot).getText().toJSON()).toBe(TEXT);
});

test("the items of the format's page are read, and written", async () => {
  const room = await openRoom();
  const update = Uint8Array.from(Buffer.from("010107000401016e02486900", "hex"));
  const name = `u1/0000000001/${"a".repeat(32)}`;
  const items = { [`${name}/2/0`]: "00010702", [`${name}/2/1`]: "010107000401", [`${name}/2/2`]: "016e02486900" };
  for (const [sort, hex] of Object.entries(items)) await room.items.put(sort, Buffer.from(hex, "hex"));
  expect((await loadDoc(room.admin, BUCKET, KEY, new Y.Doc())).getText("n").toJSON()).toBe("Hi");
  const written = putsOf(update, 1, 6).map(([sort, value]) => [
    sort.replace(/\w{32}/, "a".repeat(32)),
    Buffer.from(value).toString("hex"),
  ]);
  expect(Object.fromEntries(written)).toEqual(items);
});
