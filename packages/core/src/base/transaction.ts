/** What a transaction consists of, and the validation that the client and all APIs share (decision 70). */
import { fail, type FailureCode, type Outcome } from "./failure.js";
import { sharedLimits } from "./limits.js";
import { bucketProblem, contentTypeProblem, keyNamesProblem } from "./names.js";
import { expiresProblem, ttlProblem } from "./ttl.js";

/** The kinds of operation in a transaction. Append only: the wire encodes them by position. */
export const operationKinds = ["get", "check", "put", "delete"] as const;

/**
 * One operation of a transaction, on one key. Every kind may have a condition (`ifVersion` or `ifAbsent`). A `check`
 * consists of nothing but its condition.
 */
export interface Operation {
  readonly op: (typeof operationKinds)[number];
  readonly bucket: string;
  readonly key: string;
  /** The sort key, in an ordered bucket. It defaults to the empty string. */
  readonly sort?: string | undefined;
  /** A condition: the version that the key's value must have, as text. `*` accepts any version. */
  readonly ifVersion?: string | undefined;
  /** A condition: the key must have no value. */
  readonly ifAbsent?: boolean | undefined;
  /**
   * The value to write. This and the following fields are only for a `put`. With neither a TTL nor an expiry, the
   * bucket's TTL applies.
   */
  readonly value?: Uint8Array | undefined;
  readonly contentType?: string | undefined;
  readonly ttlSeconds?: number | undefined;
  /** When the value expires, in milliseconds since the epoch. It is an alternative to `ttlSeconds`. */
  readonly expiresAtMs?: number | undefined;
}

/**
 * The result of one operation of a transaction. A `put` returns its new version, a `get` the value that it has found,
 * and a `check` the key's version. All fields are absent if the key has no value.
 */
export interface OperationResult {
  readonly version?: string | undefined;
  /** When the returned version expires, in milliseconds since the epoch. */
  readonly expiresAtMs?: number | undefined;
  readonly value?: Uint8Array | undefined;
  readonly contentType?: string | undefined;
}

export function isWrite({ op }: Operation): boolean {
  return op === "put" || op === "delete";
}

export function valueBytesOf(items: readonly (Operation | OperationResult)[]): number {
  return items.reduce((sum, { value }) => sum + (value?.length ?? 0), 0);
}

/** An error that names the operation by its index. */
export function operationFailure(index: number, problem: string, code: FailureCode = "bad-parameter"): Outcome<never> {
  return fail(code, `operation ${index}: ${problem}`);
}

/**
 * Validates a transaction without reading its keys. Returns the failure, or undefined if it is valid. `isOrdered` tells
 * whether a bucket is ordered. Only a node knows that, so a client leaves it out.
 */
export function transactionRefusal(
  operations: readonly Operation[],
  valueBytesMax: number,
  isOrdered?: (bucket: string) => boolean,
): Outcome<never> | undefined {
  const { transactionKeysMax, transactionBytesMax } = sharedLimits;
  if (operations.length === 0 || operations.length > transactionKeysMax)
    return fail("bad-parameter", `a transaction has 1-${transactionKeysMax} operations, not ${operations.length}`);
  const named = new Map<string, number>();
  for (const [index, operation] of operations.entries()) {
    const { bucket, key, sort = "", value } = operation;
    const problem =
      bucketProblem(bucket) ?? keyNamesProblem(operation, isOrdered?.(bucket)) ?? operationProblem(operation);
    if (problem !== undefined) return operationFailure(index, problem);
    if (value !== undefined && value.length > valueBytesMax)
      return operationFailure(
        index,
        `the value is ${value.length} bytes, and the limit is ${valueBytesMax}`,
        "too-large",
      );
    // Detect two operations on the same key. In an ordered bucket, a missing sort key and the empty sort key name
    // the same item. In any other bucket the two are not treated as equal, because a sort key is refused there later,
    // with its own error.
    const name = JSON.stringify([bucket, key, isOrdered?.(bucket) === false ? operation.sort : sort]);
    const earlier = named.get(name);
    if (earlier !== undefined)
      return operationFailure(index, `operation ${earlier} has the same key; a transaction names each key once`);
    named.set(name, index);
  }
  const bytes = valueBytesOf(operations);
  if (bytes <= transactionBytesMax) return undefined;
  return fail("too-large", `the values of the transaction are ${bytes} bytes, and the limit is ${transactionBytesMax}`);
}

type Unnamed = Omit<Operation, "bucket" | "key">;

/** What is wrong with a transaction's operation, apart from its bucket, key and sort key. Undefined if it is valid. */
export function operationProblem(operation: Unnamed): string | undefined {
  return conditionProblem(operation) ?? valueProblem(operation);
}

function conditionProblem({ op, ifVersion, ifAbsent = false }: Unnamed): string | undefined {
  if (ifVersion !== undefined && ifAbsent) return "a key cannot both have a version and be absent; give one condition";
  if (op === "check" && ifVersion === undefined && !ifAbsent) return "a check needs a condition: a version, or absence";
  return undefined;
}

function valueProblem({ op, value, contentType, ttlSeconds, expiresAtMs }: Unnamed): string | undefined {
  if (op !== "put") {
    const hasMore = (value ?? contentType ?? ttlSeconds ?? expiresAtMs) !== undefined;
    return hasMore ? `a ${op} takes no value, content type, TTL or expiry` : undefined;
  }
  if (value === undefined) return "a put needs a value";
  const problemOfType = contentTypeProblem(contentType ?? "");
  if (problemOfType !== undefined) return problemOfType;
  if (expiresAtMs === undefined) return ttlSeconds === undefined ? undefined : ttlProblem(ttlSeconds);
  return ttlSeconds === undefined
    ? expiresProblem(expiresAtMs)
    : "ttl and expires both set the value's expiry: give only one";
}
