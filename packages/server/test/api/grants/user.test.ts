/** What a user can do with a grant, and when that ends. */
import { jwtVerify } from "jose";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { connect, json, open, signGrant, type GrantOptions } from "kvorum";
import { allow, openUsers, OTHER, type Users } from "./users.js";

let users: Users;
beforeAll(async () => void (users = await openUsers()), 120_000);
afterAll(() => users.close());

async function clientOf(token: string) {
  const kv = await connect([users.node.address as string], { token, timeout: 60_000 });
  onTestFinished(() => kv.close());
  return kv;
}

async function all<T>(items: AsyncIterable<T>): Promise<T[]> {
  const found: T[] = [];
  for await (const item of items) found.push(item);
  return found;
}

const FORBIDDEN = { code: "forbidden" };

test("a user who may only read a key gets no history, which has what was removed", async () => {
  const statusWith = async (rights: ("read" | "write")[]) => {
    const grant = await signGrant(users.grantKey, {
      user: "eve",
      ttl: 900,
      allow: [{ bucket: "plain", key: "eve", rights }],
    });
    return (await users.send(grant, "GET", "/v1/kv/plain/eve/history")).status;
  };
  expect([await statusWith(["read"]), await statusWith(["write"]), await statusWith(["read", "write"])]).toEqual([
    403, 403, 200,
  ]);
});

test("I1028: a grant for one key is enough for documents and their collection", async () => {
  const own = [{ bucket: "ordered", key: "eve", rights: ["read", "write"] }] as const;
  const kv = await clientOf(await signGrant(users.grantKey, { user: "eve", ttl: 900, allow: own }));
  const todos = kv.documents("ordered", { initial: { n: 0, title: "" } });
  const eve = todos.collection("eve");
  const events = todos.watch({ key: "eve" });
  await events.next();
  await eve.update("1", (todo) => ({ ...todo, n: 1 }));
  expect((await events.next()).value).toMatchObject({ key: "eve", sort: "1" });
  await events.return(undefined);
  await eve.patch("1", { set: { "/n": 2 } });
  const seen = await eve.get("1");
  for (const title of ["milk", "tea"])
    await eve.put("1", { n: 2, title }, { context: seen.context, idempotencyKey: title });
  const open = await eve.get("1");
  expect(open.questions).toHaveLength(1);
  await eve.decide("1", { "/title": "milk" }, { context: open.context });
  const decided = [{ sort: "1", value: { n: 2, title: "milk" }, questions: [] }];
  expect(await all(eve.range())).toMatchObject(decided);
  expect(await all(eve.find("own", { equal: [2] }))).toMatchObject(decided);
  await eve.delete("1");

  await expect(all(todos.find("all", {}))).rejects.toMatchObject(FORBIDDEN);
  await expect(all(todos.collection(OTHER).find("own", {}))).rejects.toMatchObject(FORBIDDEN);
  await expect(todos.watch().next()).rejects.toMatchObject(FORBIDDEN);
});

test("I1022: each key of a batch and of a transaction is checked", async () => {
  const kv = await clientOf(users.grant);
  const before = await users.ofOthers();
  const keys = [...Array.from({ length: 200 }, (_, n) => `ada/new-${n}`), OTHER];
  const plain = kv.bucket("plain", { codec: json() });
  for (const outcomes of [await plain.putMany(keys.map((key) => ({ key, value: 1 }))), await plain.getMany(keys)])
    expect(outcomes.filter(({ ok }) => !ok)).toMatchObject([{ key: OTHER, error: FORBIDDEN }]);

  const counts = kv.consistentBucket("consistent", { codec: json() });
  const write = (second: string) =>
    kv.transaction(async (tx) => {
      await tx.get(counts, "ada");
      for (const key of ["ada", second]) tx.put(counts, key, second);
    });
  await write("ada/1");
  await expect(write(OTHER)).rejects.toMatchObject(FORBIDDEN);
  expect((await counts.update("ada", (value) => `${String(value)}!`)).value).toBe("ada/1!");

  const operations = ["ada/1", OTHER].map((key) => ({ op: "put", bucket: "consistent", key, value: "1" }));
  const post = (path: string) => users.send(users.grant, "POST", path, JSON.stringify({ operations }));
  expect(await (await post("/v1/batch")).json()).toMatchObject({ results: [{ status: 204 }, { status: 403 }] });
  expect(await (await post("/v1/transactions")).json()).toMatchObject({
    detail: expect.stringMatching(/^operation 1/),
  });
  expect(await users.ofOthers()).toEqual(before);
});

test.each(["plain", "consistent"])(
  "I1024: in a %s bucket, an idempotency key is its user's, also after a renewal",
  async (bucket) => {
    const team = [{ bucket, prefix: "team/", rights: ["read", "write"] }] as const;
    await users.asAdmin("PUT", `/v1/kv/${bucket}/team%2Fcount`, { sum: 0 });
    for (const [ttl, user] of ["ada", "bob", "ada"].entries()) {
      const grant = await signGrant(users.grantKey, { user, ttl: 900 + ttl, allow: team });
      const headers = { "idempotency-key": `http-${bucket}`, "content-type": "application/vnd.kvorum.patch+json" };
      const patched = await users.send(
        grant,
        "PATCH",
        `/v1/kv/${bucket}/team%2Fcount`,
        '{"increment":{"/sum":1}}',
        headers,
      );
      expect(patched.status).toBe(200);
      const kv = await clientOf(grant);
      const counts = bucket === "plain" ? kv.documents(bucket) : kv.consistentBucket(bucket, { codec: json() });
      await counts.patch("team/count", { increment: { "/sum": 10 } }, { idempotencyKey: `client-${bucket}` });
    }
    expect(await users.asAdmin("GET", `/v1/kv/${bucket}/team%2Fcount`)).toEqual({ sum: 22 });
  },
);

test("I1024: two users' transactions with one idempotency key both take effect", async () => {
  for (const user of ["kim", "lee"]) {
    const own = [{ bucket: "consistent", key: user, rights: ["write"] }] as const;
    const grant = await signGrant(users.grantKey, { user, ttl: 900, allow: own });
    const body = JSON.stringify({ operations: [{ op: "put", bucket: "consistent", key: user, value: "1" }] });
    await users.send(grant, "POST", "/v1/transactions", body, { "idempotency-key": "first" });
    expect(await users.asAdmin("GET", `/v1/kv/consistent/${user}`)).toBe(1);
  }
});

test.concurrent.for(["expiry", "revocation"])(
  "I1025: no watch outlives the %s of its grant",
  async (end, { expect: check }) => {
    const { grantKey } = await users.asAdmin("POST", "/v1/tokens", { name: end, rights: ["read"], grants: true });
    const key = `ada/${end}`;
    const watching = async (ttl: number) => {
      const grant = await signGrant(grantKey, { user: "ada", ttl, allow });
      const stream = await users.send(grant, "GET", `/v1/watch/plain?key=${key}`);
      const kv = await connect([users.node.address as string], { token: grant }).catch(() => undefined);
      const events = kv?.documents("plain").watch({ key });
      const ready = await events?.next().catch(() => undefined);
      if (stream.ok && ready !== undefined) return { grant, stream, kv, events };
      // On a slow machine, the grant has expired already.
      await kv?.close();
      return watching(2 * ttl);
    };
    const { grant, stream, kv, events } = await watching(end === "expiry" ? 1 : 900);
    const waiting = events.next().catch((error: unknown) => error);
    if (end === "revocation") await users.asAdmin("DELETE", `/v1/tokens/${end}`);
    // The stream ends without a change.
    check(await stream.text()).not.toContain("event: change");
    await users.asAdmin("PUT", `/v1/kv/plain/${encodeURIComponent(key)}`, { n: 1 });
    check(await waiting).toMatchObject({ code: "unauthorized" });
    await kv.close();
    const again = await users.send(grant, "GET", `/v1/watch/plain?key=${key}`);
    check([again.status, await again.text()]).toEqual([
      401,
      expect.stringContaining("has expired, or its token was revoked"),
    ]);
  },
);

test("I1029: signGrant makes a standard JWT, and names each mistake", async () => {
  const { grantKey } = users;
  const grant = await signGrant(`${grantKey}\n`, { user: "Åda", ttl: "1d", allow });
  const { payload, protectedHeader } = await jwtVerify(grant, new TextEncoder().encode(grantKey));
  expect([protectedHeader.kid, payload]).toEqual([
    grantKey.split("_")[2],
    { sub: "Åda", exp: expect.any(Number), allow },
  ]);
  expect((await users.send(grant, "GET", "/v1/buckets/plain")).status).toBe(200);

  const entry = (fields: object) => ({ allow: [{ bucket: "plain", rights: ["read"], ...fields }] });
  const mistakes: [object, string][] = [
    [{ user: undefined }, "user is a string"],
    [{ user: 7 }, "user is a string"],
    [{ ttl: undefined }, "ttl is 1-86400"],
    [{ ttl: 900_000 }, "ttl is 1-86400"],
    [{ ttl: "none" }, "ttl is 1-86400"],
    [{ expires: 900 }, 'unknown option "expires"'],
    [entry({ key: undefined }), "key is a string, not undefined"],
    [entry({ key: undefined, prefix: "" }), "either key or prefix"],
    [entry({ prefix: "ada" }), "must end in / or :"],
    [entry({ keys: ["a", "b"].map((letter) => letter.repeat(3_000)) }), "the limit is 8000"],
    [entry({ keys: "ada" }), "keys is a list"],
    [{ limits: { writesPerSec: 5 } }, 'unknown limit "writesPerSec"'],
    [{ limits: { valueBytes: 0.5 } }, "valueBytes is a positive integer"],
  ];
  for (const [wrong, cause] of mistakes) {
    const signing = signGrant(grantKey, { user: "ada", ttl: 900, allow, ...wrong } as GrantOptions);
    await expect(signing).rejects.toMatchObject({ name: "ValidationError", message: expect.stringContaining(cause) });
  }
  for (const key of [undefined, `kvorum_${"0".repeat(52)}`])
    await expect(signGrant(key as string, { user: "ada", ttl: 900, allow })).rejects.toThrow("not a grant key");
  await expect(clientOf(grantKey)).rejects.toThrow("token is a grant key");
});

// The last tests, because they need the node's data folder.
test("I1021: a grant limits an embedded program too", async () => {
  await users.node.close();
  await using kv = await open({ data: users.data, token: users.grant, timeout: 60_000 });
  const plain = kv.documents("plain");
  const ordered = kv.documents("ordered");
  const calls = (key: string) => [
    () => plain.get(key),
    () => plain.put(key, { n: 1 }),
    () => all(plain.keys({ prefix: `${key}/` })),
    () => all(plain.entries({ prefix: `${key}/` })),
    () => plain.watch({ key }).next(),
    () => all(ordered.collection(key).range()),
    () => all(ordered.collection(key).find("own", {})),
  ];
  for (const call of calls("ada")) await call();
  for (const call of [...calls(OTHER), () => plain.get("ada", { explain: true })])
    await expect(call()).rejects.toMatchObject(FORBIDDEN);
  // I1283
  const consistent = kv.consistentBucket("consistent", { codec: json() });
  await plain.put("ada/embedded", { n: 1 });
  await kv.transaction((tx) => tx.put(consistent, "ada/embedded", 1));
  expect(await plain.bucket.getSiblings("ada/embedded")).toMatchObject({ siblings: [{ origin: { writer: "ada" } }] });
});

test("I1270, I1274: a grant's limits hold for an embedded program", async () => {
  await users.node.close();
  const limits = { writesPerSecond: 0.001, valueBytes: 10 };
  const token = await signGrant(users.grantKey, { user: "ada", ttl: "1h", allow, limits });
  await using kv = await open({ data: users.data, token, timeout: 60_000 });
  const plain = kv.bucket("plain", { codec: json() });
  const consistent = kv.consistentBucket("consistent", { codec: json() });
  const writes = (value: string, timeout?: number) => [
    () => plain.put("ada/limited", value, { timeout }),
    () => kv.transaction((tx) => tx.put(consistent, "ada/limited", value), { timeout }),
  ];
  for (const write of writes("12345678901")) await expect(write()).rejects.toThrow("valueBytes");
  await plain.put("ada/limited", "first");
  for (const write of writes("second", 200)) await expect(write()).rejects.toThrow();
  expect(await plain.get("ada/limited")).toMatchObject({ siblings: [{ value: "first" }] });
  expect(await consistent.get("ada/limited")).toBeUndefined();
});
