/** Real nodes in the test's own process, with the DynamoDB API on free ports, and SDK clients for them. */
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DynamoDB, type CreateTableInput, type DynamoDBClientConfig } from "@aws-sdk/client-dynamodb";
import type { Log } from "@kvorum/core";
import { afterAll, beforeAll, vi } from "vitest";
import { untilServing } from "../../src/cli/processes/dev-serving.js";
import { openConfigOf, type NodeOptions } from "../../src/config/open-options.js";
import { runNode } from "../../src/runtime/run-node.js";
import type { NodeInProcess } from "../../src/runtime/running-node.js";

// The SDK would otherwise look for credentials and its region at Amazon's metadata address.
process.env["AWS_EC2_METADATA_DISABLED"] = "true";

export interface ServedOptions extends Omit<NodeOptions, "data"> {
  /** How many members (default 1). */
  readonly count?: number;
  readonly log?: Log;
}

export interface RawAnswer {
  readonly status: number;
  readonly headers: Headers;
  readonly json: Record<string, unknown>;
}

const ANY_PORT = "127.0.0.1:0";
const JOIN_TOKEN = `kvorum_${"1f".repeat(26)}`;
const PATIENCE_MS = 120_000;

export class ServedNodes {
  /** By index; one that was stopped keeps its place. */
  readonly nodes: NodeInProcess[] = [];
  /** What the nodes have logged as errors, such as a request that threw. */
  readonly errors: string[] = [];
  /** The administrator's token, with `auth`. */
  token: string | undefined;
  readonly #running = new Set<number>();
  readonly #clients: DynamoDB[] = [];
  #folder = "";
  #tables = 0;

  constructor(readonly options: ServedOptions = {}) {}

  async open(): Promise<this> {
    this.#folder = await mkdtemp(join(tmpdir(), "kvorum-dynamodb-"));
    for (let at = 0; at < (this.options.count ?? 1); at++) await this.start(at);
    if (this.options.auth) this.token = (await readFile(join(this.#folder, "n1", "admin-token"), "utf8")).trim();
    await this.settled();
    return this;
  }

  /** Starts a new member, or one that was stopped. That has new ports then. */
  async start(at: number, own: Omit<NodeOptions, "data"> = {}): Promise<void> {
    const { count: _count, log, ...options } = this.options;
    const name = `n${at + 1}`;
    const config = openConfigOf({
      name,
      data: join(this.#folder, name),
      listen: ANY_PORT,
      http: ANY_PORT,
      dynamodb: ANY_PORT,
      partitions: 64,
      gossipInterval: "100ms",
      seeds: this.#others().map(({ peerAddress }) => peerAddress),
      ...(options.auth && { joinToken: JOIN_TOKEN }),
      ...options,
      ...own,
    });
    this.nodes[at] = await runNode(config, (level, event, about) => {
      if (level === "error") this.errors.push(`${name}: ${event} ${JSON.stringify(about)}`);
      log?.(level, event, about);
    });
    this.#running.add(at);
  }

  async stop(at: number): Promise<void> {
    if (this.#running.delete(at)) await this.nodes[at]?.stop();
  }

  async settled(): Promise<void> {
    const urls = this.#others().map(({ httpAddress }) => `http://${httpAddress}`);
    if (!(await untilServing(urls, PATIENCE_MS, this.token))) throw new Error("the members did not settle");
  }

  url(at = 0): string {
    return `http://${this.nodes[at]?.dynamodbAddress}`;
  }

  /** For the client of any SDK package. */
  config(at = 0) {
    return { endpoint: this.url(at), region: "eu-west-1", credentials: { accessKeyId: "a", secretAccessKey: "b" } };
  }

  client(at = 0, more: DynamoDBClientConfig = {}): DynamoDB {
    const client = new DynamoDB({ ...this.config(at), ...more });
    this.#clients.push(client);
    return client;
  }

  /** Creates a table, by default with the string keys `pk` and `sk`, and returns its name. */
  async table(more: Partial<CreateTableInput> = {}): Promise<string> {
    const input = { ...tableInput(`table-${++this.#tables}`), ...more };
    await (this.#clients[0] ?? this.client()).createTable(input);
    return input.TableName as string;
  }

  /** A request without an SDK, so that it can be wrong. */
  async raw(operation: string, body: unknown, headers: Record<string, string> = {}, at = 0): Promise<RawAnswer> {
    const answer = await fetch(this.url(at), {
      method: "POST",
      headers: { "x-amz-target": `DynamoDB_20120810.${operation}`, ...headers },
      body: typeof body === "string" || body instanceof Uint8Array ? (body as string) : JSON.stringify(body),
    });
    return { status: answer.status, headers: answer.headers, json: (await answer.json()) as RawAnswer["json"] };
  }

  /** A request of the REST API, as the administrator. */
  rest(method: string, path: string, body?: unknown, at = 0): Promise<Response> {
    return fetch(`http://${this.nodes[at]?.httpAddress}${path}`, {
      method,
      headers: { "content-type": "application/json", ...(this.token && { authorization: `Bearer ${this.token}` }) },
      ...(body !== undefined && { body: JSON.stringify(body) }),
    });
  }

  async close(): Promise<void> {
    for (const client of this.#clients) client.destroy();
    await Promise.all([...this.#running].map((at) => this.stop(at)));
    await rm(this.#folder, { recursive: true, force: true });
  }

  #others(): NodeInProcess[] {
    return this.nodes.filter((_, at) => this.#running.has(at));
  }
}

/** Nodes for all tests of a file or a `describe`. */
export function useServedNodes(options: ServedOptions = {}): ServedNodes {
  const served = new ServedNodes(options);
  beforeAll(() => served.open().then(() => {}), PATIENCE_MS);
  afterAll(() => served.close(), PATIENCE_MS);
  return served;
}

export function tableInput(TableName: string): CreateTableInput {
  return {
    TableName,
    BillingMode: "PAY_PER_REQUEST",
    AttributeDefinitions: [
      { AttributeName: "pk", AttributeType: "S" },
      { AttributeName: "sk", AttributeType: "S" },
    ],
    KeySchema: [
      { AttributeName: "pk", KeyType: "HASH" },
      { AttributeName: "sk", KeyType: "RANGE" },
    ],
  };
}

/** Repeats `look` until it no longer throws. */
export function eventually<T>(look: () => T | Promise<T>): Promise<T> {
  return vi.waitFor(look, { timeout: PATIENCE_MS, interval: 25 });
}
