/** A write has one name at all entrances, also across the upgrade from 0.2 (I610). */
import { beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { limits } from "../../../src/base/limits.js";
import { WriteNames } from "../../../src/node/access/write-names.js";
import { Releases } from "../../../src/node/membership/members/releases.js";
import { CURRENT_CONTEXT } from "../../../src/versions/context-token.js";
import type { OperationTag, PutCommand } from "../../../src/wire/messages.js";
import { operationTag, operationTagOf } from "../../../src/wire/operation-tag.js";
import { testPrimitives } from "../../primitives.js";
import { TestCluster } from "../cluster.js";

const UPGRADED = new WriteNames(testPrimitives, { isUpgrading: true });
const LATER = new WriteNames(testPrimitives, { isUpgrading: false });

type Entrance = (names: WriteNames, token: string, put: PutCommand, key: string) => PutCommand;
const entrances: Record<string, Entrance> = {
  client: (names, token, put, key) =>
    names.put(token, { ...put, operation: operationTag(testPrimitives, key, put, undefined) }),
  http: (names, token, put, key) => names.keyedPut(token, put, key, undefined),
  command: (names, token, put, key) => names.keyedPut(token, { ...put, context: CURRENT_CONTEXT }, key, undefined),
};

/** The write as release 0.2 has named it. */
function formerly(put: PutCommand): PutCommand {
  const { alias, ...tag } = put.operation as OperationTag;
  return { ...put, operation: { ...tag, ...alias } };
}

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
        send(first(LATER, token, put, item + key));
        overwrite();
        for (const again of Object.values(entrances)) send(again(LATER, token, put, item + key));
        expect(values()).toEqual(["last"]);
        send(first(LATER, "other", put, item + key));
        expect(values()).not.toEqual(["last"]);
        overwrite();
      }
    },
  );

  test("I610: after the upgrade, the retry of a write of release 0.2 is recognised", () => {
    const spy = vi.spyOn(Releases.prototype, "isUpgrading", "get").mockReturnValue(true);
    onTestFinished(() => spy.mockRestore());
    const { item, send, overwrite, values } = newItem();
    const put = cluster.putCommand(item, "v");
    for (const [key, entrance] of Object.entries(entrances)) {
      send(formerly(entrance(UPGRADED, token, put, `${item} ${key} before`)));
      send(entrance(UPGRADED, token, put, `${item} ${key} after`));
      overwrite();
      send(entrance(UPGRADED, token, put, `${item} ${key} before`));
      send(entrance(UPGRADED, token, put, `${item} ${key} after`));
      expect(values(), key).toEqual(["last"]);
    }
  });
});

test("a client replaces its own writes, also those from before the upgrade and those of a batch", () => {
  const { item, send, values } = newItem();
  for (const count of [0, 1, 2]) {
    const operationId = new Uint8Array(16).fill(7).fill(count, 15);
    const put = cluster.putCommand(item, `${count}`, { replacesOwn: true, w: "all" });
    const named = LATER.put("shop", { ...put, operation: operationTagOf(testPrimitives, operationId, put, 1) });
    send(count === 0 ? formerly(named) : named);
    expect(values()).toEqual([`${count}`]);
    expect(LATER.puts("shop", { entries: [{ operationId }] } as never).entries[0]?.operationId).toEqual(
      named.operation?.id,
    );
  }
});

test("both names are searched until eleven minutes after the upgrade, across restarts, and never in a new cluster", () => {
  const published: { key: string; value: Uint8Array }[] = [];
  let nowMs = 1e12;
  const facts = {
    entries: (prefix: string) => published.filter(({ key }) => key === prefix),
    watch: () => {},
    publish: (key: string, value: Uint8Array, done: () => void) => (published.push({ key, value }), done()),
  };
  const afterStart = (): boolean => {
    const releases = new Releases(facts as never, {} as never, { wallMs: () => nowMs }, true);
    releases.start();
    return releases.isUpgrading;
  };
  for (; nowMs < 1e12 + limits.receiptLifeMs; nowMs += 60_000) expect(afterStart()).toBe(true);
  expect(afterStart()).toBe(false);
  expect(published.map(({ key }) => key)).toEqual(["fact/upgraded", "fact/all-protocol3"]);
  expect(cluster.node("n2").names.releases.isUpgrading).toBe(false);
});
