// tier: more
/** The declared rules and indexes and the Yjs documents of each release open whole (I210). */
import { join } from "node:path";
import { open } from "kvorum";
import { loadDoc } from "kvorum/yjs";
import { expect, it } from "vitest";
import * as Y from "yjs";
import { releasesFrom } from "./releases.js";
import { unpack } from "./stored.js";

it.each(releasesFrom("0.5.0"))("the declarations and shared text of %s are read", async (release) => {
  const { root, models } = unpack(release);
  await using kv = await open({ data: join(root, models.folder) });
  const pantry = kv.documents("pantry", { timeout: 60_000 });
  expect(await pantry.get("milk")).toMatchObject({ value: { count: 5, credits: 13 }, questions: [] });
  const keysBy = async (index: string): Promise<string[]> => (await pantry.find(index).toArray()).map(({ key }) => key);
  expect([await keysBy("count"), await keysBy("credits")]).toEqual([
    ["milk", "tea"],
    ["tea", "milk"],
  ]);
  const ydoc = await loadDoc(kv, "texts", "minutes", new Y.Doc());
  expect(models.text).toContain("Budget");
  expect(ydoc.getText("notes").toJSON()).toBe(models.text);
});
