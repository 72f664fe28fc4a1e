/** A client whose `token` function gives grants, at a node in memory. No time passes for the client unless the test moves its clock. */
import { afterAll, expect, onTestFinished, test, vi } from "vitest";
import { ClientSession } from "../../src/connection/client-session.js";
import { RawClient } from "../../src/connection/raw-client.js";
import { signGrant } from "../../src/sign-grant.js";
import { startFakeNode } from "../../src/testing/memory-node.js";
import { FakeClock } from "../fake-clock.js";
import { rejection } from "../rejection.js";

const { transport, dialer, grantKey } = await startFakeNode();
afterAll(() => transport.close());

const FORBIDDEN = { code: "forbidden", effect: "none" };
const VALUE = Uint8Array.of(1);
const watchOf = (key: string) => ({ bucket: "b", key, prefix: "", cursor: "", waitMs: 0 });

async function connected() {
  const clock = new FakeClock();
  const server = { user: "ada", keys: ["own"], ttl: 900 };
  const token = vi.fn<() => string | Promise<string>>(() => {
    const allow = [{ bucket: "b", keys: server.keys, rights: ["read", "write"] }] as const;
    return signGrant(grantKey, { user: server.user, ttl: server.ttl++, allow });
  });
  const dial = vi.fn((address: string) => dialer.dial(address));
  const session = new ClientSession(transport.primitives, { ...dialer, dial }, { token, clock, timeoutMs: 60_000 });
  const raw = await RawClient.over(session);
  onTestFinished(() => raw.close());
  return { clock, server, token, dial, raw };
}

test("I1284: calls and watches that need a new right are repeated with a new grant, for which it asks once", async () => {
  const { server, token, raw } = await connected();
  for (let round = 1; round <= 10; round++) {
    const key = `project-${round}`;
    server.keys.push(key);
    await Promise.all([raw.put("b", key, VALUE), raw.get("b", key), raw.watch(watchOf(key))]);
    expect(token).toHaveBeenCalledTimes(1 + round);
    expect((await raw.get("b", key)).siblings).toHaveLength(1);
  }
});

test("I1284: calls that stay forbidden ask three times, then once a second, and keep the connection", async () => {
  const { clock, token, dial, raw } = await connected();
  for (let step = 0; step < 100; step++, clock.advance(100))
    expect(await rejection(raw.get("b", `other-${step}`))).toMatchObject(FORBIDDEN);
  expect([token.mock.calls.length, dial.mock.calls.length]).toEqual([1 + 3 + 9, 1]);
});

test("I1284: a watch waits for the end of the pause", async () => {
  const { clock, server, token, raw } = await connected();
  for (let call = 0; call < 5; call++) await rejection(raw.get("b", "other"));
  server.keys.push("new");
  const watched = raw.watch(watchOf("new"));
  await vi.waitUntil(() => raw.session.review.isAwaited, 60_000);
  expect(token).toHaveBeenCalledTimes(4);
  clock.advance(1_000);
  await watched;
});

test("I1284: a grant that was asked for before the call began does not decide it", async () => {
  const { server, token, raw } = await connected();
  const stale = await token();
  let give = (_grant: string): void => {};
  token.mockClear().mockImplementationOnce(() => new Promise((resolve) => (give = resolve)));
  const first = rejection(raw.get("b", "other"));
  await vi.waitUntil(() => token.mock.calls.length === 1, 60_000);
  server.keys.push("new");
  const second = raw.get("b", "new");
  await raw.get("b", "own");
  give(stale);
  expect(await first).toMatchObject(FORBIDDEN);
  await second;
});

test.each([
  ["throws", () => Promise.reject(new Error("down"))],
  ["says that the user is signed out", () => ""],
  ["hangs", () => new Promise<string>(() => {})],
])("I1284: if the function %s, the call is forbidden, and the grant serves the others", async (how, broken) => {
  const { clock, token, raw } = await connected();
  token.mockImplementation(broken);
  const called = rejection(raw.get("b", "other", { timeoutMs: 1_000 }));
  await vi.waitUntil(() => token.mock.calls.length === 2, 60_000);
  await raw.get("b", "own");
  if (how === "hangs") clock.advance(900);
  expect(await called).toMatchObject(FORBIDDEN);
});

test("I1284: closing the client ends a call that waits for the function", async () => {
  const { token, raw } = await connected();
  token.mockImplementation(() => new Promise(() => {}));
  const called = rejection(raw.get("b", "other"));
  await vi.waitUntil(() => raw.session.review.isAwaited, 60_000);
  await raw.close();
  expect(await called).toMatchObject({ effect: "none" });
});

test("I1285: another user's grant is not taken after forbidden", async () => {
  const { server, raw } = await connected();
  Object.assign(server, { user: "bob", keys: ["bobs"] });
  expect(await rejection(raw.put("b", "bobs", VALUE))).toMatchObject(FORBIDDEN);
  await raw.get("b", "own");
});

test("I1285: another user's grant is not taken at a renewal, and the first user's is again", async () => {
  const { server, raw } = await connected();
  Object.assign(server, { user: "bob", keys: ["sale"] });
  raw.session.renewToken();
  for (const call of [() => raw.put("b", "sale", VALUE), () => raw.watch(watchOf("sale"))]) {
    const message = expect.stringContaining('its sub is "bob", and this client belongs to "ada"');
    expect(await rejection(call())).toMatchObject({ code: "unauthorized", effect: "none", message });
  }
  server.user = "ada";
  expect((await raw.get("b", "sale")).siblings).toEqual([]);
});
