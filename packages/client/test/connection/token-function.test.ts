/** `token` as a function, with fake members that accept one token at a time (I1050, I1051). */
import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { connect } from "@kvorum/client";
import { RawClient, RetryingTransport } from "@kvorum/client/internal";
import { balancer } from "../fake-balancer.js";
import { FakeClock } from "../fake-clock.js";
import { bytes, cluster, inboxOf } from "../fake-cluster.js";
import { got, putDone } from "../fake-node.js";
import { rejection } from "../rejection.js";

const tokenOf = (number: number): string => `kvorum_${String(number).padStart(52, "0")}`;
const WATCH = { bucket: "b", key: "k", prefix: "", cursor: "", waitMs: 5_000 };

describe.each(["TCP", "a URL"])("over %s", (over) => {
  async function members() {
    const clock = new FakeClock();
    const nodes = await cluster(2);
    const inbox = inboxOf(nodes);
    let valid = 1;
    for (const node of nodes) {
      node.admit = ({ credential }) => (credential === tokenOf(valid) ? undefined : "unauthorized: it has expired");
      node.behaviour = (arrival) => {
        if (arrival.from.credential !== tokenOf(valid)) arrival.fail({ code: "unauthorized" });
        else if (arrival.envelope.message.kind === "get") arrival.reply(got(bytes()));
        else inbox.put(arrival);
      };
    }
    const seeds = over === "TCP" ? nodes.map(({ address }) => address) : [(await balancer(nodes)).url];
    const token = vi.fn<() => string | Promise<string>>(async () => `${tokenOf(valid)}\n`);
    return { clock, nodes, inbox, seeds, token, expire: () => void valid++ };
  }

  async function connected() {
    const made = await members();
    const raw = await RawClient.connect(made.seeds, { token: made.token, clock: made.clock, timeoutMs: 60_000 });
    onTestFinished(() => raw.close());
    return { ...made, raw, client: new RetryingTransport(raw, 60_000) };
  }

  test("it is asked once at the start, and once for all calls that are refused together", async () => {
    const { nodes, token, expire, raw } = await connected();
    const read = () => Promise.all(Array.from({ length: 50 }, (_, at) => raw.get("b", `k${at}`)));
    await read();
    expect(token).toHaveBeenCalledTimes(1);
    expire();
    await read();
    expect(token).toHaveBeenCalledTimes(2);
    // A connection that has ended is no reason to ask.
    for (const node of nodes) node.cut();
    await new RetryingTransport(raw, 60_000).get("b", "k", {});
    expect(token).toHaveBeenCalledTimes(2);
  });

  test.each(["lost", "refused after it began"])("a write that was %s is repeated as a retry", async (how) => {
    const { nodes, inbox, expire, client } = await connected();
    const called = client.put("b", "k", bytes(1), {});
    const first = await inbox.take("put");
    expire();
    if (how === "lost") for (const node of nodes) node.cut();
    else first.fail({ code: "unauthorized", effect: "unknown" });
    const again = await inbox.take("put");
    expect(first.message.operation?.maybeRetry).toBe(false);
    expect(again.message.operation).toMatchObject({ id: first.message.operation?.id, maybeRetry: true });
    again.reply(putDone());
    await called;
  });

  test("a write without an idempotency key that may have arrived is not repeated", async () => {
    const { inbox, raw } = await connected();
    const called = rejection(raw.put("b", "k", bytes(1)));
    (await inbox.take("put")).fail({ code: "unauthorized", effect: "unknown" });
    expect(await called).toMatchObject({ code: "unauthorized", effect: "unknown" });
  });

  test("one request of a watch outlasts several tokens", async () => {
    const { inbox, token, expire, raw } = await connected();
    void raw.watch(WATCH).catch(() => {});
    for (let round = 1; round <= 3; round++) {
      const watch = await inbox.take("client-watch");
      expect(token).toHaveBeenCalledTimes(round);
      expire();
      watch.fail({ code: "unauthorized" });
    }
  });

  test.each([tokenOf(9), ""])(
    "if its next token '%s' is refused too, the call fails; the next one asks again",
    async (next) => {
      const { token, expire, raw, client } = await connected();
      expire();
      token.mockImplementation(() => next);
      for (const [at, call] of [() => client.get("b", "k", {}), () => raw.watch(WATCH)].entries()) {
        expect(await rejection(call())).toMatchObject({ code: "unauthorized", effect: "none" });
        expect(token).toHaveBeenCalledTimes(2 + at);
      }
      token.mockImplementation(() => tokenOf(2));
      await client.get("b", "k", {});
    },
  );

  test("while the user is signed out, all watches together ask about once a second", async () => {
    const { token, expire, raw } = await connected();
    expire();
    token.mockImplementation(() => "");
    await rejection(raw.watch(WATCH));
    token.mockClear();
    const begunMs = performance.now();
    const refusals = [] as Promise<unknown>[];
    while (refusals.length < 20) {
      refusals.push(rejection(raw.watch(WATCH)));
      await sleep(30);
    }
    for (const error of await Promise.all(refusals)) expect(error).toMatchObject({ code: "unauthorized" });
    expect(token.mock.calls.length).toBeLessThanOrEqual(2 + (performance.now() - begunMs) / 500);
  });

  test.each([
    ["throws", () => Promise.reject(new Error("offline")), "offline"],
    ["gives an error page", () => "<h1>Bad Gateway</h1>", "something other than a token"],
    ["gives nothing", () => undefined as never, "must return a string"],
  ])("if it %s, calls fail with a temporary error, and it is asked again after a pause", async (_, broken, text) => {
    const { clock, token, expire, raw } = await connected();
    expire();
    token.mockImplementation(broken);
    for (let call = 0; call < 5; call++) {
      const error = await rejection(raw.get("b", "k"));
      expect(error).toMatchObject({ code: "unreachable", cause: { message: expect.stringContaining(text) } });
      expect(String(error)).toMatch(/^UnreachableError: the token function has failed/);
    }
    expect(token).toHaveBeenCalledTimes(2);
    token.mockImplementation(() => tokenOf(2));
    clock.advance(3_000);
    await raw.get("b", "k");
  });

  test("if it hangs, calls end at their timeout, and it is asked again later", async () => {
    const { clock, token, expire, raw } = await connected();
    expire();
    token.mockImplementationOnce(() => new Promise(() => {}));
    const called = rejection(raw.put("b", "k", bytes(1), { timeoutMs: 500 }));
    await vi.waitFor(() => expect(token).toHaveBeenCalledTimes(2), 60_000);
    clock.advance(650);
    expect(await called).toMatchObject({
      code: "unreachable",
      effect: "none",
      message: expect.stringMatching(/has not returned/),
    });
    clock.advance(20_000);
    clock.advance(3_000);
    await raw.get("b", "k");
    expect(token).toHaveBeenCalledTimes(3);
  });

  test("a user who is signed out is not told to create a token", async () => {
    const { seeds } = await members();
    expect(String(await rejection(connect(seeds, { token: () => "", timeout: 60_000 })))).toContain("signed out");
    expect(String(await rejection(connect(seeds, { timeout: 60_000 })))).toContain("kvorum token create");
  });

  test("if members close connections because it hangs, the error names it", async () => {
    const { nodes, token, expire, raw } = await connected();
    expire();
    token.mockImplementation(() => new Promise(() => {}));
    const called = rejection(raw.get("b", "k"));
    await vi.waitFor(() => expect(token).toHaveBeenCalledTimes(2), 60_000);
    const cutting = setInterval(() => nodes.forEach((node) => node.cut()), 200);
    onTestFinished(() => clearInterval(cutting));
    expect(String(await called)).toContain("the token function has not returned");
  });

  test("closing the client ends a call that waits for it", async () => {
    const { token, expire, raw } = await connected();
    expire();
    token.mockImplementationOnce(() => new Promise(() => {}));
    const called = rejection(raw.get("b", "k"));
    await vi.waitFor(() => expect(token).toHaveBeenCalledTimes(2), 60_000);
    await raw.close();
    expect(await called).toMatchObject({ code: "closed" });
  });

  test("connect fails at once if it throws, and at its timeout if it hangs", async () => {
    const { seeds, token } = await members();
    const cause = new Error("a typo");
    token.mockImplementation(() => {
      throw cause;
    });
    expect(await rejection(connect(seeds, { token, timeout: 120_000 }))).toMatchObject({ cause });
    expect(token).toHaveBeenCalledTimes(1);
    token.mockImplementation(() => new Promise(() => {}));
    expect(await rejection(connect(seeds, { token, timeout: 200 }))).toMatchObject({ effect: "none" });
  });
});
