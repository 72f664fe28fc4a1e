/** Clusters that ask for credentials, and processes that have none. */
import { expect } from "vitest";
import type { Right } from "../../../src/access/rights.js";
import { hashOfToken, tokenIdOf, tokenText } from "../../../src/access/token.js";
import type { Outcome } from "../../../src/base/failure.js";
import type { MemoryEndpoint } from "../../../src/ports/memory-network.js";
import type { Hello, Message } from "../../../src/wire/messages.js";
import { testPrimitives } from "../../primitives.js";
import { TestCluster } from "../cluster.js";

let made = 0;
export const newText = (): string => tokenText(new Uint8Array(26).fill(++made));

interface About {
  readonly kind?: "access" | "join";
  readonly rights?: readonly Right[];
  readonly buckets?: readonly string[];
  readonly lifeMs?: number;
}

export function tokenOf(
  name: string,
  { kind = "access", rights = ["read"], buckets = [] }: About = {},
  text = newText(),
) {
  return {
    id: tokenIdOf(text) as string,
    hash: hashOfToken(testPrimitives, text),
    kind,
    name,
    rights,
    buckets,
    expiresAtMs: 0,
  };
}

/** Creates a token through a member, and returns its text. */
export function create(cluster: TestCluster, by: string, name: string, about: About = {}, text = newText()): string {
  const { lifeMs } = about;
  const expiresAtMs = lifeMs === undefined ? 0 : (cluster.member(by).access?.nowMs() ?? 0) + lifeMs;
  const done = cluster.wait<Outcome<unknown>>((reply) =>
    cluster.member(by).access?.addToken({ ...tokenOf(name, about, text), expiresAtMs }, reply),
  );
  expect(done).toMatchObject({ ok: true });
  return text;
}

/** A cluster that asks for credentials. All but the first member join with the token that they were started with. */
export function guarded(count: number): TestCluster {
  const cluster = new TestCluster(1);
  const common = newText();
  cluster.access = () => ({ isWanted: true, joinToken: common });
  cluster.start("n1");
  cluster.timeline.run(100);
  cluster.wait<boolean>((done) => cluster.member("n1").access?.require(done));
  create(cluster, "n1", "*", { kind: "join" }, common);
  for (let i = 2; i <= count; i++) cluster.start(`n${i}`);
  cluster.settle();
  return cluster;
}

/** A process that greets with what the test gives it, and records how it was answered. */
export function stranger(
  cluster: TestCluster,
  greeting: Partial<Hello>,
  to = "n1",
  sendsAgain = true,
): { ask(message: Message): string } {
  const seen: string[] = [];
  let send = (): void => {};
  const endpoint: MemoryEndpoint = cluster.network.endpoint(`stranger-${++made}:1`, {
    hello: () => ({ kind: "hello", role: "client", name: "stranger", instance: 0, process: 0, ...greeting }),
    clusterId: () => (cluster.member("n1").endpoint as MemoryEndpoint).clusterId(),
    handler: {
      admit: () => undefined,
      receive: ({ message }) => {
        if (message.kind === "send-again" && sendsAgain) {
          endpoint.send(`${to}:7401`, { requestId: 0, deadlineMs: 0, message: { ...message, kind: "sending-again" } });
          return send();
        }
        seen.push(message.kind === "failed" ? message.failure.code : message.kind);
      },
      refused: (_address, reason) => void seen.push(reason.replace(/:.*/, "")),
      lost: () => void (seen.length === 0 && seen.push("lost")),
    },
  });
  return {
    ask(message) {
      seen.length = 0;
      send = () => void endpoint.send(`${to}:7401`, { requestId: 1, deadlineMs: 1_000, message });
      send();
      cluster.timeline.run(200);
      return seen.join(" ");
    },
  };
}
