/** Runs the operations of one batch. If one fails, its error becomes its result, and does not affect the others. */
import { entityTag, isRegister, operationProblem, READ_WORK, refusalOf, refusalText, workOfPut } from "@kvorum/core";
import type { Failure, Got, Outcome, PutDone, Work } from "@kvorum/core";
import type { z } from "zod";
import { NO_ROOM_TO_READ, type RequestReads } from "../../../network/http/reading.js";
import { NodeFailure } from "../../../base/node-failure.js";
import { whenHeard } from "../caught-up.js";
import type { Exchange } from "../exchange.js";
import { checkDocument } from "../json-body.js";
import { matchOf, withWeakTagNamed } from "../keys/conditions.js";
import { documentPut, questionsAfter, refuseSave } from "../keys/document-writes.js";
import { contextText, itemDocument } from "../keys/envelope.js";
import { problemOfWrite, reading, writing, type NodeCall, type Write, type Written } from "../keys/key-calls.js";
import { ItemMerges } from "../keys/merged-reads.js";
import { valueIn } from "../keys/operation-body.js";
import { contextOf, type WriteHeaders } from "../keys/write-headers.js";
import { secondsOf } from "../lifetimes.js";
import { checkedNames, checkSloppy, mergedFormOf, type QuorumParameters } from "../parameters.js";
import { UnconfirmedRefusal, problemDocument, ProblemError } from "../problem.js";
import type { Query } from "../target.js";
import { inTurn } from "../user-share.js";
import { batchOperation } from "./schemas.js";

export const BATCH_PATH = "/v1/batch";

type Fields = z.infer<typeof batchOperation>;

const SOURCE_LENGTH_MAX = 256;

const NOT_BEGUN: Failure = {
  code: "overloaded",
  detail: "the batch's time was over before this operation began; send it again, or give a longer timeout",
  effect: "none",
};

export class Batch {
  readonly #deadlineAtMs: number;
  /**
   * For each key ID, the promised result of the batch's latest operation on that key. The next operation on the key
   * waits for that promise, so that they run in order.
   */
  readonly #last = new Map<string, Promise<object>>();
  readonly #reads: RequestReads;
  readonly #merges: ItemMerges | undefined;
  #readBytes = 0;
  #wasRefused = false;
  /**
   * The error from asking a majority of the members for the latest bucket settings, if that has failed. An operation
   * with a sort key, in a bucket that this member does not know as ordered, then gets this error instead of "not
   * ordered", which might be wrong.
   */
  #unheard: Failure | undefined;
  readonly #mayLackKinds: boolean;

  constructor(
    readonly exchange: Exchange,
    readonly query: Query,
    readonly quorum: QuorumParameters,
    readonly headers: WriteHeaders,
    operations: readonly unknown[],
  ) {
    const form = mergedFormOf(query);
    this.#merges = form && new ItemMerges(exchange.api, form);
    this.#deadlineAtMs = exchange.api.clock.monotonicMs() + quorum.timeoutMs;
    const { valueBytesMax, batchBytesMax } = exchange.api.limits;
    const gets = (operations as readonly (Partial<Fields> | null)[]).filter((each) => each?.op === "get");
    // The operations are not validated yet, so a bucket's name may be of any type.
    const buckets = new Set(gets.map((each) => (typeof each?.bucket === "string" ? each.bucket : "")));
    this.#mayLackKinds = (operations as readonly (Partial<Fields> | null)[]).some(
      (each) =>
        each?.sort !== undefined &&
        typeof each.bucket === "string" &&
        exchange.api.node.bucketConfig(each.bucket).ordered !== true,
    );
    this.#reads = exchange.reading({
      source: [...buckets].join().slice(0, SOURCE_LENGTH_MAX),
      count: gets.length,
      eachBytesMax: valueBytesMax,
      answerBytesMax: batchBytesMax,
      deadlineAtMs: this.#deadlineAtMs,
    });
  }

  /**
   * Calls `begin` once the batch's operations can be validated, which needs to know the buckets that are ordered (have
   * sort keys). If an operation has a sort key for a bucket that this member does not know as ordered, the member may
   * have missed that setting, so it first asks a majority for it (I520). `begin` is also called if that fails.
   */
  whenKindsAreKnown(begin: () => void): void {
    if (!this.#mayLackKinds) return begin();
    whenHeard(this.exchange, (heard) => {
      if (!heard.ok) this.#unheard = heard.failure;
      begin();
    });
  }

  /**
   * Validates and runs one operation, and returns its result. Call this in the order of the operations, because those
   * on one key run in the order of the calls.
   */
  async run(document: unknown, index: number): Promise<object> {
    try {
      const fields = checkDocument(batchOperation, document);
      this.#authorize(fields);
      const { api } = this.exchange;
      const { bucket, key, sort } = checkedNames(api, fields);
      checkSloppy(api, this.query, bucket);
      const { id } = api.node.keyOf(bucket, key, undefined, sort);
      const work = fields.op === "get" ? this.#reading(id, fields) : this.#writing(id, fields, index);
      const name = Buffer.from(id).toString("latin1");
      const result = this.#last.get(name)?.then(work) ?? work();
      this.#last.set(name, result);
      return await result;
    } catch (error) {
      if (error instanceof UnconfirmedRefusal && this.#unheard !== undefined)
        return problemDocument(this.#unheard, "POST");
      if (error instanceof ProblemError) return problemDocument(error.problem, "POST");
      throw error;
    }
  }

  #writesDocument(op: Fields["op"]): boolean {
    return op === "put" && this.quorum.siblings === "document";
  }

  #authorize({ op, bucket, key }: Fields): void {
    const { caller, api, request } = this.exchange;
    const right = op === "get" ? "read" : this.#writesDocument(op) ? (["read", "write"] as const) : "write";
    const why = refusalOf(caller, right, bucket, { key });
    if (why === undefined) return;
    const from = request.socket.remoteAddress;
    if (!this.#wasRefused)
      api.access.denied({ door: "http", by: caller.name, from, method: request.method, path: BATCH_PATH, why });
    this.#wasRefused = true;
    throw new ProblemError(why, refusalText(why, right, caller));
  }

  #reading(id: Uint8Array, { op: _op, bucket, key: _key, sort: _sort, ...others }: Fields): () => Promise<object> {
    const [other] = Object.keys(others);
    if (other !== undefined) throw new ProblemError("bad-parameter", `a get takes no ${other}`);
    const { primitives, limits } = this.exchange.api;
    const full = (): object => {
      const detail = `the response already has ${limits.batchBytesMax} bytes of values; read this key in another request`;
      return problemDocument({ code: "too-large", detail, effect: "none" }, "POST");
    };
    const resultOf = (got: Got): object | Promise<object> => {
      const { length } = got.body;
      const isLeftOut = this.#readBytes >= limits.batchBytesMax && length > 0;
      const answerBytes = isLeftOut ? 0 : length;
      // If the client has asked for merged values, an item takes about twice the memory, because the response has the
      // merged value as well as the siblings.
      const keptBytes = this.#merges === undefined ? answerBytes : 2 * answerBytes;
      if (!this.#reads.got(length, keptBytes, answerBytes)) return problemDocument(NO_ROOM_TO_READ, "POST");
      if (isLeftOut) return full();
      this.#readBytes += length;
      const item = itemDocument(primitives, got);
      if (this.#merges === undefined) return { status: [404, 200][item.siblings.length] ?? 300, ...item };
      return this.#merges.of(bucket, got).then(({ status, fields }) => ({ status, ...item, ...fields }), failed);
    };
    return async () => {
      const turn = await this.#reads.turn();
      if (turn !== "go") return turn === "full" ? full() : problemDocument(NO_ROOM_TO_READ, "POST");
      const outcome = await this.#ask(READ_WORK, (quorum) => reading(this.exchange, id, quorum));
      if (outcome.ok) return resultOf(outcome.value);
      this.#reads.failed();
      return problemDocument(outcome.failure, "POST");
    };
  }

  #writing(id: Uint8Array, fields: Fields, index: number): () => Promise<object> {
    const { limits } = this.exchange.api;
    const { op, ifMatch, ifAbsent = false, expires: expiresAtMs } = fields;
    const ttlSeconds = secondsOf(fields.ttl);
    const { value, contentType } = valueIn(fields);
    const problem = operationProblem({ op, ifVersion: ifMatch, ifAbsent, value, contentType, ttlSeconds, expiresAtMs });
    refuse(problem);
    const { idempotencyKey: ofBatch, attempt, writer } = this.headers;
    // If the batch has an idempotency key, each operation gets one of its own: the batch's, a line break, and the
    // operation's index. This cannot collide with the keys that clients send, which contain no line break.
    const idempotencyKey = ofBatch && `${ofBatch}\n${index}`;
    // A null context says that the client's read found nothing, like an empty header `Kvorum-Context`. In a strongly
    // consistent bucket a null is ignored, because reads there have no context, even if they find a value.
    const context = fields.context === null && !isRegister(id) ? "" : (fields.context ?? undefined);
    const headers = { ...contextOf(context, limits), idempotencyKey, attempt, writer };
    const versions = ifMatch === undefined ? undefined : matchOf("ifMatch", ifMatch);
    const conditions: Write["conditions"] = { ifAbsent, ifMatch: versions, ifNoneMatch: undefined };
    const write = { bucket: fields.bucket, id, headers, conditions, quorum: this.quorum };
    const put =
      value && this.#writesDocument(op) ? documentPut(this.exchange.api, write, contentType)(value) : undefined;
    if (put === undefined) refuseSave(contentType);
    const what: Written = { value, contentType: contentType ?? "", ttlSeconds, expiresAtMs, ...put };
    if (what.value !== undefined && what.value.length > limits.valueBytesMax)
      throw new ProblemError(
        "too-large",
        `the value is ${what.value.length} bytes, and the limit is ${limits.valueBytesMax}`,
      );
    return async () => {
      const outcome = await this.#ask(workOfPut(what), (quorum) =>
        writing(this.exchange, { bucket: fields.bucket, id, headers, conditions, quorum }, what),
      );
      if (!outcome.ok)
        return problemDocument(problemOfWrite(write, withWeakTagNamed(outcome.failure, ifMatch)), "POST");
      return written(outcome.value, put && (await questionsAfter(this.exchange.api, fields.bucket, outcome.value)));
    };
  }

  async #ask<T>(work: Work, question: (quorum: QuorumParameters) => NodeCall<T>): Promise<Outcome<T>> {
    const timeoutMs = this.#deadlineAtMs - this.exchange.api.clock.monotonicMs();
    if (timeoutMs < 1) return { ok: false, failure: NOT_BEGUN };
    return new Promise<Outcome<T>>((resolve) =>
      inTurn(this.exchange, work, timeoutMs, resolve, (leftMs, reply) =>
        question({ ...this.quorum, timeoutMs: leftMs })(reply),
      ),
    );
  }
}

function written({ context, version, siblings }: PutDone, questions: number | undefined): object {
  return {
    status: 204,
    context: contextText(context),
    etag: version && entityTag(version),
    siblingCount: siblings,
    questions,
  };
}

function failed(error: unknown): object {
  if (error instanceof NodeFailure) return problemDocument(error.problem, "POST");
  throw error;
}

function refuse(problem: string | undefined): void {
  if (problem !== undefined) throw new ProblemError("bad-parameter", problem);
}
