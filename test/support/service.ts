/**
 * A load balancer as a Service of Kubernetes is one: each connection of a client leads to one node for as long as it is open, and new ones lead to
 * nodes that are ready. Its clients send requests at a fixed rate, and repeat none unless they are told to.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { kv } from "./http.js";
import { HttpConnection } from "./http-connection.js";
import type { KvorumNode } from "./node.js";

const LOOK_MS = 5;
const RETRY_MS = 100;
/** On a machine that is too busy for the rate, clients wait for answers, instead of overloading it. Then requests are sent late. */
const IN_FLIGHT_MAX = 100;
const LATE_MS = 100;

interface Connection {
  readonly node: KvorumNode;
  readonly http: HttpConnection;
}

export class ServiceClients {
  /** Requests that had another answer than they should, or none. */
  readonly failures: string[] = [];
  readonly written: string[] = [];
  answered = 0;
  /** Requests that were sent more than {@link LATE_MS} after their time, since too many others waited for their answers. */
  late = 0;
  readonly #idle: Connection[] = [];
  readonly #running = new Set<Promise<void>>();
  readonly #loop: Promise<void>;
  #isStopped = false;
  #turn = 0;

  /** `ready`: the nodes to which new connections lead. */
  constructor(
    readonly ready: Set<KvorumNode>,
    readonly ratePerSecond: number,
    /** How often a request is sent at most. */
    readonly attemptsMax = 1,
  ) {
    this.#loop = this.#run();
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#loop;
    await Promise.all(this.#running);
    for (const { http } of this.#idle) http.close();
  }

  async #run(): Promise<void> {
    const startedMs = performance.now();
    for (let sent = 0; !this.#isStopped; await sleep(LOOK_MS)) {
      const due = ((performance.now() - startedMs) * this.ratePerSecond) / 1000;
      for (; sent < due && this.#running.size < IN_FLIGHT_MAX; sent++) {
        if (due - sent > (this.ratePerSecond * LATE_MS) / 1000) this.late++;
        const running = this.#send(sent).finally(() => this.#running.delete(running));
        this.#running.add(running);
      }
    }
  }

  /** Every second request writes a new key, the others read one that was written. */
  async #send(number: number): Promise<void> {
    const isWrite = number % 2 === 0 || this.written.length === 0;
    const key = isWrite ? `k${number}` : (this.written[(number * 7919) % this.written.length] as string);
    let failure: string | undefined;
    for (let attempt = 1; attempt <= this.attemptsMax; attempt++) {
      if (attempt > 1) await sleep(RETRY_MS);
      failure = await this.#try(isWrite, key, attempt);
      if (failure === undefined) break;
    }
    if (failure !== undefined) return void this.failures.push(failure);
    this.answered++;
    if (isWrite) this.written.push(key);
  }

  /** Returns what went wrong. */
  async #try(isWrite: boolean, key: string, attempt: number): Promise<string | undefined> {
    const connection = this.#take();
    const about = `${isWrite ? "PUT" : "GET"} of ${key} through ${connection.node.name}`;
    try {
      const { http, node } = connection;
      const access = node.http.token === undefined ? "" : `authorization: Bearer ${node.http.token}\r\n`;
      const headers = `${access}idempotency-key: ${key}\r\nkvorum-attempt: ${attempt}\r\n`;
      const path = kv("service", key);
      const answer = isWrite ? http.ask("PUT", path, headers, key) : http.ask("GET", path, access);
      const { status, body, isLast } = await answer;
      if (isLast) http.close();
      else this.#idle.push(connection);
      const isRight = status === (isWrite ? 204 : 200) && (isWrite || body === key);
      return isRight ? undefined : `${about}: ${status} ${body}`;
    } catch (error) {
      connection.http.close();
      return `${about}: ${(error as Error).message}`;
    }
  }

  /**
   * The open connection that has been idle longest, or a new one. A node can announce its stop only in an answer. A
   * connection that is not used while it drains is closed without notice, perhaps just as a request is sent on it.
   */
  #take(): Connection {
    for (let idle = this.#idle.shift(); idle !== undefined; idle = this.#idle.shift()) {
      if (idle.http.isOpen) return idle;
    }
    const nodes = [...this.ready];
    const node = nodes[this.#turn++ % nodes.length];
    if (node === undefined) throw new Error("no node is ready");
    return { node, http: new HttpConnection(node.http.host, node.http.port) };
  }
}

/** Restarts all nodes one after the other, as a StatefulSet does. `change` may replace what a node is started with. */
export async function restartAll(
  nodes: readonly KvorumNode[],
  ready: Set<KvorumNode>,
  { delayMs, readyMs, start = (node) => node.start() }: RestartOptions,
): Promise<void> {
  for (const node of nodes.toReversed()) {
    // Kubernetes tells the node to stop, and takes it out of its services at the same time. That takes a moment.
    const stopped = node.stop();
    await sleep(delayMs);
    ready.delete(node);
    await stopped;
    await start(node);
    while ((await node.http.get("/health/ready")).status !== 200) await sleep(LOOK_MS);
    ready.add(node);
    await sleep(readyMs);
  }
}

export interface RestartOptions {
  /** How long a node still gets new connections after it was told to stop. */
  readonly delayMs: number;
  /** How long a node must be ready before the next one is stopped (`minReadySeconds`). */
  readonly readyMs: number;
  readonly start?: (node: KvorumNode) => Promise<void>;
}
