/** The three ways into a cluster, each with the typed client and its defaults. */
import { Kvorum, nodeTransport, stackOver } from "@kvorum/client/internal";
import type { Link, Node } from "@kvorum/core";
import { connectOver } from "../administration/socket.js";
import type { Process } from "../world/process.js";
import type { SimulatedWorld } from "../world/simulated-world.js";

/** `tcp`: a client that knows the ring. `urls`: one with the URL of each member. `http`: a caller that knows only one member. */
export const entrances = ["tcp", "urls", "http"] as const;
export type Entrance = (typeof entrances)[number];

export interface Caller {
  /** The name of its host. */
  readonly name: string;
  readonly entrance: Entrance;
  /** The only member that it knows. */
  readonly member?: string;
  readonly kv: Kvorum;
}

export async function clientOver(
  world: SimulatedWorld,
  entrance: "tcp" | "urls",
  name: string = entrance,
): Promise<Caller> {
  const { kv } = await connectOver(world, name, [], entrance === "urls");
  return { name, entrance, kv };
}

/** It calls the member's node as the routes of HTTP do, so all decisions about other members are that node's. */
export function callerAt(world: SimulatedWorld, member: string): Caller {
  const transport = transportAt(world, member, world.member(member).process);
  return { name: `http@${member}`, entrance: "http", member, kv: new Kvorum(stackOver(transport)) };
}

/** Passes each request to the member's node as a task of `process`, without the client's queue and retries. */
export function transportAt(
  world: SimulatedWorld,
  member: string,
  process: Pick<Process, "run"> | undefined,
  inProcess: Link["inProcess"] = "embedded",
): ReturnType<typeof stackOver> {
  const node = world.node(member) as Node;
  return nodeTransport({
    receive: (envelope, link) => process?.run(() => node.dispatcher.receive(envelope, { ...link, inProcess })),
    cluster: node.cluster().cluster,
    primitives: world.primitives,
    close: async () => {},
  });
}
