/**
 * Kvorum over HTTP, as a program without the client library uses it: keep-alive connections to all nodes in turns, and writes that send back the
 * context of the read.
 */
import { Agent, request, type IncomingHttpHeaders } from "node:http";
import { KvorumError } from "@kvorum/client";
import type { Target } from "../../../packages/server/dist/cli/bench/load.js";

export interface Answer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

type Ask = (
  method: string,
  key: string,
  headers: Record<string, string | number>,
  body?: Uint8Array,
) => Promise<Answer>;

/** `urls` are those of all nodes. A key may end with a query. */
export function askerOf(urls: readonly string[], bucket: string): Ask {
  // The agent closes idle connections before the server does, so that no round begins on one that is being closed.
  const agent = new Agent({ keepAlive: true, timeout: 2_000 });
  const apis = urls.map((url) => new URL(url));
  let turn = 0;
  return (method, key, headers, body) =>
    new Promise((resolve, reject) => {
      const api = apis[turn++ % apis.length] as URL;
      const path = `/v1/kv/${bucket}/${key}`;
      const asked = request({ agent, method, path, headers, host: api.hostname, port: api.port }, (response) => {
        const parts: Buffer[] = [];
        response.on("data", (part: Buffer) => void parts.push(part));
        response.on("end", () =>
          resolve({ status: response.statusCode ?? 0, headers: response.headers, body: Buffer.concat(parts) }),
        );
      });
      asked.on("error", (error) => reject(new KvorumError("unreachable", error.message)));
      asked.end(body);
    });
}

export function httpTarget(urls: readonly string[], bucket: string, valueBytes: number): Target {
  const ask = askerOf(urls, bucket);
  /** Returns the context that covers what was read. */
  const read = async (key: string): Promise<string> => {
    const { status, headers, body } = await ask("GET", key, {});
    // Several versions come as a list. The write that follows replaces all of them.
    const isFound = status === 300 || (status === 200 && body.length === valueBytes);
    if (!isFound) throw new KvorumError("not-found", `${key} is not what was loaded: ${status}`);
    return headers["kvorum-context"] as string;
  };
  const write = async (key: string, value: Uint8Array, context?: string): Promise<void> => {
    const headers = { "content-length": value.length, ...(context !== undefined && { "kvorum-context": context }) };
    const { status, body } = await ask("PUT", key, headers, value);
    if (status !== 204) throw new KvorumError("unreachable", `PUT answered ${status}: ${body.toString()}`);
  };
  return {
    read: (key) => read(key).then(() => {}),
    update: (key, value) => write(key, value),
    modify: (key, value) => read(key).then((context) => write(key, value, context)),
  };
}
