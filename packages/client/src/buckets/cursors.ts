/** The `cursor` of a list's results, and the option that continues behind one (I990). The format is in core's ordering/list-cursor.ts. */
import { bareCursor, boundCursor, FOREIGN_CURSOR, sharedLimits, type ListName } from "@kvorum/core/client";
import { ValidationError } from "../errors.js";

/** A result of a list. It is declared as a class, because TypeScript then knows that a spread leaves the getter out. */
export declare class WithCursor {
  /**
   * Pass it as the option `cursor` to continue behind this result, also in another process, over HTTP or on the command line. It is
   * URL-safe and does not expire. In `entries` and `range` it is not enumerable, so a spread and `JSON.stringify` leave it out.
   */
  get cursor(): string;
}

const CURSOR = Symbol("cursor");

/** Computes the cursor on demand, because a long scan needs none. All results share it, and so keep their hidden classes. */
const property: PropertyDescriptor & ThisType<{ [CURSOR]: () => string }> = {
  configurable: true,
  get() {
    return this[CURSOR]();
  },
  // Programs for earlier releases may add a field of this name.
  set(value: unknown) {
    Object.defineProperty(this, "cursor", { value, writable: true, enumerable: true });
  },
};

/** Without a `list`, the node has bound the cursor. */
export function withCursor<T extends object>(
  result: T,
  list: ListName | undefined,
  bare: () => string,
): T & WithCursor {
  // A find's cursor has come with its result. No earlier release had `find`, so it can be a field that reaches a page in JSON.
  if (list === undefined) return Object.assign(result, { cursor: bare() });
  Object.defineProperty(result, CURSOR, { value: () => boundCursor(list, bare()) });
  return Object.defineProperty(result, "cursor", property) as T & WithCursor;
}

/**
 * The cursor of a list's first page. The client sends the bare form, which members of release 0.3 read too. Without a `list`, the node checks it.
 * @throws ValidationError if the cursor is not one of this list.
 */
export function startOf(list: ListName | undefined, cursor: unknown): string | undefined {
  if (cursor === undefined || cursor === null || cursor === "") return undefined;
  // A member closes the connection on a huge message.
  const text = typeof cursor === "string" && cursor.length <= sharedLimits.smallFrameBytesMax ? cursor : undefined;
  const bare = text && list ? bareCursor(list, text) : text;
  if (bare === undefined) throw new ValidationError("bad-parameter", FOREIGN_CURSOR);
  return bare;
}
