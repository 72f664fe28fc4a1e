/**
 * An HTTP server on a free port, and a client that sends exactly the test's bytes: it neither changes paths nor adds
 * headers.
 */
import { connect } from "node:net";
import type { Socket } from "node:net";
import { request } from "node:http";
import type { IncomingHttpHeaders, OutgoingHttpHeaders } from "node:http";
import type { Got } from "@kvorum/core";
import { Writer } from "@kvorum/core";
import { systemClock } from "../../../../client/src/base/system-clock.js";
import { encodeState } from "../../../../core/src/versions/state-codec.js";
import { EMPTY_STATE } from "../../../../core/src/versions/key-state.js";
import { write } from "../../../../core/src/versions/write.js";
import { EMPTY_CONTEXT } from "../../../../core/src/versions/context.js";
import { merge } from "../../../../core/src/versions/merge.js";
import { stampAt } from "../../../../core/src/base/hlc.js";
import { testPrimitives } from "../../../../core/test/primitives.js";
import { createRestApi, type RestApiOptions } from "../../../src/api/rest/rest-api.js";
import { HttpServer, type HttpServerOptions } from "../../../src/network/http/server.js";
import { NodeMetrics } from "../../../src/observability/metrics/node-metrics.js";
import { FakeNode, nothing } from "./fake-node.js";

export interface Answer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
  json(): Record<string, unknown>;
}

export interface Ask {
  readonly headers?: OutgoingHttpHeaders;
  readonly body?: string | Uint8Array;
}

export interface Harness {
  readonly node: FakeNode;
  readonly api: Pick<HttpServer, "leave" | "close">;
  readonly port: number;
  ask(method: string, path: string, options?: Ask): Promise<Answer>;
  /** Sends the bytes, and returns everything that arrives until the server closes the connection. */
  raw(text: string | Uint8Array): Promise<string>;
  /** Opens a connection without sending anything. */
  open(): Socket;
}

export async function serveRest(
  limits: HttpServerOptions["limits"] = {},
  at = 0,
  more: Partial<HttpServerOptions & RestApiOptions> = {},
): Promise<Harness> {
  const node = new FakeNode();
  const metrics = new NodeMetrics(() => node.stats(), false);
  const server = new HttpServer({ clock: systemClock, metrics, limits, ...more });
  const rest = createRestApi(server.context, { node, metrics, primitives: testPrimitives, ...more });
  const { port } = await server.listen(rest, "127.0.0.1", at);
  const api: Harness["api"] = {
    leave: (quietMs, takenBack) => server.leave(quietMs, takenBack),
    close() {
      rest.close();
      return server.close();
    },
  };
  const open = (): Socket => connect({ port, host: "127.0.0.1" });
  return {
    node,
    api,
    port,
    open,
    ask: (method, path, options = {}) => ask(port, method, path, options),
    async raw(text) {
      const socket = open();
      socket.write(text);
      return untilClosed(socket);
    },
  };
}

export async function untilClosed(socket: Socket): Promise<string> {
  const chunks: Buffer[] = [];
  socket.on("data", (chunk: Buffer) => chunks.push(chunk));
  return new Promise((resolve, reject) => {
    socket.once("error", reject);
    socket.once("close", () => resolve(Buffer.concat(chunks).toString("latin1")));
  });
}

function ask(port: number, method: string, path: string, { headers = {}, body }: Ask): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const isSized = body !== undefined && headers["transfer-encoding"] === undefined;
    const length = !isSized ? {} : { "content-length": Buffer.byteLength(body) };
    const sent = request({ port, host: "127.0.0.1", method, path, headers: { ...length, ...headers }, agent: false });
    sent.once("error", reject);
    sent.once("response", (response) => {
      const chunks: Buffer[] = [];
      response.on("data", (chunk: Buffer) => chunks.push(chunk));
      response.once("error", reject);
      response.once("end", () => {
        const whole = Buffer.concat(chunks);
        const json = (): Record<string, unknown> => JSON.parse(whole.toString()) as Record<string, unknown>;
        resolve({ status: response.statusCode as number, headers: response.headers, body: whole, json });
      });
    });
    sent.end(body);
  });
}

/** The answer of a quorum read for a key with these values as siblings. */
export function gotOf(
  ...values: readonly { readonly value: string | Uint8Array; readonly contentType?: string }[]
): Got {
  const state = values
    .map(({ value, contentType = "text/plain" }, at) => stateOf(at, { value, contentType, deleted: false }))
    .reduce((all, one) => merge(all, one, "siblings"), EMPTY_STATE);
  return gotState(state);
}

/** The answer of a quorum read for a key whose value was deleted. */
export function gotTombstone(): Got {
  return gotState(stateOf(0, { value: "", contentType: "", deleted: true }));
}

function stateOf(
  at: number,
  what: { readonly value: string | Uint8Array; readonly contentType: string; readonly deleted: boolean },
): typeof EMPTY_STATE {
  return write(EMPTY_STATE, {
    mode: "siblings",
    instance: at + 1,
    lifetime: undefined,
    fresh: { boot: 1, birth: 1 },
    context: EMPTY_CONTEXT,
    stamp: stampAt(1_700_000_000_000 + at),
    origin: { node: `n${at + 1}`, fallback: false, context: false },
    ...what,
    value: Buffer.from(what.value as string),
  }).state;
}

function gotState(state: typeof EMPTY_STATE): Got {
  const writer = new Writer(testPrimitives.text);
  encodeState(writer, state);
  return { ...nothing, body: writer.take(), context: Uint8Array.of(251, 239, 190, 0) };
}
