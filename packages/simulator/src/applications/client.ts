/** The typed client that ships, over the simulated network. Only its sockets and its choice of a member are replaced. */
import { Kvorum, NodeTransport, stackOver, type EmbeddedApi } from "@kvorum/client/internal";
import { fail, limits, ok, type BucketConfig, type GetCommand, type PutCommand, type Reply } from "@kvorum/core";
import type { Site } from "../sites/site.js";

export interface Seat {
  /** The name of the client's machine, and of the writer. */
  readonly name: string;
  readonly site: Site;
  /** The members that the machine reaches now. */
  readonly reach: () => readonly string[];
  /** It asks a key's first owner, as `connect` does. Otherwise it stays with one member, as an embedding program does. */
  readonly knowsRing: boolean;
}

/** How long a member comes last after a request to it has failed. */
const SHUNNED_MS = 2_000;

export function clientAt({ name, site, reach, knowsRing }: Seat): Kvorum {
  const failedAtMs = new Map<string, number>();
  const liking = site.rng(`${name}/members`).shuffle([...site.names, `n${site.names.length + 1}`]);

  const choose = (id: Uint8Array): string | undefined => {
    const reached = reach().filter((member) => site.isUp(member));
    const owners = knowsRing && reached[0] ? site.node(reached[0])?.placement(site.keyOfId(id).partition).all : [];
    const members = [...(owners ?? []), ...liking].filter((member) => reached.includes(member));
    return members.find((member) => site.nowMs - (failedAtMs.get(member) ?? -Infinity) > SHUNNED_MS) ?? members[0];
  };

  const send = (timeoutMs: number, command: GetCommand | PutCommand, reply: Reply<unknown>): void => {
    const member = choose(command.id);
    if (member === undefined) return reply(fail("stopping", "no member is in reach"));
    site.request(name, member, command, Math.ceil(timeoutMs), (answer) => {
      if (answer !== undefined && answer.kind !== "failed") return reply(ok(answer));
      if (answer?.failure.code !== "condition-failed") failedAtMs.set(member, site.nowMs);
      const effect = command.kind === "put" ? "unknown" : "none";
      reply(answer ? { ok: false, failure: answer.failure } : fail("stopping", `${member} has not answered`, effect));
    });
  };

  const configOf = (bucket: string): BucketConfig | undefined => site.nodes[0]?.bucketConfig(bucket);
  const api = {
    cluster: () => ({ cluster: site.name }),
    keyOf: (bucket: string, key: string) => site.keyOf(bucket, key),
    request: (_: Uint8Array, { timeoutMs }: { timeoutMs: number }) => timeoutMs,
    get: send,
    put: (timeoutMs: number, command: PutCommand, reply: Reply<unknown>) =>
      send(timeoutMs, { ...command, writer: name }, reply),
    bucketConfig: (bucket: string) => configOf(bucket) ?? {},
    readBucketConfig: (bucket: string, _: number, reply: Reply<BucketConfig>) => {
      const config = configOf(bucket);
      reply(config ? ok(config) : fail("stopping", "no member is up"));
    },
  } as unknown as EmbeddedApi;
  const { primitives } = site;
  const timeoutMs = limits.requestTimeoutMs;
  return new Kvorum(stackOver(new NodeTransport({ api, primitives, timeoutMs, close: async () => {} })));
}
