/** Writes with an idempotency key, of which any can be sent again at any time. Each answer is compared with the earlier ones. */
import { KVORUM_PATCH_TYPE, live, MERGE_PATCH_TYPE, operationTag } from "@kvorum/core";
import type { GetCommand, Got, Message, PutCommand, QuorumArg, Rng, Sibling } from "@kvorum/core";
import { TOTALS } from "../../world/world.js";
import { mayRefuseRetries, sleep, type Stage, Unanswered } from "../stage.js";

export interface Place {
  readonly bucket: string;
  readonly key: string;
  /** R and W. Default: a majority. */
  readonly quorum?: QuorumArg;
  readonly sloppy?: boolean;
}

export interface NamedWrite {
  readonly name: string;
  readonly place: Place;
  readonly command: PutCommand;
  readonly firstMs: number;
  attempts: number;
  /** `not-done`: each attempt has failed without effect. `refused`: the condition of a retry has failed, which is final (I349), or an update must run again. */
  outcome: "not-done" | "unknown" | "done" | "refused";
  /** An owner has taken the first attempt and acknowledged it. Any other write may have run on both sides of a split. */
  isSingle: boolean;
  /** What a register has answered. */
  answer?: string;
}

export interface Read {
  readonly versions: readonly Sibling[];
  readonly context: Uint8Array;
  readonly body: Uint8Array;
}

const TIMEOUT_MS = 2_500;
/** With the first, a retry races the attempt before it. */
const TIMEOUTS_MS = [3, 300, 300, TIMEOUT_MS, TIMEOUT_MS, TIMEOUT_MS];
const PAUSE_MS = 100;
/** Members need some seconds to notice broken connections, and to trust clocks that were set right. */
const ATTEMPTS_MAX = 30;

const json = (value: object): Uint8Array => Buffer.from(JSON.stringify(value));
export const documentOf = ({ value }: Sibling): Record<string, unknown> =>
  JSON.parse(Buffer.from(value).toString()) as Record<string, unknown>;

export const putOf = (value: object): Partial<PutCommand> => ({ value: json(value), contentType: "application/json" });
export const patchOf = ({ quorum }: Place, patch: object): Partial<PutCommand> => ({
  value: json(patch),
  contentType: "increment" in patch ? KVORUM_PATCH_TYPE : MERGE_PATCH_TYPE,
  patch: { r: quorum },
});

export class NamedWrites {
  readonly all: NamedWrite[] = [];

  constructor(readonly stage: Stage) {}

  /** A write that is not sent yet. Without a value it is a delete. */
  create(place: Place, partsOf: (name: string) => Partial<PutCommand>): NamedWrite {
    const { world } = this.stage;
    const name = `w${this.all.length + 1}`;
    const command: PutCommand = {
      kind: "put",
      id: world.keyOf(place.bucket, place.key).id,
      value: undefined,
      contentType: "",
      hops: 0,
      context: new Uint8Array(),
      w: place.quorum,
      sloppy: place.sloppy === true,
      ifAbsent: false,
      operation: undefined,
      ...partsOf(name),
    };
    const write: NamedWrite = {
      name,
      place,
      command,
      firstMs: world.nowMs,
      attempts: 0,
      outcome: "not-done",
      isSingle: false,
    };
    this.all.push(write);
    return write;
  }

  /** Sends a few attempts through any members, until one is answered. Returns whether one was. */
  async send(rng: Rng, write: NamedWrite, attempts = rng.pick([1, 3, 3])): Promise<boolean> {
    for (let attempt = 1; attempt <= attempts; attempt++) {
      if (await this.attempt(write, this.anyMember(rng), rng.pick(TIMEOUTS_MS), rng.chance(0.8))) return true;
      await sleep(this.stage.world, rng.below(PAUSE_MS * attempt));
    }
    return false;
  }

  /** After the healing. */
  async demand(rng: Rng, write: NamedWrite): Promise<void> {
    if (!(await this.send(rng, write, ATTEMPTS_MAX))) throw new Unanswered(`${described(write)} gets no answer`);
  }

  /** `isNumbered`: the attempt tells its number and age, which plain HTTP does not. Returns false if another one may fare better. */
  async attempt(write: NamedWrite, member: string, timeoutMs = TIMEOUT_MS, isNumbered = true): Promise<boolean> {
    const { world, tell, taken } = this.stage;
    const { name, place, command, firstMs } = write;
    const number = ++write.attempts;
    const tag = operationTag(world.primitives, name, command, isNumbered ? number : undefined);
    const operation = isNumbered ? { ...tag, ageMs: Math.ceil(world.nowMs - firstMs) } : tag;
    const wasOwner = this.#owns(member, place);
    const reply = await this.#ask(member, { ...command, operation }, timeoutMs);
    const said =
      reply?.kind === "failed" ? `${reply.failure.code}: ${reply.failure.detail}` : (reply?.kind ?? "no answer");
    tell(`${described(write)}, attempt ${number}${isNumbered ? "" : " (unsaid)"} through ${member}: ${said}`);
    if (reply?.kind === "put-done" && number === 1) write.isSingle = wasOwner && this.#owns(member, place);
    if (reply?.kind === "put-done" && world.roster.haveAllStartedSince(firstMs))
      taken.mark("a write was retried after all members had restarted");
    return this.#take(write, reply, number);
  }

  /** `lostForMs`: for the read of a document's update. */
  async read(rng: Rng, { bucket, key }: Place, r?: QuorumArg, lostForMs?: number): Promise<Read | undefined> {
    const { world } = this.stage;
    const command: GetCommand = {
      kind: "get",
      id: world.keyOf(bucket, key).id,
      r,
      sloppy: false,
      local: false,
      lostForMs,
      hops: 0,
    };
    const reply = await this.#ask(this.anyMember(rng), command, TIMEOUT_MS);
    return reply?.kind === "got" ? this.#readOf(reply) : undefined;
  }

  /** After the healing: what all owners have together. */
  async readAll(rng: Rng, place: Place): Promise<Read> {
    for (let attempt = 1; attempt <= ATTEMPTS_MAX; attempt++) {
      const read = await this.read(rng, place, place.bucket === TOTALS ? undefined : "all");
      if (read !== undefined) return read;
      await sleep(this.stage.world, PAUSE_MS * attempt);
    }
    throw new Unanswered(`${place.bucket}/${place.key} cannot be read`);
  }

  /** One that is up, if any is. */
  anyMember(rng: Rng): string {
    const { world } = this.stage;
    const up = world.standing.filter((name) => world.isUp(name));
    return rng.pick(up.length > 0 ? up : world.standing);
  }

  #readOf({ body, context }: Got): Read {
    return { versions: live(this.stage.lens.state(body), 0), context, body };
  }

  #take(write: NamedWrite, reply: Message | undefined, number: number): boolean {
    const { world, report } = this.stage;
    if (reply?.kind === "put-done") {
      if (write.outcome === "refused")
        report("nothing-refused-takes-effect", `${described(write)} was refused, and is done now`);
      write.outcome = "done";
      if (write.place.bucket !== TOTALS) return true;
      const answer = `${Buffer.from(reply.value ?? []).toString()} at ${reply.version}`;
      if ((write.answer ??= answer) !== answer)
        report("nothing-takes-effect-twice", `${described(write)} was told ${write.answer}, and then ${answer}`);
      return true;
    }
    const { code, effect } = reply?.kind === "failed" ? reply.failure : { code: undefined, effect: "unknown" };
    if (write.outcome === "not-done" && effect !== "none") write.outcome = "unknown";
    if (code === "exists" && number > 1) write.outcome = "refused";
    const hasLost = code === "condition-failed" && write.command.document?.action === "update";
    if (hasLost && write.outcome !== "done") write.outcome = "refused";
    else if (hasLost) report("nothing-takes-effect-twice", `${described(write)} is done, and was told to run again`);
    if (code === "idempotency-mismatch") report("a-retry-is-the-same-write", `${described(write)} was told ${code}`);
    if (code === "outcome-unknown")
      report(
        "no-outcome-is-needlessly-unknown",
        `${described(write)}, attempt ${number}, although no receipt was lost`,
        mayRefuseRetries(world) && "receipts-lost",
      );
    return hasLost || code === "exists" || code === "outcome-unknown";
  }

  #owns(member: string, { bucket, key }: Place): boolean {
    const { world } = this.stage;
    return world.node(member)?.ownsPartition(world.keyOf(bucket, key).partition) === true;
  }

  #ask(member: string, command: GetCommand | PutCommand, timeoutMs: number): Promise<Message | undefined> {
    return new Promise((resolve) => this.stage.world.request("retrier", member, command, timeoutMs, resolve));
  }
}

export function described({ name, place, firstMs }: NamedWrite): string {
  return `${name} of ${place.bucket}/${place.key} from ${firstMs.toFixed(1)} ms`;
}
