/**
 * A *run* is one bulk change, with all its steps and repeats. The idempotency key of each item's write is derived from
 * the run's name. Replicas remember those keys for only ten minutes, so a run also knows when it began: the run
 * cannot have changed an item whose last write is older than that (I2915).
 */
import { decodeBase64url, encodeBase64url } from "../../base/base64url.js";
import { fail, ok, type Outcome } from "../../base/failure.js";
import { limits } from "../../base/limits.js";
import { utf8Length } from "../../base/names.js";
import type { Primitives } from "../../base/primitives.js";
import { hashedName } from "../../base/hashed-name.js";
import type { Task } from "../../base/task.js";
import { bytesOfText } from "../../merging/record/contents.js";
import { canonicalJson, isJsonList, parseJson } from "../../merging/values/json.js";
import { parsing, QueryProblem } from "../../queries/problem.js";
import { textIn } from "../../queries/query.js";
import type { Environment } from "../environment.js";
import type { SystemRegisters } from "../consensus/system-registers.js";
import type { Prepared } from "./prepare.js";

export interface Run {
  readonly name: string;
  /** The run has written none of the items that lie ahead before this time. */
  readonly sinceMs: number;
  /** Whether an earlier call has had the same idempotency key. */
  readonly isRepeat: boolean;
}

/** What the cluster keeps of a run that has an idempotency key. */
interface RunRecord {
  /** A hash of what the run does. */
  readonly check: string;
  /** The call that has begun the run. */
  readonly runId: string;
  readonly sinceMs: number;
}

const MISMATCH = fail(
  "idempotency-mismatch",
  "this idempotency key was used for another bulk change; give each its own",
);

/** Begins a run, or finds the one that has begun with the request's idempotency key. */
export function* begunRun(
  { primitives, clock, rng }: Environment,
  registers: SystemRegisters,
  { request, query: { given }, scope }: Prepared,
  deadlineAtMs: number,
): Task<Outcome<Run>> {
  const names = parsing(() => [
    keyIn(textIn(given, "idempotencyKey") ?? request.idempotencyKey),
    keyIn(textIn(given, "runId")),
  ]);
  if (!names.ok) return names;
  const [idempotencyKey, runId = `${rng.u32()} ${rng.u32()} ${clock.wallMs()}`] = names.value;
  const name = hashedName(primitives, [request.asker?.name, scope.bucket, scope.key, idempotencyKey ?? runId]);
  const sinceMs = Math.floor(clock.wallMs());
  if (idempotencyKey === undefined) return ok({ name, sinceMs, isRepeat: false });
  const meaning = ["where", "search", "patch", "purge"].map((field) => canonicalJson(given[field] || null));
  const own = { check: hashedName(primitives, [request.action, request.prefix ?? "", meaning]), runId, sinceMs };
  const kept = yield* registers.keepFirst<RunRecord>(`bulk/${name}`, own, deadlineAtMs, sinceMs + limits.bulkMemoryMs);
  if (!kept.ok) return kept;
  if (kept.value.check !== own.check) return MISMATCH;
  return ok({ name, sinceMs: kept.value.sinceMs, isRepeat: kept.value.runId !== runId });
}

function keyIn(key: string | undefined): string | undefined {
  const most = limits.idempotencyKeyBytesMax;
  if (key === undefined || (key !== "" && utf8Length(key) <= most)) return key;
  throw new QueryProblem(`an idempotency key is 1-${most} bytes of UTF-8, not ${utf8Length(key)}`);
}

/** The run as a part of a cursor. */
export function runText({ text }: Primitives, { name, sinceMs, isRepeat }: Run): string {
  return encodeBase64url(bytesOfText(JSON.stringify([name, sinceMs, isRepeat]), text));
}

export function runIn({ text }: Primitives, encoded: string): Outcome<Run> {
  const bytes = decodeBase64url(encoded);
  const parsed = bytes && parseJson(text.decode(bytes, 0, bytes.length));
  const [name, sinceMs, isRepeat] = parsed?.ok === true && isJsonList(parsed.value) ? parsed.value : [];
  if (typeof name === "string" && typeof sinceMs === "number" && typeof isRepeat === "boolean")
    return ok({ name, sinceMs, isRepeat });
  return fail("bad-parameter", "the cursor is not one that a bulk change gave; start again without it");
}
