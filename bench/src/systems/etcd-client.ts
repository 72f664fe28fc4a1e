/**
 * The two calls of etcd's gRPC API that the benchmarks need, directly on HTTP/2. The load generator shares the cores with the servers, so a general
 * gRPC library would take from etcd the time that it needs itself.
 */
import { connect, type ClientHttp2Session } from "node:http2";
import type { PeerClient } from "./peer.js";

const GRPC_HEADER_BYTES = 5;
/** The wire types of Protocol Buffers that etcd's answers have. */
const VARINT = 0;
const BYTES = 2;

/** `url`: of the leader, to which the other members would only pass the requests on. */
export function etcdClient(url: string): PeerClient {
  const session = connect(url);
  // Each call gets the error, too.
  session.on("error", () => {});
  return {
    // RangeRequest { key = 1 }, RangeResponse { kvs = 2 }, KeyValue { value = 5 }
    async get(key) {
      const found = fieldOf(await call(session, "Range", [Buffer.from(key)]), 2);
      return found && fieldOf(found, 5);
    },
    // PutRequest { key = 1, value = 2 }
    put: (key, value) => call(session, "Put", [Buffer.from(key), value]),
  };
}

/** `fields`: those of the request, numbered from 1. */
function call(session: ClientHttp2Session, method: string, fields: readonly Buffer[]): Promise<Buffer> {
  const parts = fields.flatMap((bytes, at) => [Buffer.from([((at + 1) << 3) | BYTES, ...varint(bytes.length)]), bytes]);
  const body = Buffer.concat([Buffer.alloc(GRPC_HEADER_BYTES), ...parts]);
  body.writeUInt32BE(body.length - GRPC_HEADER_BYTES, 1);
  const headers = {
    ":method": "POST",
    ":path": `/etcdserverpb.KV/${method}`,
    "content-type": "application/grpc",
    te: "trailers",
  };
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    let outcome: Record<string, unknown> = {};
    const note = (said: Record<string, unknown>): void => void (outcome = said);
    const stream = session.request(headers).on("response", note).on("trailers", note).on("error", reject);
    stream.on("data", (chunk: Buffer) => chunks.push(chunk));
    stream.on("close", () => {
      if (outcome["grpc-status"] === "0") resolve(Buffer.concat(chunks).subarray(GRPC_HEADER_BYTES));
      else reject(new Error(`etcd refused ${method}: ${String(outcome["grpc-message"])}`));
    });
    stream.end(body);
  });
}

function varint(number: number): number[] {
  return number < 0x80 ? [number] : [0x80 | (number & 0x7f), ...varint(number >>> 7)];
}

/** The first field of a message with this number, which must hold bytes. */
function fieldOf(message: Buffer, wanted: number): Buffer | undefined {
  let at = 0;
  const next = (): number => {
    const byte = message[at++] ?? 0;
    return byte < 0x80 ? byte : byte - 0x80 + 0x80 * next();
  };
  while (at < message.length) {
    const tag = next();
    const number = next();
    if ((tag & 7) === VARINT) continue;
    if (tag >>> 3 === wanted) return message.subarray(at, at + number);
    at += number;
  }
  return undefined;
}
