/** The typed client that ships, over the simulated network. Only its sockets and its choice of a member are replaced. */
import { Kvorum, NodeTransport, stackOver, type EmbeddedApi } from "@kvorum/client/internal";
import {
  fail,
  keyIdOf,
  limits,
  ok,
  type ClientWatch,
  type GetCommand,
  type Node,
  type PutCommand,
  type Reply,
} from "@kvorum/core";
import type { Site } from "../sites/site.js";

export interface Seat {
  /** The name of the client's machine, and of the writer. */
  readonly name: string;
  readonly site: Site;
  /** The members that the machine reaches now. */
  readonly reach: () => readonly string[];
  /** It asks a key's first owner, as `connect` does. Otherwise it stays with one member, as an embedding program does. */
  readonly knowsRing: boolean;
  /** Is asked before each read, range read, write and request of a watch. */
  readonly mishap?: ((write: PutCommand | undefined) => Mishap | undefined) | undefined;
}

/** The request fails like this without leaving the machine, or it is carried out and its response is lost. */
export type Mishap = ReturnType<typeof fail> | "lost-response";

/** How long a member comes last after a request to it has failed. */
const SHUNNED_MS = 2_000;
/** Longer than a member takes to give up a change of settings. */
const SILENCE_MS = 20_000;

export function clientAt(seat: Seat): Kvorum {
  return new Kvorum(transportAt(seat));
}

export function transportAt({ name, site, reach, knowsRing, mishap }: Seat): ReturnType<typeof stackOver> {
  const failedAtMs = new Map<string, number>();
  const liking = site.rng(`${name}/members`).shuffle([...site.names, `n${site.names.length + 1}`]);

  const choose = (id?: Uint8Array): string | undefined => {
    const reached = reach().filter((member) => site.isUp(member));
    const owners =
      knowsRing && id && reached[0] ? site.node(reached[0])?.placement(site.keyOfId(id).partition).all : [];
    const members = [...(owners ?? []), ...liking].filter((member) => reached.includes(member));
    return members.find((member) => site.nowMs - (failedAtMs.get(member) ?? -Infinity) > SHUNNED_MS) ?? members[0];
  };

  const send = (timeoutMs: number, command: GetCommand | PutCommand | ClientWatch, reply: Reply<unknown>): void => {
    const trouble = mishap?.(command.kind === "put" ? command : undefined);
    if (typeof trouble === "object") return reply(trouble);
    const member = choose("id" in command ? command.id : undefined);
    if (member === undefined) return reply(fail("stopping", "no member is in reach"));
    site.request(name, member, command, Math.ceil(timeoutMs), (response) => {
      const answer = trouble === "lost-response" ? undefined : response;
      if (answer !== undefined && answer.kind !== "failed") return reply(ok(answer));
      if (answer?.failure.code !== "condition-failed") failedAtMs.set(member, site.nowMs);
      const effect = command.kind === "put" ? "unknown" : "none";
      reply(answer ? { ok: false, failure: answer.failure } : fail("stopping", `${member} has not answered`, effect));
    });
  };

  /** Settings and lists go straight to a member in reach, which may die before it answers. */
  const ask = <T>(reply: Reply<T>, question: (node: Node, reply: Reply<T>) => void): void => {
    const member = choose();
    if (member === undefined) return reply(fail("stopping", "no member is in reach"));
    const { node, process } = site.member(member);
    const silence = fail("stopping", `${member} has not answered`, "unknown");
    const cancel = site.timeline.after(SILENCE_MS, () => reply(silence));
    process?.run(() => question(node as Node, (outcome) => (cancel(), reply(outcome))));
  };

  const direct: Pick<Node, "readBucketConfig" | "setBucketConfig" | "find"> & {
    ranges: Pick<Node["ranges"], "scan" | "range">;
  } = {
    readBucketConfig: (bucket, timeoutMs, reply) =>
      ask(reply, (node, done) => node.readBucketConfig(bucket, timeoutMs, done)),
    setBucketConfig: (bucket, edit, reply, requester) =>
      ask(reply, (node, done) => node.setBucketConfig(bucket, edit, done, requester)),
    find: (query, options, reply) => ask(reply, (node, done) => node.find(query, options, done)),
    ranges: {
      scan: (query, options, reply) => ask(reply, (node, done) => node.ranges.scan(query, options, done)),
      range: (query, options, reply) => {
        const trouble = mishap?.(undefined);
        if (typeof trouble === "object") return reply(trouble);
        ask(reply, (node, done) => node.ranges.range(query, options, done));
      },
    },
  };
  const api = {
    cluster: () => ({ cluster: site.name }),
    keyOf: (bucket: string, key: string, _: unknown, sort?: string) =>
      sort === undefined
        ? site.keyOf(bucket, key)
        : keyIdOf(site.primitives, site.shape.partitions, bucket, key, "plain", sort),
    request: (_: Uint8Array, { timeoutMs }: { timeoutMs: number }) => timeoutMs,
    get: send,
    put: (timeoutMs: number, command: PutCommand, reply: Reply<unknown>) =>
      send(timeoutMs, { ...command, writer: name }, reply),
    watches: {
      watch: (query: Omit<ClientWatch, "kind">, reply: Reply<unknown>) =>
        send(query.waitMs + limits.requestTimeoutMs, { kind: "client-watch", ...query }, reply),
    },
    bucketConfig: (bucket: string) => site.nodes[0]?.bucketConfig(bucket) ?? {},
    ...direct,
  } as unknown as EmbeddedApi;
  const { primitives } = site;
  const timeoutMs = limits.requestTimeoutMs;
  return stackOver(new NodeTransport({ api, primitives, timeoutMs, close: async () => {} }));
}
