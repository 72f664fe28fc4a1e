/** An application tests its permissions with `openFake` (I1286). */
import { json, signGrant } from "@kvorum/client";
import { openFake } from "@kvorum/client/testing";
import { afterEach, expect, onTestFinished, test, vi } from "vitest";

afterEach(() => void vi.useRealTimers());

async function opened() {
  const fake = await openFake({ timeout: 60_000 });
  onTestFinished(() => fake.close());
  const grantOf = (user: string) => {
    const allow = [{ buckets: ["notes", "counts"], keys: [user, "shared"], rights: ["read", "write"] }] as const;
    return signGrant(fake.grantKey, { user, ttl: "15m", allow });
  };
  const as = async (user: string) => fake.connect({ token: await grantOf(user), timeout: 60_000 });
  return { fake, grantOf, as };
}

test("two users share one fake, each within a grant, and the fake itself may do everything", async () => {
  const { fake, as } = await opened();
  const ada = (await as("ada")).documents("notes");
  const bob = (await as("bob")).documents("notes");
  await ada.put("ada", { text: "private" });
  const forbidden = { code: "forbidden", message: expect.stringContaining("the grant does not cover this request") };
  for (const call of [() => bob.get("ada"), () => bob.delete("ada"), () => bob.keys().next(), () => bob.watch().next()])
    await expect(call()).rejects.toMatchObject(forbidden);
  expect((await fake.documents("notes").get("ada"))?.value).toEqual({ text: "private" });

  const events = bob.watch({ key: "shared" });
  await events.next();
  await ada.put("shared", { text: "" });
  expect((await events.next()).value).toMatchObject({ key: "shared" });
  await events.return();
  const { context } = await ada.get("shared");
  await ada.put("shared", { text: "a".repeat(300_000) }, { context });
  await bob.put("shared", { text: "b" }, { context });
  const [{ candidates }] = (await ada.get("shared")).questions;
  expect(new Set(candidates.map(({ writer }) => writer))).toEqual(new Set(["ada", "bob"]));
});

test("a user cannot configure a bucket, and each key of a transaction is checked", async () => {
  const { fake, as } = await opened();
  const ada = await as("ada");
  await expect(ada.configure("counts", { consistency: "consistent" })).rejects.toMatchObject({ code: "forbidden" });
  await fake.configure("counts", { consistency: "consistent" });
  const counts = ada.consistentBucket("counts", { codec: json() });
  const write = (keys: string[]) => ada.transaction((tx) => keys.map((key) => tx.put(counts, key, 1)));
  await write(["ada", "shared"]);
  await expect(write(["ada", "bob"])).rejects.toMatchObject({ code: "forbidden" });
});

test("it refuses a client without a valid grant, and takes one that was signed for another fake", async () => {
  const { fake } = await opened();
  const other = await opened();
  const foreign = await signGrant(`kvorum_grant_${"1".repeat(12)}_${"2".repeat(64)}`, {
    user: "a",
    ttl: 60,
    allow: [],
  });
  await expect(fake.connect({ token: foreign })).rejects.toMatchObject({
    code: "unauthorized",
    message: expect.stringContaining("signature"),
  });
  await expect(fake.connect({})).rejects.toMatchObject({ code: "unauthorized" });
  await fake.connect({ token: await other.grantOf("ada") });
});

test("a grant expires in fake time, and a function renews it", async () => {
  vi.useFakeTimers();
  const { fake, grantOf, as } = await opened();
  const fixed = await as("ada");
  const renewing = await fake.connect({ token: () => grantOf("ada"), timeout: 60_000 });
  vi.advanceTimersByTime(16 * 60_000);
  await expect(fixed.documents("notes").get("ada")).rejects.toMatchObject({ code: "unauthorized" });
  expect(await renewing.documents("notes").get("ada")).toBeUndefined();
});

test("a user's client has its own failures, closes alone, and closes with the fake", async () => {
  const { fake, as } = await opened();
  const ada = await as("ada");
  const bob = await as("bob");
  ada.injectFailure({ how: "lost-request", times: Infinity });
  await expect(ada.documents("notes").get("ada", { timeout: 50 })).rejects.toMatchObject({ effect: "none" });
  await ada.close();
  await bob.documents("notes").get("bob");
  await fake.close();
  await expect(bob.documents("notes").get("bob")).rejects.toMatchObject({ code: "closed" });
  await expect(as("bob")).rejects.toMatchObject({ code: "closed" });
});

test("a live query under a grant follows the matches within its prefix", async () => {
  const fake = await openFake({ timeout: 60_000 });
  const model = { indexes: { byStatus: { paths: ["/status"] } } };
  await fake.documents("granted", model).put("zeta/1", { status: "open" });
  const allow = [{ bucket: "granted", prefix: "acme/", rights: ["read", "list", "write"] }];
  const page = await fake.connect({
    token: await signGrant(fake.grantKey, { user: "ada", ttl: "1h", allow }),
    timeout: 60_000,
  });
  const tickets = page.documents("granted", model);
  const prefix = "acme/";
  const counts: unknown[] = [];
  for await (const { value } of tickets.live(() => tickets.count({ prefix, where: { status: "open" } }), { prefix })) {
    if (counts.push(value) === 2) break;
    await tickets.put("acme/1", { status: "open" });
  }
  expect(counts).toEqual([0, 1]);
  await page.close();
  await fake.close();
});
