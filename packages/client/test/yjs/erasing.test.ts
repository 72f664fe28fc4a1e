/** Text that was deleted from a Yjs document leaves the stored updates (I2903). */
import { Rng } from "@kvorum/core";
import { expect, test } from "vitest";
import * as Y from "yjs";
import { count } from "../../../core/test/counts.js";
import { StoredDoc } from "../../src/yjs/stored-doc.js";
import { BUCKET, expectText, KEY, openRoom, PATIENT, updateOf } from "./room.js";

const bytesIn = async (room) =>
  Buffer.concat((await room.stored()).flatMap(({ siblings }) => siblings.map(({ value }) => value))).toString("latin1");
const dropDeleted = ({ kv }) => new StoredDoc(kv, BUCKET, KEY, () => {}).dropDeleted(new AbortController().signal);

test("I2903: a deleted sentence is gone soon after its writer pauses, and the rest is not written again", async () => {
  const room = await openRoom();
  await room.store([updateOf(new Y.Doc(), (text) => text.insert(0, "x".repeat(5_000)))]);
  const ada = await room.synced();
  ada.text.insert(0, "SECRET, and more");
  await ada.provider.flush();
  expect(await bytesIn(room)).toContain("SECRET");
  ada.text.delete(0, 6);
  await expect.poll(() => bytesIn(room), PATIENT).not.toContain("SECRET");
  expect(await room.loaded()).toBe(ada.text.toJSON());
  expect([Math.max(...ada.requests.map(({ bytes }) => bytes)) < 1_000, ada.errors]).toEqual([true, []]);
});

test.each(["before", "after"])(
  "I2903: text that a closed page has deleted %s another has opened is gone after that one's next save",
  async (when) => {
    const room = await openRoom();
    const closed = new Y.Doc();
    await room.store([updateOf(closed, (text) => text.insert(0, "SECRET, and more"))]);
    const early = when === "after" ? await room.synced() : undefined;
    await room.store([updateOf(closed, (text) => text.delete(0, 6))]);
    const bob = early ?? (await room.synced());
    await expectText(bob, ", and more");
    bob.text.insert(0, "Less");
    await bob.provider.destroy();
    expect(await bytesIn(room)).not.toContain("SECRET");
    expect(await room.loaded()).toBe("Less, and more");
  },
);

test("a document with gc: false keeps its deleted text", async () => {
  const room = await openRoom();
  const ada = room.user(new Y.Doc({ gc: false }));
  ada.text.insert(0, "kept");
  await ada.provider.flush();
  ada.text.delete(0, 4);
  await ada.provider.destroy();
  expect(await bytesIn(room)).toContain("kept");
});

test("two clients that keep different copies of the document lose neither", async () => {
  const room = await openRoom();
  const doc = new Y.Doc();
  const base = updateOf(doc, (text) => text.insert(0, "x".repeat(500)));
  const typo = [updateOf(doc, (text) => text.insert(0, "SECRET!")), updateOf(doc, (text) => text.delete(0, 6))];
  await room.store([base, base, ...typo]);
  await dropDeleted(room.line());
  expect((await bytesIn(room)).match(/x{500}|SECRET/g)).toEqual(Array(2).fill("x".repeat(500)));
});

test.each(Array.from({ length: count(4, 100) }, (_, seed) => seed))(
  "I2903: seed %d: after two users have ended, a reader's bytes have no word that either has deleted",
  async (seed) => {
    const rng = new Rng(seed);
    const room = await openRoom();
    const users = [await room.synced(), await room.synced()];
    const words = Array.from({ length: 12 }, (_, at) => `<w${at}>`);
    for (const word of words) {
      const { text, provider } = rng.pick(users);
      const [found] = rng.chance(0.6) ? [...text.toJSON().matchAll(/<w\d+>/g)].filter(() => rng.chance(0.5)) : [];
      if (found !== undefined) text.delete(found.index, found[0].length);
      text.insert(rng.pick([0, text.length]), word);
      if (rng.chance(0.7)) await provider.flush();
    }
    await Promise.all(users.map(({ provider }) => provider.destroy()));
    const shown = await room.loaded();
    const stored = await bytesIn(room);
    expect(words.filter((word) => stored.includes(word))).toEqual(words.filter((word) => shown.includes(word)));
  },
);
