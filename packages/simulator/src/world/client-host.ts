/** A client's machine. It uses the peer protocol like the client library, and knows only what the answers say. */
import { fail, type Envelope, NO_CLUSTER, type Message } from "@kvorum/core";
import { Endpoint } from "./endpoint.js";
import type { SimNetwork } from "./network.js";
import { Process } from "./process.js";
import { WallClock } from "./wall-clock.js";

type Done = (reply: Message | undefined) => void;

interface Pending {
  readonly to: string;
  readonly request: Envelope;
  readonly done: Done;
  readonly cancel: () => void;
}

export class ClientHost {
  readonly #endpoint: Endpoint;
  readonly #process: Process;
  readonly #pending = new Map<number, Pending>();
  #lastId = 0;

  constructor(
    readonly name: string,
    network: SimNetwork,
    onThrown: (error: unknown) => void,
  ) {
    this.#process = new Process(network.timeline, new WallClock(network.timeline), onThrown);
    this.#endpoint = new Endpoint(network, {
      name,
      address: name,
      process: this.#process,
      hello: () => ({ kind: "hello", role: "client", name, instance: 0, process: 0 }),
      clusterId: () => NO_CLUSTER,
      handler: {
        admit: () => "a client takes no connections",
        receive: (envelope) => this.#answered(envelope),
        refused: () => {},
        lost: (to, sent, lastRead) => this.#lost(to, sent, lastRead),
      },
    });
    network.open(this.#endpoint);
  }

  request(to: string, message: Message, timeoutMs: number, done: Done): void {
    const requestId = ++this.#lastId;
    const cancel = this.#process.clock.after(timeoutMs, () => this.#end(requestId, undefined));
    const pending = { to, request: { requestId, deadlineMs: timeoutMs, message }, done, cancel };
    this.#pending.set(requestId, pending);
    this.#send(pending);
  }

  #send({ to, request }: Pending): void {
    if (this.#endpoint.send(to, request) !== "taken") this.#end(request.requestId, unreached(to));
  }

  #answered({ requestId, message }: Envelope): void {
    const pending = this.#pending.get(requestId);
    if (pending === undefined || message.kind !== "send-again") return this.#end(requestId, message);
    // The node suspects that the request was delayed, and runs it only if this client is still waiting (I1144).
    this.#endpoint.send(pending.to, { requestId: 0, deadlineMs: 0, message: { ...message, kind: "sending-again" } });
    this.#send(pending);
  }

  #lost(to: string, sent: boolean, lastRead: number | undefined): void {
    const theirs = [...this.#pending].filter(([, pending]) => pending.to === to);
    for (const [requestId] of theirs) {
      const isUnread = lastRead !== undefined && requestId > lastRead;
      this.#end(requestId, sent && !isUnread ? undefined : unreached(to));
    }
  }

  #end(requestId: number, reply: Message | undefined): void {
    const pending = this.#pending.get(requestId);
    if (pending === undefined) return;
    this.#pending.delete(requestId);
    pending.cancel();
    pending.done(reply);
  }
}

/** The request never left the client, so it had no effect. */
function unreached(to: string): Message {
  return { kind: "failed", failure: fail("stopping", `${to} could not be reached`).failure };
}
