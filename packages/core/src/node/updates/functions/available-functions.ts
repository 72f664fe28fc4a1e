/**
 * Routes a function on an eventually consistent key to the node that runs it: an owner, or a fallback if no owner
 * responds (decision 82).
 */
import { MalformedError, Reader, Writer } from "../../../base/bytes.js";
import { fail, ok } from "../../../base/failure.js";
import { isRegister } from "../../../base/key-id.js";
import type { VersionsFunction } from "../../../merging/write/versions-function.js";
import type { FunctionReply, RunFunction } from "../../../wire/function-messages.js";
import type { OperationTag } from "../../../wire/messages.js";
import { operationIdOf } from "../../api/operation-tag.js";
import type { Reply } from "../../api/api.js";
import type { VersionsOperation } from "../../api/functions.js";
import type { Request } from "../../api/request.js";
import type { FunctionParts } from "../collaborators.js";
import { notOwner, type Forwarding } from "../../quorums/forwarding.js";
import { writeRefusal } from "../../plans/kind-check.js";
import { writeQuorum } from "../../quorums/quorum-plan.js";
import { livingOwners } from "./quorum-or-one.js";
import type { Rounds } from "./rounds.js";

export class AvailableFunctions {
  readonly #defined = new Map<string, VersionsFunction<unknown>>();

  constructor(
    readonly node: FunctionParts,
    readonly rounds: Rounds,
    readonly forwarding: Forwarding,
  ) {}

  define(defined: VersionsFunction<unknown>): void {
    this.#defined.set(defined.name, defined);
  }

  run(request: Request, operation: VersionsOperation, isRetry: boolean, reply: Reply<FunctionReply>): void {
    const { self, primitives, settings } = this.node;
    const { function: called, argument, name } = operation;
    const { id } = request.key;
    const refusal = writeRefusal(this.node, request);
    if (refusal !== undefined) return reply(refusal);
    if (isRegister(id)) return reply(fail("bad-parameter", "the keys of a consistent bucket have no siblings"));
    const named = name && { id: operationIdOf(primitives, name.id.toString(16)), check: BigInt(name.check >>> 0) };
    const tag = (again: boolean): OperationTag | undefined => named && { ...named, maybeRetry: isRetry || again };
    const isOwner = (): boolean => request.placement.all.includes(self);
    const { slowMembers } = this.node;
    const first = (): string =>
      operation.prefersFirstOwner ? (slowMembers.slowLast(livingOwners(this.node, request))[0] ?? self) : self;
    if (isOwner() && first() === self) return this.#runHere(request, operation, tag(false), reply);
    const writer = new Writer(primitives.text);
    called.write(writer, argument);
    this.forwarding.pass({
      request,
      message: (again) => ({
        kind: "run-function",
        id,
        name: called.name,
        argument: writer.view(),
        operation: tag(again),
      }),
      reply,
      wanted: "function-reply",
      isRepeatable: true,
      here: (again, answer) => this.#runHere(request, operation, tag(again), answer),
      asFallback: isOwner() || (settings.hints && (called.needs?.(argument) ?? "quorum") !== "quorum"),
      // All calls of a key go to the same owner if possible. There they run one after another, and so create no
      // siblings.
      rank: (owners) =>
        isOwner() ? owners.filter((owner) => owner === first() && owner !== self) : slowMembers.slowLast(owners),
    });
  }

  /**
   * Decodes the call that another member has forwarded. Returns undefined if this node does not know the function.
   * @throws MalformedError
   */
  parse({ id, name, argument }: RunFunction): VersionsOperation | undefined {
    if (isRegister(id)) throw new MalformedError("a function on the siblings of a register");
    const called = this.#defined.get(name);
    if (called === undefined) return undefined;
    const reader = new Reader(this.node.primitives.text, argument);
    const operation = { function: called, argument: called.read(reader) };
    reader.finish();
    return operation;
  }

  serve(
    request: Request,
    operation: VersionsOperation,
    tag: OperationTag | undefined,
    reply: Reply<FunctionReply>,
  ): void {
    const { self } = this.node;
    const refusal = request.placement.all.includes(self) ? writeRefusal(this.node, request) : notOwner(self);
    if (refusal === undefined) this.#runHere(request, operation, tag, reply);
    else reply(refusal);
  }

  #runHere(
    request: Request,
    { function: called, argument }: VersionsOperation,
    operation: OperationTag | undefined,
    reply: Reply<FunctionReply>,
  ): void {
    const w = called.quorumOf?.(argument) ?? this.node.buckets.configOf(request.key.id).w;
    const quorum = writeQuorum(request.placement, w, this.node.putting.identity.replicas);
    if (!quorum.ok) return reply(quorum);
    const copies = quorum.value.sets[0]?.needed ?? 1;
    const needs = called.needs?.(argument) ?? "quorum";
    const receipt = operation?.id.subarray(0, 8);
    const call = {
      request,
      function: called,
      argument,
      operation,
      receipt,
      needs,
      r: "quorum",
      w,
      sloppy: true,
      copies,
      ...(called.action !== undefined && { action: called.action, checksSize: true }),
    } as const;
    this.rounds.start(call, (outcome) => {
      if (!outcome.ok) return reply(outcome);
      const { result, isRepeat } = outcome.value.value;
      reply(ok({ kind: "function-reply", result, isRepeat }));
    });
  }
}
