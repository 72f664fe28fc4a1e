// tier: more
/** The upgrade from 0.4.0 raises the folder's format, and builds the indexes again (I1015). */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { connect } from "@kvorum/client";
import { expect, it } from "vitest";
import { until } from "../support/until.js";
import { clockAt, membersIn, started, unpackCase } from "./stored.js";

it("finds give today's results for the documents and indexes of 0.4.0", async () => {
  const { root, endedAt } = unpackCase("indexes");
  const formatOf = (): unknown => JSON.parse(readFileSync(join(root, "n1/FORMAT"), "utf8")).format;
  expect(formatOf()).toBe(6);
  const [node] = await started(membersIn(root), clockAt(endedAt + 60_000));
  expect(formatOf()).toBe(9);
  for (const bucket of ["b", "orders"]) {
    const isBuilt = async (): Promise<boolean> => (await node.http.json(`/v1/indexes/${bucket}`)).indexes[0].ready;
    await until(`the index of ${bucket} is built`, isBuilt);
  }
  await using kv = await connect(node.peer, { timeout: 60_000 });
  const keysBy = async (bucket: string, index: string, query = {}): Promise<string[]> =>
    (await kv.documents(bucket).find(index, query).toArray()).map(({ key }) => key);

  // Both siblings of `merged` are above all other documents, and their merge is below them.
  const numbered = Array.from({ length: 30 }, (_, n) => `k${n}`);
  expect(await keysBy("b", "byN")).toEqual(["merged", ...numbered]);
  await kv.documents("b").patch("k0", { increment: { "/n": 30 } });
  expect(await keysBy("b", "byN")).toEqual(["merged", ...numbered.slice(1), "k0"]);
  // Release 0.4 gave this document no entry (I1241).
  expect(await keysBy("orders", "bySku", { equal: ["pen"] })).toEqual(["o1"]);
});
