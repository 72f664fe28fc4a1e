/** The lists of buckets and of conflicts show what the keys hold. */
import { expect, it } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import type { ConflictPage } from "../../../src/node/api/api.js";
import type { PutCommand, PutDone } from "../../../src/wire/messages.js";
import { valueOf } from "../consensus/register-cluster.js";
import { scene } from "../scenes.js";

it("a bucket without settings is no longer listed when its last key has been deleted", () => {
  const { cluster, a, replace } = scene(1);
  const listed = () => valueOf(cluster.wait<Outcome<unknown>>((done) => cluster.node(a).listBuckets(1_000, done)));
  replace(a, "v");
  expect(listed()).toMatchObject([{ name: "b", keys: 1 }]);
  replace(a, undefined);
  expect(listed()).toEqual([]);
});

it.each([
  ["b", 0],
  ["_table.users.0123456789ab", 1],
])("a new value and a later delete that has not seen it are a conflict only in a table: %s", (bucket, total) => {
  const { cluster, a } = scene(1);
  const node = cluster.node(a);
  const id = cluster.id(bucket, "k");
  const put = (value: string | undefined, more: Partial<PutCommand> = {}) => {
    const request = node.request(id, { via: "node", timeoutMs: 1_000 });
    const command = cluster.putCommand("k", value, { id, ...more });
    return valueOf(cluster.wait<Outcome<PutDone>>((done) => node.put(request, command, done)));
  };
  const { context } = put("old");
  put("new");
  cluster.timeline.run(10);
  put(undefined, { context });
  const query = { bucket, limit: 9, deletes: true };
  const page = cluster.wait<Outcome<ConflictPage>>((done) => node.listConflicts(query, 1_000, done));
  expect(valueOf(page).total).toBe(total);
});
