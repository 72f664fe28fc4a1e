/** The typed client that ships, over the simulated network. Only its sockets and its choice of a member are replaced. */
import { Kvorum, nodeTransport, stackOver, type Receive } from "@kvorum/client/internal";
import {
  fail,
  limits,
  type ClientWatch,
  type Envelope,
  type GetCommand,
  type Link,
  type Message,
  type PutCommand,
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

  const send = (timeoutMs: number, command: GetCommand | PutCommand | ClientWatch, reply: Answer): void => {
    const trouble = mishap?.(command.kind === "put" ? command : undefined);
    if (typeof trouble === "object") return reply(failed(trouble));
    const member = choose("id" in command ? command.id : undefined);
    if (member === undefined) return reply(failed(fail("stopping", "no member is in reach")));
    site.request(name, member, command, Math.ceil(timeoutMs), (response) => {
      const answer = trouble === "lost-response" ? undefined : response;
      if (answer !== undefined && answer.kind !== "failed") return reply(answer);
      if (answer?.failure.code !== "condition-failed") failedAtMs.set(member, site.nowMs);
      const effect = command.kind === "put" ? "unknown" : "none";
      reply(answer ?? failed(fail("stopping", `${member} has not answered`, effect)));
    });
  };

  /** Settings and lists go straight to a member in reach, which may die before it answers. */
  const ask = (envelope: Envelope, link: Link, reply: Answer): void => {
    const trouble = envelope.message.kind === "client-range" ? mishap?.(undefined) : undefined;
    if (typeof trouble === "object") return reply(failed(trouble));
    const member = choose();
    if (member === undefined) return reply(failed(fail("stopping", "no member is in reach")));
    const { node, process } = site.member(member);
    const silence = failed(fail("stopping", `${member} has not answered`, "unknown"));
    const cancel = site.timeline.after(SILENCE_MS, () => reply(silence));
    const answered: Link["reply"] = (_, answer) => (cancel(), reply(answer));
    process?.run(() => node?.dispatcher.receive(envelope, { ...link, reply: answered }));
  };

  const receive: Receive = (envelope, link) => {
    const { requestId, deadlineMs, message } = envelope;
    const reply: Answer = (answer) => link.reply(requestId, answer);
    if (message.kind === "get") send(deadlineMs, message, reply);
    else if (message.kind === "put") send(deadlineMs, { ...message, writer: name }, reply);
    else if (message.kind === "client-watch") send(message.waitMs + limits.requestTimeoutMs, message, reply);
    else ask(envelope, link, reply);
  };
  return stackOver(nodeTransport({ receive, cluster: site.name, primitives: site.primitives, close: async () => {} }));
}

type Answer = (message: Message) => void;

function failed({ failure }: ReturnType<typeof fail>): Message {
  return { kind: "failed", failure };
}
