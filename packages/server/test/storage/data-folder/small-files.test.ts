/** A single node finds one of the small files of its data directory damaged. It keeps its data, and each start does the same (I1162). */
import { cp, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "@kvorum/client";
import { afterAll, beforeAll, expect, it } from "vitest";
import { open } from "../../../src/index.js";
import { checkFolder } from "../../../src/storage/offline/check-folder.js";
import { reinstateFolder } from "../../../src/storage/offline/reinstate-folder.js";

const AS_TEXT = { codec: text() };
let place: string;
let copies = 0;

/** Three starts, so that the log has three segments. */
beforeAll(async () => {
  place = await mkdtemp(join(tmpdir(), "kvorum-small-files-"));
  for (const key of ["a", "b", "c"]) {
    const kv = await open({ data: join(place, "whole"), partitions: 64 });
    if (key === "a") await kv.consistentBucket("seats", AS_TEXT).put("1", "taken");
    await kv.documents("b").put(key, key);
    await kv.close();
  }
}, 120_000);

afterAll(() => rm(place, { recursive: true }));

/** A copy of the directory in which each file is changed, or deleted for undefined. */
async function damaged(files: readonly string[], change: (bytes: Buffer) => Buffer | undefined): Promise<string> {
  const data = join(place, String(copies++));
  await cp(join(place, "whole"), data, { recursive: true });
  for (const file of files) {
    const bytes = change(await readFile(join(data, file)));
    await (bytes === undefined ? rm(join(data, file)) : writeFile(join(data, file), bytes));
  }
  return data;
}

async function valuesIn(data: string): Promise<unknown[]> {
  const kv = await open({ data });
  try {
    const reads = ["a", "b", "c", "none"].map((key) => kv.documents("b").get(key));
    return (await Promise.all([...reads, kv.consistentBucket("seats", AS_TEXT).get("1")])).map((found) => found?.value);
  } finally {
    await kv.close();
  }
}

const ALL = ["a", "b", "c", undefined, "taken"];
const gone = (): undefined => undefined;
const emptied = (): Buffer => Buffer.alloc(0);

it.each<[string, (bytes: Buffer) => Buffer | undefined]>([
  ["empty", emptied],
  ["missing", gone],
  ["truncated", (bytes) => bytes.subarray(0, 30)],
  ["filled with zeros", (bytes) => bytes.fill(0)],
  ["garbled", (bytes) => bytes.reverse()],
])("a MANIFEST that is %s is written again, and all keys are there", async (_, change) => {
  const data = await damaged(["log/MANIFEST"], change);
  expect((await checkFolder(data)).problems).toEqual([expect.stringContaining("keeps all segments")]);
  for (let start = 0; start < 2; start++) expect(await valuesIn(data)).toEqual(ALL);
  expect((await checkFolder(data)).problems).toEqual([]);
});

it("without the manifest and the segment that has its identity, the directory is not taken for a new one", async () => {
  const data = await damaged(["log/MANIFEST", "log/00000001.log", "log/00000001.idx"], gone);
  for (let start = 0; start < 2; start++) await expect(valuesIn(data)).rejects.toThrow("keep this directory");
});

it("after the loss of a later segment it is refused at each start, until it is reinstated with the rest", async () => {
  const data = await damaged(["log/00000002.log", "log/00000002.idx"], gone);
  for (let start = 0; start < 2; start++) await expect(valuesIn(data)).rejects.toThrow("kvorum reinstate");
  await reinstateFolder(data);
  expect(await valuesIn(data)).toEqual(ALL.with(1, undefined));
});

it.each([emptied, gone])("the advice for a lost FORMAT brings all keys back (%#)", async (change) => {
  const data = await damaged(["FORMAT"], change);
  const message = await valuesIn(data).then(String, (error: Error) => error.message);
  await expect(checkFolder(data)).rejects.toThrow(message);
  await writeFile(join(data, "FORMAT"), /write (\{.*\}) into the file/.exec(message)?.[1] ?? "");
  expect(await valuesIn(data)).toEqual(ALL);
});

it("the advice for an empty member.key brings all keys back", async () => {
  const data = await damaged(["member.key"], emptied);
  await expect(valuesIn(data)).rejects.toThrow("delete the file if this is the only member");
  await rm(join(data, "member.key"));
  expect(await valuesIn(data)).toEqual(ALL);
});
