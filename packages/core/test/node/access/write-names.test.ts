/** A write has one name at all entrances (I610). */
import { beforeAll, describe, expect, test } from "vitest";
import { WriteNames } from "../../../src/node/access/write-names.js";
import { CURRENT_CONTEXT } from "../../../src/versions/context-token.js";
import type { PutCommand } from "../../../src/wire/messages.js";
import { operationTag, operationTagOf } from "../../../src/node/api/operation-tag.js";
import { testPrimitives } from "../../primitives.js";
import { TestCluster } from "../cluster.js";

const NAMES = new WriteNames(testPrimitives);

type Entrance = (names: WriteNames, token: string, put: PutCommand, key: string) => PutCommand;
const entrances: Record<string, Entrance> = {
  client: (names, token, put, key) =>
    names.put(token, { ...put, operation: operationTag(testPrimitives, key, put, undefined) }),
  http: (names, token, put, key) => names.keyedPut(token, put, key, undefined),
  command: (names, token, put, key) => names.keyedPut(token, { ...put, context: CURRENT_CONTEXT }, key, undefined),
};

let cluster: TestCluster;
let items = 0;
beforeAll(() => void (cluster = TestCluster.of(4)));

/** Writes through a member that must forward. */
function newItem() {
  const item = `k${++items}`;
  const outsider = [...cluster.members.keys()].find((name) => !cluster.owners(item).includes(name)) as string;
  const send = (put: PutCommand): void => expect(cluster.put(outsider, item, "", put)).toMatchObject({ ok: true });
  const overwrite = (): void => {
    for (const value of ["x", "y", "last"]) send(cluster.putCommand(item, value, { context: CURRENT_CONTEXT }));
  };
  return { item, send, overwrite, values: () => cluster.values("n1", item) };
}

describe.each(["shop", ""])("with the token %j", (token) => {
  test.each(["v", undefined])(
    "I610: a write of %s is the same at each entrance, and another for another token",
    (value) => {
      const { item, send, overwrite, values } = newItem();
      const put = cluster.putCommand(item, value);
      overwrite();
      for (const [key, first] of Object.entries(entrances)) {
        send(first(NAMES, token, put, item + key));
        overwrite();
        for (const again of Object.values(entrances)) send(again(NAMES, token, put, item + key));
        expect(values()).toEqual(["last"]);
        send(first(NAMES, "other", put, item + key));
        expect(values()).not.toEqual(["last"]);
        overwrite();
      }
    },
  );
});

test("a client replaces its own writes, also those of a batch", () => {
  const { item, send, values } = newItem();
  for (const count of [0, 1, 2]) {
    const operationId = new Uint8Array(16).fill(7).fill(count, 15);
    const put = cluster.putCommand(item, `${count}`, { replacesOwn: true, w: "all" });
    const named = NAMES.put("shop", { ...put, operation: operationTagOf(testPrimitives, operationId, put, 1) });
    send(named);
    expect(values()).toEqual([`${count}`]);
    expect(NAMES.puts("shop", { entries: [{ operationId }] } as never).entries[0]?.operationId).toEqual(
      named.operation?.id,
    );
  }
});
