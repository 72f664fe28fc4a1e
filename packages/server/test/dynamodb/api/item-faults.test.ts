// tier: more
/** Items when answers are lost, members die and the network splits. */
import { describe, expect, it } from "vitest";
import { fail, type ConflictViews, type Outcome } from "@kvorum/core";
import { adding, at, N, ownersOf, S, setting, VirtualTables } from "../virtual-tables.js";

const NODES = ["n1", "n2", "n3"];

it("a batch leaves the items unprocessed that lack a majority, and does the others", async () => {
  const five = new VirtualTables(5);
  five.define("five");
  const down = ["n4", "n5"];
  const keys = Array.from({ length: 25 }, (_, n) => ({ pk: S(`k${n}`) }));
  const lost = keys.filter(({ pk }) => down.every((name) => ownersOf(five, "five", pk.S).includes(name)));
  for (const name of down) five.cluster.kill(name);
  await five.pass(20_000);
  const puts = (items: object[]): object => ({ five: items.map((Item) => ({ PutRequest: { Item } })) });
  expect(await five.call("BatchWriteItem", { RequestItems: puts(keys) })).toEqual({ UnprocessedItems: puts(lost) });
  expect(await five.call("BatchGetItem", { RequestItems: { five: { Keys: keys } } })).toEqual({
    Responses: { five: keys.filter((key) => !lost.includes(key)) },
    UnprocessedKeys: { five: { Keys: lost } },
  });
});

describe("a batch with an item that transactions hold until its deadline", () => {
  /** Writes of the item `held` get a conflict, those of `open` no answer from a majority, and `late` meets a revocation. */
  function contended(): VirtualTables {
    const tables = new VirtualTables();
    tables.define("hot");
    const { functions } = tables.cluster.node("n1");
    const run = functions.run.bind(functions);
    functions.run = (request, operation, ageMs, reply) => {
      const id = Buffer.from(request.key.id);
      if (id.includes("held")) reply(fail("transaction-conflict", "held", "none"));
      else if (id.includes("open")) reply(fail("quorum-not-met", "open", "unknown"));
      else if (id.includes("late")) reply(fail("unauthorized", "revoked", "none"));
      else run(request, operation, ageMs, reply);
    };
    return tables;
  }

  it("names the statement that has failed, since the others have run", async () => {
    const Statements = ["held", "free"].map((key) => ({ Statement: `INSERT INTO hot VALUE {'pk': '${key}'}` }));
    expect(await contended().call("BatchExecuteStatement", { Statements })).toEqual({
      Responses: [{ TableName: "hot", Error: { Code: "TransactionConflict", Message: "held" } }, { TableName: "hot" }],
    });
  });

  it("does not say that no statement has run, if one ends the batch", async () => {
    const Statements = ["late", "free"].map((key) => ({ Statement: `INSERT INTO hot VALUE {'pk': '${key}'}` }));
    expect(await contended().call("BatchExecuteStatement", { Statements })).toMatchObject({ effect: "unknown" });
  });

  it("does not say that nothing was written, if another item may have been", async () => {
    const hot = ["held", "open"].map((key) => ({ PutRequest: { Item: { pk: S(key) } } }));
    expect(await contended().call("BatchWriteItem", { RequestItems: { hot } })).toMatchObject({ effect: "unknown" });
  });
});

it("a batch whose table is deleted meanwhile does not hide its writes to another table", async () => {
  const tables = new VirtualTables();
  for (const name of ["kept", "gone"]) tables.define(name);
  const { functions } = tables.cluster.node("n1");
  const run = functions.run.bind(functions);
  functions.run = (request, operation, ageMs, reply) => {
    if (Buffer.from(request.key.id).includes("gone")) reply(fail("kind-fixed", "deleted"));
    else run(request, operation, ageMs, reply);
  };
  const puts = [{ PutRequest: { Item: { pk: S("a") } } }];
  const write = (RequestItems: object) => tables.call("BatchWriteItem", { RequestItems });
  expect(await write({ kept: puts, gone: puts })).toEqual({ UnprocessedItems: { gone: puts } });
  expect(await write({ gone: puts })).toMatchObject({ error: "ResourceNotFoundException" });
});

describe("I465: the attempts of one call", () => {
  const tables = new VirtualTables(4);
  const { cluster } = tables;
  const call = tables.call.bind(tables);
  tables.define("once");
  const large = S("x".repeat(5_000));

  it("take effect once through any node, also if the first arrives last", async () => {
    const request = { ...adding("once", "a"), ReturnValues: "UPDATED_NEW" };
    const first = { Attributes: { n: N(1) } };
    expect(await call("UpdateItem", request, { id: "x", attempt: 2, at: "n2" })).toEqual(first);
    expect(await call("UpdateItem", request, { id: "y" })).toEqual({ Attributes: { n: N(2) } });
    expect(await call("UpdateItem", request, { id: "x", attempt: 3, at: "n3" })).toEqual(first);
    expect(await call("UpdateItem", request, { id: "x", attempt: 1, at: "n4" })).toEqual({ Attributes: { n: N(1) } });
    // The same id with another body is another write, and so is each request without one.
    await call("UpdateItem", adding("once", "a", 10), { id: "x" });
    await call("UpdateItem", request);
    expect(await call("UpdateItem", request)).toEqual({ Attributes: { n: N(14) } });
  });

  it("do not run late after a retry was refused", async () => {
    const put = { TableName: "once", Item: { pk: S("b") }, ConditionExpression: "attribute_not_exists(pk)" };
    const refused = { error: "ConditionalCheckFailedException" };
    await call("PutItem", put, { id: "winner" });
    expect(await call("PutItem", put, { id: "winner", attempt: 2, at: "n2" })).toEqual({});
    expect(await call("PutItem", put, { id: "loser", attempt: 2 })).toMatchObject(refused);
    const showing = { ...put, ReturnValuesOnConditionCheckFailure: "ALL_OLD" };
    for (const attempt of [2, 3])
      expect(await call("PutItem", showing, { id: "shown", attempt })).toHaveProperty("Item");
    await call("DeleteItem", at("once", "b"));
    expect(await call("PutItem", put, { id: "loser", attempt: 1, at: "n3" })).toMatchObject(refused);
  });

  it("are refused in plain words if the reason has gone since a retry was refused", async () => {
    await call("PutItem", { TableName: "once", Item: { pk: S("text"), n: S("one") } });
    const add = (attempt: number) => call("UpdateItem", adding("once", "text"), { id: "text", attempt });
    expect(await add(2)).toMatchObject({ error: "ValidationException" });
    await call("DeleteItem", at("once", "text"));
    const message = "another attempt of this request was refused, so this one is too";
    expect(await add(1)).toEqual({ error: "ValidationException", message });
  });

  it("write a batch once", async () => {
    const batch = { RequestItems: { once: [{ PutRequest: { Item: { pk: S("c") } } }] } };
    await call("BatchWriteItem", batch, { id: "batch" });
    await call("DeleteItem", at("once", "c"));
    expect(await call("BatchWriteItem", batch, { id: "batch", attempt: 2, at: "n2" })).toEqual({
      UnprocessedItems: {},
    });
    expect(await call("GetItem", at("once", "c"))).toEqual({});
  });

  it("include a call with the same token whose maps are in another order", async () => {
    const send = (M: object): Promise<unknown> => {
      const Put = { TableName: "once", Item: { pk: S("order"), ...M } };
      const TransactItems = [{ Put }, { Update: setting("once", "other", "m", { M }) }];
      return call("TransactWriteItems", { ClientRequestToken: "order", TransactItems });
    };
    expect([await send({ a: N(1), b: N(2) }), await send({ b: N(2), a: N(1) })]).toEqual([{}, {}]);
    expect(await send({ a: N(2), b: N(1) })).toMatchObject({ error: "IdempotentParameterMismatchException" });
  });

  it("get a large answer also after all owners have restarted", async () => {
    const [proposer, second, third] = ownersOf(tables, "once", "d") as [string, string, string];
    const Item = { pk: S("d"), large };
    const request = { ...at("once", "d"), ReturnValues: "ALL_OLD" };
    await call("PutItem", { TableName: "once", Item });
    expect(await call("DeleteItem", request, { id: "d" })).toEqual({ Attributes: Item });
    await call("UpdateItem", adding("once", "d"));
    const restart = (name: string): void => {
      cluster.kill(name);
      cluster.restart(name);
      cluster.settle();
    };
    restart(proposer);
    restart(second);
    expect(await call("DeleteItem", request, { id: "d", attempt: 2, at: proposer })).toEqual({ Attributes: Item });
    expect(await call("DeleteItem", request, { id: "d", attempt: 3, at: second })).toEqual({ Attributes: Item });
    restart(third);
    expect(await call("DeleteItem", request, { id: "d", attempt: 4 })).toEqual({ Attributes: Item });
    expect(await call("GetItem", at("once", "d"))).toEqual({ Item: { pk: S("d"), n: N(1) } });
  });
});

describe("I473: a request", () => {
  it("is held while no majority answers, and fails only at its deadline", async () => {
    const tables = new VirtualTables();
    const { cluster } = tables;
    tables.define("held");
    for (const name of ["n2", "n3"]) cluster.kill(name);
    const lost = await tables.call("UpdateItem", adding("held", "lost"));
    expect(lost).toMatchObject({ error: "quorum-not-met" });
    const answers = Promise.all([
      tables.begin("UpdateItem", { ...adding("held", "a"), ReturnValues: "UPDATED_NEW" }),
      tables.begin("TransactWriteItems", { TransactItems: [{ Update: adding("held", "b") }] }),
      tables.begin("GetItem", at("held", "c")),
    ]);
    await tables.pass(7_000);
    cluster.restart("n2");
    expect(await tables.wait(answers)).toEqual([{ Attributes: { n: N(1) } }, {}, {}]);
  });
});

async function addMany(tables: VirtualTables, count: number): Promise<void> {
  for (let left = count; left > 0; left -= 100)
    await tables.wait(Promise.all(Array.from({ length: 100 }, () => tables.begin("UpdateItem", adding("carts", "k")))));
}

it("I471: an increment that both sides of a split have taken counts once, also after hundreds of others", async () => {
  const tables = new VirtualTables();
  const { cluster } = tables;
  tables.define("carts", { isAvailable: true });
  await tables.call("UpdateItem", adding("carts", "k"), { at: "n3" });
  await tables.pass(100);
  for (const name of ["n1", "n2"]) cluster.cut(name, "n3");
  await tables.call("UpdateItem", adding("carts", "k"), { id: "twice" });
  await tables.call("UpdateItem", adding("carts", "k"), { id: "twice", attempt: 2, at: "n3" });
  await addMany(tables, 400);
  for (const name of ["n1", "n2"]) cluster.heal(name, "n3");
  cluster.settle();
  expect(await tables.call("GetItem", at("carts", "k"))).toMatchObject({ Item: { n: N(402) } });
});

it("I465: an available table counts an increment once, also if all owners restart before its retry", async () => {
  const tables = new VirtualTables();
  const { cluster } = tables;
  tables.define("carts", { isAvailable: true });
  expect(await tables.call("UpdateItem", adding("carts", "k"), { id: "retried" })).toEqual({});
  // So many that the counter has dropped the first receipt, and only the journal has it.
  await addMany(tables, 900);
  await tables.pass(100);
  for (const name of NODES) cluster.kill(name);
  for (const name of NODES) cluster.restart(name);
  cluster.settle();
  expect(await tables.call("UpdateItem", adding("carts", "k"), { id: "retried", attempt: 2, at: "n2" })).toEqual({});
  expect(await tables.call("GetItem", at("carts", "k"))).toMatchObject({ Item: { n: N(901) } });
});

describe("an available table", () => {
  const tables = new VirtualTables(5);
  const { cluster } = tables;
  const call = tables.call.bind(tables);
  const all = [...NODES, "n4", "n5"];
  tables.define("carts", { isAvailable: true });
  const itemOf = async (key: string, node = "n1"): Promise<unknown> =>
    (await call("GetItem", at("carts", key), { at: node }))["Item"];
  const conflicts = (): unknown =>
    cluster.wait<Outcome<ConflictViews>>((done) => cluster.node("n1").listConflicts({ limit: 10 }, 5_000, done));

  it("I470: refuses conditions and transactions, and names its tag", async () => {
    const refusal = { error: "ValidationException", message: expect.stringContaining("kvorum:writes") };
    expect(await call("DeleteItem", { ...at("carts", "a"), Expected: { pk: { Exists: false } } })).toEqual(refusal);
    expect(await call("TransactWriteItems", { TransactItems: [{ Delete: at("carts", "a") }] })).toEqual(refusal);
    expect(await call("TransactGetItems", { TransactItems: [{ Get: at("carts", "a") }] })).toEqual(refusal);
  });

  it("I471: counts concurrent increments through all nodes, and a retried one once", async () => {
    const add = (node: string, id: string, attempt: number): Promise<unknown> =>
      tables.begin("UpdateItem", adding("carts", "n"), { at: node, id, attempt });
    for (const round of ["a", "b", "c"]) await tables.wait(Promise.all(all.map((node) => add(node, round + node, 1))));
    for (const node of all)
      for (const round of ["a", "c"]) expect(await tables.wait(add(node, `${round}n2`, 2))).toEqual({});
    // Each of these reads stores the merge.
    const reads = await tables.wait(
      Promise.all(all.map((node) => tables.begin("GetItem", at("carts", "n"), { at: node }))),
    );
    expect(reads).toEqual(all.map(() => ({ Item: { pk: S("n"), n: N(15) } })));
    await tables.pass(100);
    expect([conflicts(), await itemOf("n")]).toMatchObject([{ value: { conflicts: [] } }, { n: N(15) }]);
  });

  it("I471: keeps concurrent additions to a number or a set that is in conflict", async () => {
    const race = async (...updates: readonly [string, object?][]): Promise<unknown> => {
      const writes = updates.map(([UpdateExpression, value], n) => {
        const request = {
          ...at("carts", "reset"),
          UpdateExpression,
          ExpressionAttributeValues: value && { ":v": value },
        };
        return tables.begin("UpdateItem", request, { at: ownersOf(tables, "carts", "reset")[n] });
      });
      await tables.wait(Promise.all(writes));
      return itemOf("reset");
    };
    const { n } = (await race(["SET n = :v", N(100)], ["SET n = :v", N(200)])) as { n: { N: string } };
    expect(await race(["ADD n :v", N(1)], ["ADD n :v", N(1)])).toMatchObject({ n: N(Number(n.N) + 2) });
    const member = (name: string): [string, object] => ["ADD s :v", { SS: [name] }];
    await race(member("a"));
    await race(member("b"), ["REMOVE s"]);
    expect(await race(member("c"), member("d"))).toMatchObject({ s: { SS: ["b", "c", "d"] } });
    // I928: the additions have not decided between the two numbers.
    expect(conflicts()).toMatchObject({ value: { conflicts: [{ key: "reset" }] } });
    await race(["SET n = :v", N(0)]);
  });

  it("I416: has an item in an index under its merged key, which none of its versions has", async () => {
    const key = { hash: [{ name: "n", type: "N" }], range: [] } as const;
    const index = { name: "byN", id: "byN", key, projection: { type: "ALL", attributes: [] }, capacity: {} } as const;
    tables.define("scores", { isAvailable: true, globalIndexes: [{ ...index, status: "ACTIVE" }] });
    await tables.wait(Promise.all(all.map((node) => tables.begin("UpdateItem", adding("scores", "a"), { at: node }))));
    await tables.pass(100);
    const ofIndex = { TableName: "scores", IndexName: "byN" };
    const Items = [{ pk: S("a"), n: N(5) }];
    const KeyConditions = { n: { ComparisonOperator: "EQ", AttributeValueList: [N(5)] } };
    expect(await call("Query", { ...ofIndex, KeyConditions })).toMatchObject({ Items });
    expect(await call("Scan", ofIndex)).toMatchObject({ Items });
    await call("DeleteItem", at("scores", "a"));
    expect(await call("Scan", ofIndex)).toMatchObject({ Items: [] });
  });

  it("lets the writes of an item take turns at a node, so that they make no siblings", async () => {
    const appending = (n: number): Promise<unknown> =>
      tables.begin("UpdateItem", {
        ...at("carts", "l"),
        AttributeUpdates: { l: { Action: "ADD", Value: { L: [N(n)] } } },
      });
    await tables.wait(Promise.all([0, 1, 2, 3].map(appending)));
    expect(await itemOf("l")).toEqual({ pk: S("l"), l: { L: [0, 1, 2, 3].map(N) } });
  });

  it("I465: does not repeat a put over later writes", async () => {
    const put = { TableName: "carts", Item: { pk: S("p"), v: N(0) } };
    await call("PutItem", put, { id: "put" });
    for (const n of [1, 2, 3]) await call("UpdateItem", setting("carts", "p", "v", N(n)));
    for (const node of all) expect(await call("PutItem", put, { id: "put", attempt: 2, at: node })).toEqual({});
    expect(await itemOf("p")).toEqual({ pk: S("p"), v: N(3) });
    const showing = { ...put, ReturnValues: "ALL_OLD" };
    await call("PutItem", showing, { id: "old" });
    expect(await call("PutItem", showing, { id: "old", attempt: 2 })).toMatchObject({ error: "InternalServerError" });
  });

  it("I465: does not delete a later item by the late first attempt of a delete that found none", async () => {
    const Item = { pk: S("late") };
    await call("DeleteItem", at("carts", "late"), { id: "delete", attempt: 2 });
    await call("PutItem", { TableName: "carts", Item });
    await call("DeleteItem", at("carts", "late"), { id: "delete", attempt: 1, at: "n2" });
    expect(await itemOf("late")).toEqual(Item);
  });

  it("takes an item whose JSON is larger than a bucket's values may be", async () => {
    const Item = { pk: S("large"), v: S("\u0001".repeat(200_000)) };
    expect(await call("PutItem", { TableName: "carts", Item })).toEqual({});
  });

  it("I470: takes writes on each side of a split, merges them, and leaves the rest to the inbox", async () => {
    const [owner, ...others] = ownersOf(tables, "carts", "k") as [string, string, string];
    const stranger = all.find((name) => name !== owner && !others.includes(name)) as string;
    await call("PutItem", { TableName: "carts", Item: { pk: S("k"), n: N(10) } });
    const gone = Array.from({ length: 50 }, (_, n) => `z${n}`).find(
      (key) => !ownersOf(tables, "carts", key).includes(stranger),
    ) as string;
    await call("PutItem", { TableName: "carts", Item: { pk: S(gone) } });
    await tables.pass(100);
    const links = [owner, stranger].flatMap((a) => all.filter((b) => b !== a).map((b) => [a, b] as const));
    for (const [a, b] of links) cluster.cut(a, b);
    for (const [n, node] of [stranger, others[0], owner].entries()) {
      const writes = [adding("carts", "k"), setting("carts", "k", `a${n}`, N(n)), setting("carts", "k", "c", N(n))];
      for (const write of writes) expect(await call("UpdateItem", write, { at: node })).toEqual({});
    }
    expect(await call("DeleteItem", at("carts", gone), { at: stranger })).toEqual({});
    const startedAtMs = cluster.timeline.nowMs;
    expect(await call("UpdateItem", { ...at("carts", "k"), UpdateExpression: "REMOVE absent" }, { at: owner })).toEqual(
      {},
    );
    expect(cluster.timeline.nowMs - startedAtMs).toBeLessThan(100);
    expect(await itemOf("k", owner)).toEqual({ pk: S("k"), n: N(11), a2: N(2), c: N(2) });
    for (const [a, b] of links) cluster.heal(a, b);
    await tables.pass(15_000);

    const { Items } = await call("Scan", { TableName: "carts", ProjectionExpression: "pk" });
    expect(Items).not.toContainEqual({ pk: S(gone) });
    await call("UpdateItem", setting("carts", "k", "later", N(1)));
    const Item = { pk: S("k"), n: N(13), a0: N(0), a1: N(1), a2: N(2), c: N(2), later: N(1) };
    for (const node of all) expect([await itemOf("k", node), await itemOf(gone, node)]).toEqual([Item, undefined]);
    expect(conflicts()).toMatchObject({ value: { conflicts: [{ key: "k" }] } });
    await call("UpdateItem", setting("carts", "k", "c", N(7)));
    expect(conflicts()).toMatchObject({ value: { conflicts: [] } });
  });
});
