/**
 * Counts requests that do not arrive as HTTP requests: those of clients over the peer protocol, and those of the
 * program that a node is embedded in. They appear in the same metrics as requests over HTTP (`kvorum_requests_total`,
 * `kvorum_request_seconds`, `kvorum_siblings`).
 */
import {
  peekLive,
  Reader,
  writeKindOf,
  type Clock,
  type Envelope,
  type Failure,
  type Got,
  type Link,
  type Message,
  type TextCodec,
} from "@kvorum/core";
import type { NodeMetrics, Operation } from "./node-metrics.js";

export class RequestMeter {
  constructor(
    readonly metrics: NodeMetrics,
    readonly text: TextCodec,
    readonly clock: Clock,
  ) {}

  /**
   * Wraps `link`, the connection on which the reply to this message is sent, so that sending the reply also counts the
   * request in the metrics. Returns `link` itself if the message is not from a client, or is of a kind that is not
   * counted.
   */
  link({ message, requestId }: Envelope, link: Link): Link {
    const operation = link.hello.role === "client" && requestId !== 0 ? operationOf(message) : undefined;
    if (operation === undefined) return link;
    if (message.kind === "get" || message.kind === "put") this.metrics.hotKeys.saw(message.id, message.kind === "put");
    const startedMs = this.clock.monotonicMs();
    return {
      hello: link.hello,
      hangup: link.hangup,
      certified: link.certified,
      address: link.address,
      isWebSocket: link.isWebSocket,
      inProcess: link.inProcess,
      reply: (id, answer) => {
        // `send-again` asks the client to repeat the request, so only the repetition is counted.
        if (answer.kind === "send-again") return link.reply(id, answer);
        const failure = answer.kind === "failed" ? answer.failure : undefined;
        // Each value that a batch has stored counts as one put. Its other values are not counted here. If the client
        // resends one of those as a single put, it is counted then.
        const puts =
          answer.kind === "client-puts-said" ? answer.results.filter((result) => result === "stored").length : 1;
        for (let put = 0; put < puts; put++)
          this.#answered(operation, startedMs, failure, answer.kind === "got" ? answer : undefined);
        link.reply(id, answer);
      },
    };
  }

  #answered(operation: Operation, startedMs: number, failure: Failure | undefined, got: Got | undefined): void {
    const seconds = (this.clock.monotonicMs() - startedMs) / 1_000;
    const siblings = got && this.#siblingsOf(got);
    if (siblings !== undefined && siblings > 0) this.metrics.observeSiblings(siblings);
    this.metrics.observe(operation, failure?.code ?? (siblings === 0 ? "not-found" : "ok"), seconds);
  }

  /** The number of siblings with a value in a read's result. The coordinator has already removed expired ones. */
  #siblingsOf({ body }: Got): number {
    return body.length === 0 ? 0 : peekLive(new Reader(this.text, body)).valued;
  }
}

function operationOf(request: Message): Operation | undefined {
  switch (request.kind) {
    case "get":
      return "get";
    case "put":
      return writeKindOf(request);
    case "client-puts":
      return "put";
    case "transact":
      return "transaction";
    case "client-range":
      return "range";
    case "client-find":
    case "client-query":
      return "find";
    case "client-entries":
    case "client-list":
    case "client-states":
      return "list";
    case "client-conflicts":
      return "conflicts";
    case "client-bucket":
      return "get-bucket";
    case "client-set-bucket":
    case "client-delete-bucket":
      return "set-bucket";
    case "ring":
      return "ring";
    default:
      return undefined;
  }
}
