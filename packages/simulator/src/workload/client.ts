/**
 * One client, which performs its steps one after the other. Like the client library, it writes with the contexts that
 * it got from earlier answers.
 */
import { formatDot, operationTag, operationTagOf, SessionMemory } from "@kvorum/core";
import type { GetCommand, PutCommand, PutDone } from "@kvorum/core";
import { coversWhatItFound, nameOf, type Operation, type Version } from "../history.js";
import { EMPTY_TOKEN, newDots } from "../lens.js";
import type { Company } from "./company.js";
import { load } from "./load.js";
import { Request } from "./request.js";
import { SessionRead } from "./session-read.js";
import { encodeValue } from "./values.js";
import type { WorkloadStep } from "./workload.js";

/** The context and tags of a client's last answer for a key. */
interface Heard {
  readonly context: Uint8Array;
  readonly sawTags: readonly string[];
}

const BATCH_MAX = 4;
const NOTHING_HEARD: Heard = { context: EMPTY_TOKEN, sawTags: [] };

/** Called with the last operation of a step when it has ended. */
export type StepDone = (operation: Operation) => void;

export class Client {
  readonly #heard = new Map<string, Heard>();
  /** Writes of this client that replace its own earlier ones, by key: the last answer, and the tags of all of them. */
  readonly #own = new Map<string, Heard & { readonly tags: string[] }>();
  readonly #session: SessionMemory | undefined;
  #begun = 0;

  constructor(
    readonly all: Company,
    readonly name: string,
    hasSession = false,
  ) {
    this.#session = hasSession ? new SessionMemory() : undefined;
  }

  /** Performs the steps one after the other, each after its pause. `startMs`: from when `notBeforeMs` counts. */
  actOut(steps: readonly WorkloadStep[], startMs: number, done: () => void): void {
    const { world } = this.all;
    const next = (at: number): void => {
      const step = steps[at];
      if (step === undefined) return done();
      const many = batchAt(steps, at);
      world.after(Math.max(0, startMs + (step.notBeforeMs ?? 0) - world.nowMs) + step.thinkMs, () => {
        if (many.length === 0) this.act(step, () => next(at + 1));
        else this.#load(many, () => next(at + many.length));
      });
    };
    next(0);
  }

  #load(steps: readonly WorkloadStep[], done: () => void): void {
    const loaded = steps.map((step) => ({ step, operation: this.#open(step, NOTHING_HEARD, undefined) }));
    const first = this.#begun + 1;
    this.#begun += steps.length;
    load(this.all, loaded, ownId(this.name, first), done);
  }

  act(step: WorkloadStep, done: StepDone): void {
    if (step.kind === "get") this.#get(step, done);
    else if (step.context === "fresh") this.#get(step, () => this.#write(step, done));
    else this.#write(step, done);
  }

  #get(step: WorkloadStep, then: StepDone): void {
    const { all } = this;
    const quorum = step.kind === "get" ? step.quorum : step.readQuorum;
    const operation = this.#open({ ...step, kind: "get", tag: "", attempts: 1 }, NOTHING_HEARD, quorum);
    const id = all.world.keyOf(step.bucket, step.key).id;
    const command: GetCommand = { kind: "get", id, r: quorum, sloppy: step.sloppy === true, local: false, hops: 0 };
    const session = this.#session && new SessionRead(all, this.#session, operation, command, step.timeoutMs);
    new Request(all, operation, step, () => session?.command ?? command, session).send((reply) => {
      if (reply?.kind === "got") {
        operation.returned = all.lens.versions(nameOf(step), all.lens.state(reply.body));
        const sawTags = operation.returned.map(({ tag }) => tag).filter((tag) => tag !== "");
        this.#heard.set(nameOf(step), { context: reply.context, sawTags });
        if (operation.returned.length > 1) all.taken.mark("siblings read");
      }
      then(operation);
    });
  }

  #write(step: WorkloadStep, done: StepDone): void {
    const heard = this.#heardFor(step);
    const operation = this.#open(step, heard, step.quorum);
    const { lens, world } = this.all;
    const earlier = operation.isBlindDelete ? lens.versionsOn(world.names, step) : [];
    const request = new Request(this.all, operation, step, this.#commandOf(step, heard, operation));
    request.send((reply) => {
      if (reply?.kind !== "put-done") return done(operation);
      this.#made(operation, heard, reply, earlier);
      const told = { context: reply.context, sawTags: [operation.tag, ...heard.sawTags] };
      this.#heard.set(nameOf(step), told);
      if (step.context === "own") this.#own.set(nameOf(step), { ...told, tags: this.#ownTags(step) });
      const vector = lens.context(step.bucket, step.key, reply.context)?.vector;
      if (vector !== undefined) this.#session?.learn(nameOf(step), { vector, byFallbacks: reply.fallbacks > 0 });
      // A delete that found nothing left no tombstone by which a retry could be recognised. So a repeated one would be
      // a new delete.
      if (step.again && !operation.isBlindDelete) request.sendAgain(() => done(operation));
      else done(operation);
    });
  }

  #heardFor(step: WorkloadStep): Heard {
    if (step.context === "blind") return NOTHING_HEARD;
    return (step.context === "own" ? this.#own : this.#heard).get(nameOf(step)) ?? NOTHING_HEARD;
  }

  /**
   * The tags of this client's writes that replace its own earlier ones. The caller adds the step's own tag when the
   * write begins.
   */
  #ownTags(step: WorkloadStep): string[] {
    const own = this.#own.getOrInsertComputed(nameOf(step), () => ({ ...NOTHING_HEARD, tags: [] }));
    return own.tags;
  }

  /** Returns the same command for every attempt, except for the attempt's number. */
  #commandOf(step: WorkloadStep, heard: Heard, { idempotencyKey }: Operation): (attempt: number) => PutCommand {
    const { primitives } = this.all.world;
    const isPut = step.kind === "put";
    const write = {
      kind: "put",
      id: this.all.world.keyOf(step.bucket, step.key).id,
      value: isPut ? encodeValue(primitives, step.tag, step.filler) : undefined,
      contentType: isPut ? "text/plain" : "",
      ...(step.ttlSeconds !== undefined && { ttlSeconds: step.ttlSeconds }),
      context: heard.context,
      w: step.quorum,
      sloppy: step.sloppy === true,
      ifAbsent: step.ifAbsent === true,
      hops: 0,
    } as const;
    if (step.context === "own") {
      const id = ownId(this.name, ++this.#begun);
      return (attempt) => ({
        ...write,
        replacesOwn: true,
        operation: operationTagOf(primitives, id, { ...write, context: EMPTY_TOKEN }, attempt),
      });
    }
    if (idempotencyKey === undefined) return () => ({ ...write, operation: undefined });
    return (attempt) => ({ ...write, operation: operationTag(primitives, idempotencyKey, write, attempt) });
  }

  #open(step: WorkloadStep, heard: Heard, quorum: WorkloadStep["quorum"]): Operation {
    const { record, workload } = this.all;
    const operation = record.begin({
      client: this.name,
      session: this.#session !== undefined,
      node: this.all.nodeAt(step.node) ?? "",
      kind: step.kind,
      bucket: step.bucket,
      key: step.key,
      quorum,
      sloppy: step.sloppy === true,
      lww: workload.buckets.some(({ name, conflicts }) => name === step.bucket && conflicts === "lww"),
      isBlindDelete: step.kind === "delete" && heard.context.length === 0,
      ifAbsent: step.ifAbsent === true,
      ttlSeconds: step.ttlSeconds,
      tag: step.tag,
      sawTags: heard.sawTags,
      ownTags: step.context === "own" ? [...this.#ownTags(step)] : undefined,
      idempotencyKey: step.attempts > 1 || step.context === "own" ? `${this.name}/${++this.#begun}` : undefined,
      startMs: this.all.world.nowMs,
    });
    if (step.context === "own") this.#ownTags(step).push(operation.tag);
    return operation;
  }

  /**
   * Which version the write is: the one event that the answer's context has more than the request's. `earlier`: the
   * versions that were stored before a blind delete began.
   */
  #made(operation: Operation, heard: Heard, reply: PutDone, earlier: readonly Version[]): void {
    const { lens, record } = this.all;
    const { bucket, key } = operation;
    const asked = lens.context(bucket, key, heard.context);
    const answered = lens.context(bucket, key, reply.context);
    if (asked === undefined || answered === undefined) return;
    const dots = newDots(asked.vector, answered.vector);
    const [dot] = dots;
    const isPlain = dots.length === 1 && dot !== undefined && !coversWhatItFound(operation);
    const version: Version | undefined = isPlain
      ? { dot: formatDot(dot), stamp: answered.stamp }
      : lens.versionStamped(operation, answered.stamp);
    if (version === undefined) return;
    // A blind delete that finds nothing is answered with what it found: the tombstone of another delete. That has no
    // maker in the history if its client never got the answer.
    const isFound =
      record.makerOf(nameOf(operation), version.dot) !== undefined || earlier.some((each) => each.dot === version.dot);
    if (!operation.isBlindDelete || !isFound) record.made(operation, version);
  }
}

/** The puts that are sent in one message, beginning with this step. */
function batchAt(steps: readonly WorkloadStep[], at: number): readonly WorkloadStep[] {
  const end = steps.findIndex((step, i) => i >= at && (step.batched !== true || i === at + BATCH_MAX));
  return steps.slice(at, end < 0 ? steps.length : end);
}

/** As the typed client names its writes: nine bytes of the client, and a count. */
function ownId(client: string, count: number): Uint8Array {
  const id = new Uint8Array(16);
  for (let at = 0; at < client.length; at++) id[at] = client.charCodeAt(at);
  new DataView(id.buffer).setUint32(12, count);
  return id;
}
