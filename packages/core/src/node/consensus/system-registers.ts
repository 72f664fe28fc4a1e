/** Small JSON records that nodes keep for themselves, as registers of the system bucket. */
import { ok, type Outcome } from "../../base/failure.js";
import { idOf } from "../../base/key-id.js";
import { SYSTEM_BUCKET } from "../../base/names.js";
import type { Primitives } from "../../base/primitives.js";
import { waitFor, type Task } from "../../base/task.js";
import type { Ballot } from "../../consensus/ballot.js";
import { WRITE } from "../../consensus/functions.js";
import type { Answer, Seen } from "../../consensus/operation.js";
import { bytesOfText } from "../../merging/record/contents.js";
import type { RegisterAccess } from "./api.js";

export interface Kept<T> {
  readonly value: T;
  readonly version: Ballot;
}

export class SystemRegisters {
  constructor(
    private readonly registers: RegisterAccess,
    private readonly primitives: Primitives,
  ) {}

  *read<T>(key: string, deadlineAtMs: number): Task<Outcome<Kept<T> | undefined>> {
    const seen = yield* waitFor<Outcome<Seen>>(`the record ${key}`, (done) =>
      this.registers.read(this.#idOf(key), deadlineAtMs, done),
    );
    if (!seen.ok) return seen;
    const { value, version } = seen.value.content;
    return ok(
      value && { value: JSON.parse(this.primitives.text.decode(value.bytes, 0, value.bytes.length)) as T, version },
    );
  }

  /**
   * Replaces the record `old`, or with undefined creates one. An undefined `value` deletes it. The result is false if
   * the record is not `old` any more. That can also be this write's own doing, if it was sent twice.
   */
  *replace<T>(
    key: string,
    old: Kept<T> | undefined,
    value: T | undefined,
    deadlineAtMs: number,
    expiresAtMs?: number,
  ): Task<Outcome<boolean>> {
    const bytes = value === undefined ? undefined : bytesOfText(JSON.stringify(value), this.primitives.text);
    const argument = {
      condition: { match: old && [old.version], noneMatch: old === undefined ? ("any" as const) : undefined },
      value: bytes && { bytes, contentType: "application/json", expiresAtMs, writer: undefined },
    };
    const answer = yield* waitFor<Outcome<Answer>>(`the record ${key}`, (done) =>
      this.registers.run(this.#idOf(key), { function: WRITE, argument }, deadlineAtMs, done),
    );
    const failure = answer.ok ? answer.value.kind === "refused" && answer.value.failure : answer.failure;
    if (!failure || failure.code === "exists" || failure.code === "condition-failed") return ok(!failure);
    // The client's own write has not begun.
    return { ok: false, failure: { ...failure, effect: "none" } };
  }

  /** Stores `value` unless the key has one, and returns the one that it has then. */
  *keepFirst<T>(key: string, value: T, deadlineAtMs: number, expiresAtMs: number): Task<Outcome<T>> {
    const stored = yield* this.replace(key, undefined, value, deadlineAtMs, expiresAtMs);
    if (!stored.ok || stored.value) return stored.ok ? ok(value) : stored;
    const kept = yield* this.read<T>(key, deadlineAtMs);
    return kept.ok ? ok(kept.value?.value ?? value) : kept;
  }

  #idOf(key: string): Uint8Array {
    return idOf(this.primitives, SYSTEM_BUCKET, key, "consistent");
  }
}
