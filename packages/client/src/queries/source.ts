/** What queries need of the bucket object that they are called on, and how they send their requests. */
import {
  keyProblem,
  printJson,
  sharedLimits,
  type Json,
  type JsonObject,
  type QueryAction,
  type QuorumArg,
} from "@kvorum/core/client";
import { ValidationError } from "../base/errors.js";
import { shownKey } from "../base/key.js";
import type { ReadResult } from "../base/results/read-result.js";
import type { Deadline } from "../base/waits/deadline.js";
import type { Held, Requests, Target } from "../calls/updating/target.js";
import type { UpdateLines } from "../calls/updating/update-line.js";
import type { ValueSource } from "../calls/value-lists.js";
import type { Place } from "../calls/values.js";
import type { CallOptions } from "../options/buckets.js";
import type { CallOptions as RawCallOptions } from "../port/request-options.js";
import type { QueryPage, QueryRequest } from "../port/transport.js";
import { parsed } from "./json.js";

export type QueryCall = "find" | "count" | "explain" | "patchWhere" | "deleteWhere" | "backfill" | "indexes";

export interface QuerySource<Found extends object = object> {
  readonly place: Place<unknown> & Target<unknown> & { deadline(options: CallOptions): Deadline };
  readonly lines: UpdateLines;
  /** Validates and copies the options of a call, adds the bucket's defaults, and prepares the bucket for its first use. */
  begin<O extends CallOptions>(call: QueryCall, options: O, isOfCollection: boolean): O | Promise<O>;
  valuesFor(options: CallOptions): ValueSource<Found>;
  /** The stored value that a read shows. */
  heldIn(read: ReadResult, deadline: Deadline): Held | undefined | Promise<Held | undefined>;
  /** The requests of an update that creates no item. */
  requests(): Requests;
}

/** The options of a call that say which items it is about, other than by their values. */
export interface Scoping extends CallOptions {
  readonly prefix?: string | undefined;
  readonly r?: QuorumArg | undefined;
}

/** A response, with its summary parsed. A bucket that was deleted gives one without any field. */
export interface Said extends Omit<QueryPage, "summary"> {
  readonly summary: JsonObject;
}

/** One call on a bucket, or on the collection `key`. */
export class Scope<Found extends object = object> {
  readonly values: ValueSource<Found>;

  constructor(
    readonly source: QuerySource<Found>,
    readonly key: string | undefined,
    readonly options: Scoping,
    readonly index?: string,
  ) {
    const { prefix = "" } = options;
    const problem = key === undefined ? undefined : keyProblem(key, true);
    if (problem !== undefined) throw new ValidationError("bad-parameter", problem);
    if (typeof prefix !== "string" || prefix.length > sharedLimits.orderedKeyBytesMax || /\p{Cs}/u.test(prefix))
      throw new ValidationError(
        "bad-parameter",
        "prefix is a string of well-formed Unicode that is no longer than a key",
      );
    this.values = source.valuesFor(options);
  }

  /** How errors name the scope. */
  get name(): string {
    const { bucket } = this.values;
    return this.key === undefined ? bucket : shownKey(bucket, this.key);
  }

  async ask(
    action: QueryAction,
    query: Readonly<Record<string, Json | undefined>>,
    page: Pick<QueryRequest, "limit" | "cursor">,
    each: RawCallOptions,
  ): Promise<Said> {
    const { key, index, values } = this;
    const { bucket, transport, consistent } = values;
    const { prefix, r } = this.options;
    const body = printJson(
      Object.fromEntries(Object.entries(query).filter(([, value]) => value !== undefined)) as Json,
    );
    // A member would close the connection on a far too large message.
    if (body.length > sharedLimits.queryBytesMax * (action === "patch" || action === "delete" ? 4 : 1))
      throw new ValidationError(
        "bad-parameter",
        `the query has more than ${sharedLimits.queryBytesMax} bytes, which is the limit`,
      );
    const request = {
      action,
      key,
      prefix,
      index,
      body,
      r: consistent ? undefined : r,
      w: this.source.place.options?.w,
      consistent,
      ...page,
    };
    const send = (): Promise<QueryPage> => transport.query(bucket, request, each);
    const said = await (key === undefined || values.reading === undefined ? send() : values.reading(key, send));
    return said === undefined
      ? { items: [], summary: {}, cursor: null }
      : { ...said, summary: parsed(said.summary) as JsonObject };
  }
}
