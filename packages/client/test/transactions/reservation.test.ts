/** A reservation that no write follows is given back (I385). */
import { expect, onTestFinished, test, vi } from "vitest";
import { json, Kvorum, KvorumError, ValidationError } from "../../src/index.js";
import { startMemoryNode } from "../../src/testing/memory-node.js";

test.each([
  ["update", 3],
  ["transaction", 1],
] as const)("%s frees its reserved key when its function throws", async (call, losses) => {
  const node = await startMemoryNode();
  onTestFinished(() => node.close());
  const kv = Kvorum.over(node, { timeout: 60_000 });
  const seats = kv.consistentBucket("seats", { codec: json<number>() });
  await seats.put("free", losses);
  const transact = vi.spyOn(node, "transact");
  const book = async (free = 0): Promise<number> => {
    if (free === 0) throw new Error("sold out");
    await seats.put("free", free - 1);
    return free - 1;
  };
  const booking =
    call === "update"
      ? seats.update("free", book)
      : kv.transaction(async (tx) => tx.put(seats, "free", await book(await tx.get(seats, "free"))));
  await expect(booking).rejects.toThrow("sold out");
  const [made, used] = transact.mock.calls.slice(-2).map(([, options]) => options);
  expect([made, used]).toMatchObject([
    { reservation: "make", affinity: expect.any(Number) },
    { reservation: "use", idempotencyKey: made?.idempotencyKey, affinity: made?.affinity },
  ]);
  await seats.put("free", 9, { ifVersion: (await seats.get("free"))?.version });
});

test("clients that lose at one key reserve at one member, whatever other keys they read", async () => {
  const node = await startMemoryNode();
  onTestFinished(() => node.close());
  const transact = vi.spyOn(node, "transact");
  for (const [own, hot] of [
    ["a", "hot"],
    ["z", "hot"],
    ["a", "warm"],
  ] as const) {
    const kv = Kvorum.over(node, { timeout: 60_000 });
    const counts = kv.consistentBucket("counts", { codec: json<number>() });
    let runs = 0;
    await kv.transaction(async (tx) => {
      for (const key of [own, hot]) tx.put(counts, key, (await tx.get(counts, key)) ?? 0);
      if (runs++ === 0) await counts.put(hot, 1);
    });
  }
  const made = transact.mock.calls.flatMap(([, { reservation, affinity }]) =>
    reservation === "make" ? [affinity] : [],
  );
  expect(made.map((affinity) => affinity === made[0])).toEqual([true, true, false]);
});

test("a transaction that loses in its turn asks for the head of the line, but not twice in a row", async () => {
  const node = await startMemoryNode();
  onTestFinished(() => node.close());
  const kv = Kvorum.over(node, { timeout: 60_000 });
  const counts = kv.consistentBucket("counts", { codec: json<number>() });
  const reads: unknown[] = [];
  vi.spyOn(node, "transact").mockImplementation(async ([first], { reservation }) => {
    if (first?.op === "get") reads.push(reservation);
    return { kind: "transacted", failed: first?.op === "put" && reads.length < 4 ? [0] : [], results: [{}] };
  });
  await kv.transaction(async (tx) => tx.put(counts, "k", (await tx.get(counts, "k")) ?? 0));
  expect(reads).toEqual([undefined, "make", "remake", "make"]);
});

test("an update whose value is too large for a transaction goes on without a reservation", async () => {
  const node = await startMemoryNode();
  onTestFinished(() => node.close());
  const counts = Kvorum.over(node, { timeout: 60_000 }).consistentBucket("counts", { codec: json<number>() });
  const transact = vi.spyOn(node, "transact").mockRejectedValue(new ValidationError("too-large", "over 4 MiB"));
  const { value } = await counts.update("k", async (count = 0) => {
    if (count < 5) await counts.put("k", count + 1);
    return count + 100;
  });
  expect(value).toBe(105);
  expect(transact.mock.calls.filter(([, { reservation }]) => reservation === "make")).toHaveLength(1);
});

test("a commit gets another idempotency key after a missed quorum, until an attempt may have taken effect (I553)", async () => {
  const node = await startMemoryNode();
  onTestFinished(() => node.close());
  const kv = Kvorum.over(node, { timeout: 60_000 });
  const transact = vi.spyOn(node, "transact");
  for (const effect of ["none", "unknown", "none"] as const)
    transact.mockRejectedValueOnce(new KvorumError("quorum-not-met", "n5 and n6 are down", { effect }));
  await kv.transaction((tx) => tx.put(kv.consistentBucket("seats", { codec: json<number>() }), "free", 1));
  const keys = transact.mock.calls.map(([, { idempotencyKey }]) => idempotencyKey);
  expect(keys.map((key) => keys.indexOf(key))).toEqual([0, 1, 1, 1]);
});
