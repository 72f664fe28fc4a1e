/** Processes without the members' key that pass greetings of members on (decision 50, I158). */
import { describe, expect, it } from "vitest";
import { memberProof, oldProof, type Exchange } from "../../../src/access/member-proof.js";
import type { MemoryEndpoint } from "../../../src/ports/memory-network.js";
import type { Hello, Message } from "../../../src/wire/messages.js";
import { testPrimitives } from "../../primitives.js";
import type { TestCluster } from "../cluster.js";
import { guarded, stranger } from "./guarded.js";

const endpointOf = (cluster: TestCluster, name: string): MemoryEndpoint =>
  cluster.member(name).endpoint as MemoryEndpoint;

interface Heard {
  /** The greetings of the members that have connected. */
  readonly greetings: Hello[];
  readonly messages: Message[];
}

/** Stops n2, lets another process answer at its address, and writes keys that n2 owns. */
function takeOver(cluster: TestCluster, answer: (greeting: Hello, asN2: Hello) => Hello | undefined): Heard {
  const asN2 = { ...endpointOf(cluster, "n2").hello(), process: 7 };
  cluster.stop("n2");
  const heard: Heard = { greetings: [], messages: [] };
  cluster.network.endpoint("n2:7401", {
    hello: () => asN2,
    clusterId: () => endpointOf(cluster, "n1").clusterId(),
    handler: {
      challenge: (greeting) => {
        heard.greetings.push(greeting);
        return answer(greeting, asN2);
      },
      admit: () => undefined,
      receive: ({ message }) => void heard.messages.push(message),
      refused: () => {},
      lost: () => {},
    },
  });
  for (let i = 0; i < 10; i++) expect(cluster.put("n1", `k${i}`, "secret")).toMatchObject({ ok: true });
  cluster.timeline.run(3_000);
  expect(heard.greetings.length).toBeGreaterThan(0);
  return heard;
}

describe("a process at the address of a stopped member", () => {
  it("sees no message, and can't greet with what it has heard", () => {
    const cluster = guarded(3);
    const { greetings, messages } = takeOver(cluster, () => undefined);
    expect(messages).toEqual([]);
    for (const greeting of greetings.slice(0, 3)) {
      expect(greeting.credential).toBeUndefined();
      const third = greeting.name === "n3" ? "n1" : "n3";
      expect(stranger(cluster, greeting, third).ask({ kind: "inventory" })).toBe("lost");
    }
  });

  it("is not believed if it returns the proof of the member that has greeted", () => {
    const cluster = guarded(3);
    const { messages } = takeOver(cluster, (greeting, asN2) => {
      const { random = new Uint8Array(16) } = greeting.challenge ?? {};
      const challenge = { random, dialled: `${greeting.name}:7401` };
      const reflected = endpointOf(cluster, greeting.name).challenge({ ...asN2, challenge });
      expect(reflected?.credential).toBeDefined();
      return { ...asN2, challenge: reflected?.challenge, credential: reflected?.credential };
    });
    expect(messages).toEqual([]);
  });

  it("is not believed if it passes the greeting on to a third member, and returns the answer", () => {
    const cluster = guarded(3);
    const other = (name: string): MemoryEndpoint => endpointOf(cluster, name === "n1" ? "n3" : "n1");
    const { messages } = takeOver(cluster, (greeting) => other(greeting.name).challenge(greeting));
    expect(messages).toEqual([]);
    const meant = { random: new Uint8Array(16), dialled: "n3:7401" };
    expect(
      endpointOf(cluster, "n3").challenge({ ...endpointOf(cluster, "n1").hello(), challenge: meant }),
    ).toMatchObject({ credential: expect.any(String) as string });
  });

  it("can't end a member by the claim that it was removed", () => {
    const cluster = guarded(3);
    cluster.stop("n2");
    cluster.network.endpoint("n2:7401", {
      hello: () => ({ kind: "hello", role: "member", name: "n2", instance: 1, process: 7 }),
      clusterId: () => endpointOf(cluster, "n1").clusterId(),
      handler: { admit: () => "removed: go away", receive: () => {}, refused: () => {}, lost: () => {} },
    });
    cluster.timeline.run(3_000);
    expect([cluster.member("n1").fatal, cluster.member("n3").fatal]).toEqual([undefined, undefined]);
    expect(cluster.log.some((line) => line.includes("unproven: removed"))).toBe(true);
  });
});

describe("the proof of the release before challenges", () => {
  it("is refused from a member that has published that it answers them", () => {
    const cluster = guarded(3);
    const greeting = endpointOf(cluster, "n1").hello();
    const key = cluster.memberKeys.get("n1") as Uint8Array;
    const credential = oldProof(testPrimitives, key, greeting);
    expect(stranger(cluster, { ...greeting, credential }, "n3").ask({ kind: "inventory" })).toBe("lost");
    const unknown = { ...greeting, name: "n8", instance: 8 };
    const old = { ...unknown, credential: oldProof(testPrimitives, key, unknown) };
    expect(stranger(cluster, old, "n3").ask({ kind: "inventory" })).toBe("inventoried");
  });
});

it("a proof covers who greets whom, on which address, with which random numbers, and in which direction", () => {
  const random = (byte: number): Uint8Array => new Uint8Array(16).fill(byte);
  const opener = { name: "n1", instance: 1, process: 10, challenge: { random: random(1), dialled: "n2:7401" } };
  const acceptor = { name: "n2", instance: 2, process: 20, challenge: { random: random(2), dialled: "" } };
  const base: Exchange = { opener, acceptor, by: "opener" };
  const exchanges: Exchange[] = [base, { ...base, by: "acceptor" }, { ...base, opener: acceptor, acceptor: opener }];
  for (const change of [
    { name: "n3" },
    { instance: 3 },
    { process: 30 },
    { challenge: { random: random(3), dialled: opener.challenge.dialled } },
    { challenge: { random: random(1), dialled: "n3:7401" } },
    { challenge: undefined },
  ]) {
    exchanges.push({ ...base, opener: { ...opener, ...change } }, { ...base, acceptor: { ...acceptor, ...change } });
  }
  const proofs = exchanges.map((each) => memberProof(testPrimitives, random(9), each));
  expect(new Set(proofs).size).toBe(proofs.length);
});
