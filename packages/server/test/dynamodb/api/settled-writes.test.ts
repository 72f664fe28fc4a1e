/** Retries of calls that had no effect, or whose table is gone. */
import { describe, expect, it } from "vitest";
import { tableBucket, type Outcome } from "@kvorum/core";
import { adding, at, S, setting, VirtualTables } from "../virtual-tables.js";

describe.each([false, true])("in a table (available: %s)", (isAvailable) => {
  const tables = new VirtualTables(4);
  tables.define("items", { isAvailable });
  const itemOf = async (table: string, pk: string) => (await tables.call("GetItem", at(table, pk)))["Item"];
  const put = (TableName: string, pk: string) => ({ TableName, Item: { pk: S(pk) } });

  it("I954: a delete that has found nothing leaves a later item", async () => {
    await tables.call("DeleteItem", at("items", "a"), { id: "delete" });
    await tables.call("PutItem", put("items", "a"));
    for (const attempt of [1, 2])
      expect(await tables.call("DeleteItem", at("items", "a"), { id: "delete", attempt, at: "n3" })).toEqual({});
    expect(await itemOf("items", "a")).toBeDefined();
  });

  it("I954: an update that did not fit the item stays refused", async () => {
    await tables.call("UpdateItem", setting("items", "b", "n", S("text")));
    const refused = { error: "ValidationException" };
    expect(await tables.call("UpdateItem", adding("items", "b"), { id: "add" })).toMatchObject(refused);
    await tables.call("DeleteItem", at("items", "b"));
    expect(await tables.call("UpdateItem", adding("items", "b"), { id: "add", attempt: 2, at: "n2" })).toMatchObject(
      refused,
    );
    expect(await itemOf("items", "b")).toBeUndefined();
  });

  it("I955: a put stays out of later tables with the name of its own", async () => {
    const create = (n: number) =>
      tables.define("again", {
        bucket: tableBucket("again", String(n).repeat(12)),
        isAvailable: isAvailable === (n !== 2),
      });
    create(0);
    await tables.call("PutItem", put("again", "old"), { id: "old" });
    for (const n of [1, 2]) {
      const { bucket, revision } = tables.catalog.find("again")!;
      tables.cluster.wait<Outcome<unknown>>((done) =>
        tables.cluster.node("n1").tableBuckets.drop(bucket, revision + 1, done),
      );
      create(n);
      expect(await tables.call("PutItem", put("again", "old"), { id: "old", attempt: 2, at: "n2" })).toMatchObject({
        error: "ResourceNotFoundException",
      });
      expect(await tables.call("PutItem", put("again", "new"), { id: `new ${n}`, attempt: 2, at: "n2" })).toEqual({});
      expect([await itemOf("again", "old"), await itemOf("again", "new")]).toEqual([undefined, { pk: S("new") }]);
    }
  });
});
