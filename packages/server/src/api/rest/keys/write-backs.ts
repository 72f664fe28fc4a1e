/**
 * Has the concurrent versions of a document stored as one, when a request on documents meets them and they merge without a
 * conflict (I2654, decision 120). A caller whose own model may reject the merge turns that off with a `Prefer` header.
 */
import { Recent } from "@kvorum/client/internal";
import { isRegister, namesOf, peekLive, Reader, refusalOf, type Got, type PutCommand } from "@kvorum/core";
import { asked, NodeFailure } from "../../../base/node-failure.js";
import type { Exchange } from "../exchange.js";
import { isPythonOfRelease07 } from "../release-0.7/python-client.js";
import { siblingsOf } from "./envelope.js";
import { mergeOf } from "./merged-reads.js";

/** Reads of the same versions try again after this time. Their merge may have a conflict, or violate the schema. */
const AGAIN_MS = 30_000;
const WAITING_MAX = 1_000;

export class WriteBacks {
  /** When each context was last met by a read. */
  readonly #metAtMs = new Recent<number>(10_000);
  /** The write-backs of reads run one at a time, so that a list of many such documents causes no burst of writes. */
  #last: Promise<void> = Promise.resolve();
  #waiting = 0;

  /** Writes back the state from a write's response. Undefined if there is nothing to wait for. It never rejects. */
  afterWrite(exchange: Exchange, id: Uint8Array, got: Got, timeoutMs: number): Promise<void> | undefined {
    return mayBeDue(exchange, id, got) ? writeBack(exchange, id, got, timeoutMs / 2) : undefined;
  }

  afterRead(exchange: Exchange, id: Uint8Array, got: Got): void {
    if (this.#waiting >= WAITING_MAX || !mayBeDue(exchange, id, got)) return;
    const context = Buffer.from(got.context).toString("base64url");
    const nowMs = exchange.api.clock.monotonicMs();
    if (nowMs - (this.#metAtMs.get(context) ?? -Infinity) < AGAIN_MS) return;
    this.#metAtMs.set(context, nowMs);
    // The bytes of a page or a message may be used again once the response is sent.
    const own = { ...got, body: Uint8Array.from(got.body), context: Uint8Array.from(got.context) };
    const ownId = Uint8Array.from(id);
    this.#waiting++;
    this.#last = this.#last.then(() => writeBack(exchange, ownId, own, AGAIN_MS / 6)).finally(() => this.#waiting--);
  }
}

function mayBeDue({ api, caller, request }: Exchange, id: Uint8Array, { body }: Got): boolean {
  if (body.length === 0 || isRegister(id) || peekLive(new Reader(api.primitives.text, body)).valued < 2) return false;
  if (/\bwrite-back=false\b/i.test(String(request.headers["prefer"])) || isPythonOfRelease07(request)) return false;
  const { bucket, key } = namesOf(api.primitives, id);
  return (
    api.tables?.catalog.ofBucket(bucket) === undefined && refusalOf(caller, "write", bucket, { key }) === undefined
  );
}

async function writeBack({ api, caller, id: requestId }: Exchange, id: Uint8Array, got: Got, timeoutMs: number) {
  const { node, primitives } = api;
  const found = { bucket: namesOf(primitives, id).bucket, got, siblings: siblingsOf(primitives, got) };
  const command: PutCommand = {
    kind: "put",
    id,
    value: new Uint8Array(),
    contentType: "application/json",
    ifAbsent: false,
    context: got.context,
    document: { action: "touch", r: undefined },
    w: undefined,
    sloppy: true,
    hops: 0,
    operation: undefined,
  };
  try {
    if ((await mergeOf(api, found, "document", "value"))?.questions !== 0) return;
    const request = node.request(id, { via: "http", timeoutMs, requestId, caller: caller.name });
    await asked((reply) => node.put(request, command, reply));
  } catch (error) {
    // The versions stay as they are, and a later read tries again.
    if (!(error instanceof NodeFailure)) api.log("warn", "write-back failed", { error: String(error) });
  }
}
