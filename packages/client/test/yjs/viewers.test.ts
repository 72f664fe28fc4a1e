/** Formatted text, and users who may only read it (I1315 and I1505). */
import { KvorumError } from "@kvorum/client";
import { loadDoc } from "@kvorum/client/yjs";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import * as Y from "yjs";
import { BUCKET, isUpdate, KEY, keystrokes, openRoom, PATIENT, until, updateOf, type User } from "./room.js";

type Room = Awaited<ReturnType<typeof openRoom>>;

function viewerOf(room: Room, readOnly: boolean, doc = new Y.Doc()): User {
  const viewer = room.user(doc, undefined, undefined, { readOnly });
  viewer.around = ({ name }, send) =>
    name === "put" || name === "delete" ? Promise.reject(new KvorumError("forbidden", "only read")) : send();
  return viewer;
}

/** Two writers make the first word bold, which leaves redundant formatting marks. */
function boldTwice(): Uint8Array[] {
  const ada = new Y.Doc();
  const bob = new Y.Doc();
  const text = updateOf(ada, (each) => each.insert(0, "word here"));
  Y.applyUpdate(bob, text);
  return [text, ...[ada, bob].map((doc) => updateOf(doc, (each) => each.format(0, 4, { bold: true })))];
}
const BOLD = [{ insert: "word", attributes: { bold: true } }, { insert: " here" }];

const append = (doc: Y.Doc, element: Y.XmlElement): void => doc.getXmlFragment("default").push([element]);

function lexicalParagraph(): Y.XmlText {
  const paragraph = new Y.XmlText();
  paragraph.setAttribute("__type", "paragraph");
  return paragraph;
}

test("formatted text of two writers is the same for all, also after a compaction", async () => {
  const room = await openRoom();
  await room.store(keystrokes("x".repeat(80)));
  const users = [await room.synced(), await room.synced()] as const;
  const [ada, bob] = users;
  for (const { text } of users) text.format(4, 10, { bold: true });
  ada.text.format(10, 10, { link: "/a" });
  bob.text.insertEmbed(12, { image: "b.png" });
  bob.text.delete(2, 4);
  await expect.poll(async () => (await room.stored()).length, PATIENT).toBeLessThan(10);
  await until(() => users.every(({ provider }) => provider.saved));
  const read = (await loadDoc(room.admin, BUCKET, KEY, new Y.Doc())).getText().toDelta() as unknown[];
  expect(read).toContainEqual({ insert: "xxxx", attributes: { bold: true } });
  for (const { text } of users) await expect.poll(() => text.toDelta(), PATIENT).toEqual(read);
  expect([...ada.errors, ...bob.errors]).toEqual([]);
});

describe.each([false, true])("I1315: a viewer with readOnly: %s", (readOnly) => {
  async function expectContent(viewer: User): Promise<void> {
    await viewer.provider.whenSynced;
    await viewer.provider.flush();
    expect([viewer.provider.saved, viewer.errors]).toEqual([true, []]);
    if (readOnly) expect(viewer.requests.filter(({ name }) => name === "put")).toEqual([]);
  }

  test("gets no error when Yjs tidies up formatting, nor from a local copy of that", async () => {
    const room = await openRoom();
    const viewer = viewerOf(room, readOnly);
    await viewer.provider.whenSynced;
    await room.store(boldTwice());
    await until(() => Y.snapshot(viewer.provider.doc).ds.clients.size > 0);
    expect(viewer.text.toDelta()).toEqual(BOLD);
    await expectContent(viewer);

    const copy = new Y.Doc();
    Y.applyUpdate(copy, Y.encodeStateAsUpdate(viewer.provider.doc));
    await expectContent(viewerOf(room, readOnly, copy));
    await viewer.kv.close();
  });

  test("gets no error when an editor adds an empty paragraph, before or after the first load", async () => {
    const viewer = viewerOf(await openRoom(), readOnly);
    const { doc } = viewer.provider;
    append(doc, new Y.XmlElement("paragraph"));
    await expectContent(viewer);
    doc.get("root", Y.XmlText).insertEmbed(0, lexicalParagraph());
    await expectContent(viewer);
    append(doc, new Y.XmlElement("paragraph"));
    await viewer.kv.close();
    expect(viewer.errors).toEqual([]);
  });

  test("gets no error when Lexical joins two text nodes", async () => {
    const room = await openRoom();
    const written = new Y.Doc();
    const text = written.get("root", Y.XmlText);
    for (const word of ["one", "two"]) {
      text.insertEmbed(text.length, new Y.Map(Object.entries({ __type: "text", __format: 0 })));
      text.insert(text.length, word);
    }
    await room.store([Y.encodeStateAsUpdate(written)]);
    const viewer = viewerOf(room, readOnly);
    await viewer.provider.whenSynced;
    viewer.provider.doc.get("root", Y.XmlText).delete(4, 1);
    await expectContent(viewer);
  });

  test.each<[string, (viewer: User) => void]>([
    ["a character", ({ text }) => text.insert(0, "a")],
    ["a deletion", ({ text }) => text.delete(0, 1)],
    ["a removed format", ({ text }) => text.format(0, 4, { bold: null })],
    ["an image", ({ provider }) => append(provider.doc, new Y.XmlElement("image"))],
    ["a map's entry", ({ provider }) => provider.doc.getMap("meta").set("done", true)],
  ])("I1505: is told that %s is not stored", async (_, edit) => {
    const warned = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
    onTestFinished(() => warned.mockRestore());
    const room = await openRoom();
    await room.store(boldTwice());
    const viewer = viewerOf(room, readOnly);
    await expectContent(viewer);
    edit(viewer);
    await expect(viewer.provider.flush()).rejects.toMatchObject({ code: "forbidden" });
    const told = [viewer.provider.saved, viewer.errors.length, warned.mock.calls.length];
    expect(told).toEqual(readOnly ? [false, 0, 1] : [false, 1, 0]);
    const [closed] = await Promise.allSettled([viewer.kv.close()]);
    expect(closed.status).toBe(readOnly ? "fulfilled" : "rejected");
  });
});

test("I1505: a viewer who has become a writer stores the refused paragraph with the text in it", async () => {
  const room = await openRoom();
  const viewer = viewerOf(room, false);
  const paragraph = new Y.XmlElement("paragraph");
  append(viewer.provider.doc, paragraph);
  await viewer.provider.flush();
  expect(viewer.requests.filter(isUpdate)).toHaveLength(1);
  viewer.around = (_, send) => send();
  paragraph.push([new Y.XmlText("Hello")]);
  await viewer.provider.flush();
  const read = await loadDoc(room.admin, BUCKET, KEY, new Y.Doc());
  expect(read.getXmlFragment("default").toJSON()).toBe("<paragraph>Hello</paragraph>");
});
