/**
 * The client API of `@kvorum/client` on top of a node in the same process (an embedded node). Requests are handed to
 * the node as objects, instead of in frames over TCP.
 */
import { keptAlive, Kvorum, msOf, nodeTransport, stackOver, type Receive } from "@kvorum/client/internal";
import type { ClientDefaults } from "@kvorum/client";
import { limits, type NodeApi, type Primitives } from "@kvorum/core";
import { Ending } from "./ending.js";
import { LinkAccess, wordedReceive, type LinkedNode } from "./link-access.js";
import { EmbeddedLinks } from "./links.js";

/** What an {@link EmbeddedKvorum} client needs from the node that runs in its process. */
export interface EmbeddedNode extends LinkedNode, Pick<NodeApi, "cluster"> {
  readonly receive: Receive;
  readonly primitives: Primitives;
  readonly valueBytesMax: number;
  /**
   * The node's addresses as `host:port`, for the peer protocol and for HTTP. Each is empty if that port is not open.
   */
  readonly peerAddress: string;
  readonly httpAddress: string;
  readonly dynamodbAddress?: string | undefined;
  stop(): Promise<void>;
  readonly failed: Promise<Error>;
  readonly departed: Promise<"departed">;
}

/** A client that runs its own node. Its reads and writes go directly to that node's coordinator. */
export class EmbeddedKvorum<Resolving extends boolean = false> extends Kvorum<Resolving> {
  /** The address at which this node listens for members and clients; undefined if `open` was not given `listen`. */
  readonly address: string | undefined;
  /** The HTTP address; undefined if the node does not serve HTTP. */
  readonly http: string | undefined;
  /** The address at which this node serves the DynamoDB-compatible API; undefined if it does not serve that. */
  readonly dynamodb: string | undefined;
  /** The links of this node's cluster to other sites. */
  readonly links: EmbeddedLinks;
  readonly #linkAccess: LinkAccess;
  readonly #failed: Promise<Error | undefined>;
  readonly #departed: Promise<"departed" | undefined>;

  /** @internal */
  constructor(node: EmbeddedNode, defaults: ClientDefaults) {
    const { primitives, token, valueBytesMax } = node;
    const { cluster } = node.cluster();
    const receive = wordedReceive(node.receive);
    const timeoutMs = msOf(defaults.timeout) ?? limits.requestTimeoutMs;
    let onClosed = (): void => {};
    const closed = new Promise<undefined>((resolve) => (onClosed = () => resolve(undefined)));
    const close = (): Promise<void> => node.stop().finally(onClosed);
    const ended = Promise.race([
      node.departed.then(() => "this node has left the cluster; close it, and connect to a member"),
      node.failed.then(({ message }) => `this node has ended: ${message}`),
    ]);
    const transport = nodeTransport({ receive, cluster, primitives, token, valueBytesMax, timeoutMs, ended, close });
    super(stackOver(transport, timeoutMs), defaults);
    this.#linkAccess = new LinkAccess(node, transport.closed, ended);
    this.links = new EmbeddedLinks(this.#linkAccess);
    this.#failed = Promise.race([node.failed, node.departed.then(() => undefined), closed]);
    this.#departed = Promise.race([node.departed, node.failed.then(() => undefined), closed]);
    this.address = node.peerAddress === "" ? undefined : node.peerAddress;
    this.http = node.httpAddress === "" ? undefined : node.httpAddress;
    this.dynamodb = node.dynamodbAddress;
  }

  /** @internal */
  static linkAccessOf(kv: EmbeddedKvorum<boolean>): LinkAccess {
    return kv.#linkAccess;
  }

  /**
   * Resolves with the reason when the node cannot continue, for example because its disk failed. The program should
   * then call `close`. The promise never rejects. Reading this property keeps the process alive until the node ends.
   *
   * If the node is closed or leaves its cluster without a failure, `await kv.failed` continues with undefined, although
   * the type does not show that. A callback in `kv.failed.then(...)` is not called in that case, unless something
   * awaits the promise that `then` has returned.
   */
  get failed(): Promise<Error> {
    return Ending.of(keptAlive(this.#failed));
  }

  /**
   * Resolves when this member has left its cluster, as an operator asked, and has given its data to the others. The
   * program should then call `close`. Like `failed`, this keeps the process alive, and an `await` of it goes on with
   * undefined if the node ends in another way.
   */
  get departed(): Promise<"departed"> {
    return Ending.of(keptAlive(this.#departed));
  }
}
