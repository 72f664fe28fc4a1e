/**
 * Counts requests that do not arrive as HTTP requests: those of clients over the peer protocol, and those of the
 * program that a node is embedded in. They appear in the same metrics as requests over HTTP (`kvorum_requests_total`,
 * `kvorum_request_seconds`, `kvorum_siblings`).
 */
import type { EmbeddedApi } from "@kvorum/client/internal";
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
  type Reply,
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

  /**
   * Wraps an embedded node's API so that the metrics count its reads and writes of keys, transactions, queries, and
   * changes of buckets. Other calls, such as watches and reads of a bucket's settings, are passed on uncounted.
   */
  api(api: EmbeddedApi): EmbeddedApi {
    const counted = <T>(operation: Operation, reply: Reply<T>): Reply<T> => {
      const startedMs = this.clock.monotonicMs();
      return (outcome) => {
        if (!outcome.ok) this.#answered(operation, startedMs, outcome.failure, undefined);
        else this.#answered(operation, startedMs, undefined, operation === "get" ? (outcome.value as Got) : undefined);
        reply(outcome);
      };
    };
    return {
      watches: api.watches,
      subscriptions: api.subscriptions,
      cluster: () => api.cluster(),
      keyOf: (bucket, key, kind, sort) => api.keyOf(bucket, key, kind, sort),
      bucketConfig: (bucket) => api.bucketConfig(bucket),
      readBucketConfig: (bucket, timeoutMs, reply) => api.readBucketConfig(bucket, timeoutMs, reply),
      request: (id, options) => api.request(id, options),
      get: (request, command, reply) => {
        this.metrics.hotKeys.saw(command.id, false);
        api.get(request, command, counted("get", reply));
      },
      put: (request, command, reply) => {
        this.metrics.hotKeys.saw(command.id, true);
        api.put(request, command, counted(writeKindOf(command), reply));
      },
      transact: (command, options, reply) => api.transact(command, options, counted("transaction", reply)),
      listKeys: (query, timeoutMs, reply) => api.listKeys(query, timeoutMs, counted("list", reply)),
      ranges: {
        range: (query, options, reply) => api.ranges.range(query, options, counted("range", reply)),
        scan: (query, options, reply) => api.ranges.scan(query, options, counted("list", reply)),
      },
      find: (query, options, reply) => api.find(query, options, counted("find", reply)),
      listConflicts: (query, timeoutMs, reply) => api.listConflicts(query, timeoutMs, counted("conflicts", reply)),
      listBuckets: (timeoutMs, reply) => api.listBuckets(timeoutMs, reply),
      setBucketConfig: (bucket, change, reply, requester) =>
        api.setBucketConfig(bucket, change, counted("set-bucket", reply), requester),
      deleteBucket: (bucket, reply, requester) => api.deleteBucket(bucket, counted("set-bucket", reply), requester),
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
      return "set-bucket";
    case "ring":
      return "ring";
    default:
      return undefined;
  }
}
