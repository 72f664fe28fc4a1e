/**
 * The `cursor` that each result of a list has, and the option `cursor` that continues the list after such a result
 * (I990). A *bare* cursor is only a position. A *bound* cursor, which programs get, also has a checksum of its list's
 * parameters, so that it is rejected in another list. The format is in core's ordering/list-cursor.ts.
 */
import { bareCursor, boundCursor, FOREIGN_CURSOR, sharedLimits, type ListName } from "@kvorum/core/client";
import { ValidationError } from "../base/errors.js";

/**
 * A result of a list, with its cursor. It is declared as a class, because TypeScript then knows that spreading a result
 * (`{ ...result }`) does not copy the getter `cursor`.
 */
export declare class WithCursor {
  /**
   * Pass this as the option `cursor` to continue the list after this result, even in another process, over HTTP or on
   * the command line. It is URL-safe and does not expire. On the results of `entries` and `range` the property is not
   * enumerable, so a spread and `JSON.stringify` leave it out.
   */
  get cursor(): string;
}

const CURSOR = Symbol("cursor");

/**
 * The descriptor of the property `cursor` on a list's results. It computes the cursor only when the property is read,
 * because most results of a long scan never need theirs. The results share this one descriptor, so that V8 keeps one
 * hidden class for them.
 */
const property: PropertyDescriptor & ThisType<{ [CURSOR]: () => string }> = {
  configurable: true,
  get() {
    return this[CURSOR]();
  },
  // A program that was written before results had cursors may assign its own field `cursor` to a result, and that must
  // keep working.
  set(value: unknown) {
    Object.defineProperty(this, "cursor", { value, writable: true, enumerable: true });
  },
};

/**
 * Adds the property `cursor` to a list's result. `bare` computes the result's position. The cursor is that position
 * plus a checksum of the list's parameters (`list`), so that another list rejects it. For a find, `list` is undefined,
 * because the node has already added the checksum.
 */
export function withCursor<T extends object>(
  result: T,
  list: ListName | undefined,
  bare: () => string,
): T & WithCursor {
  // The node sends a find's cursor with each result, so there is nothing to compute lazily. That cursor is an ordinary,
  // enumerable field. In other lists it is not enumerable, so that programs which were written before results had
  // cursors see no new field when they copy or serialize a result.
  if (list === undefined) return Object.assign(result, { cursor: bare() });
  Object.defineProperty(result, CURSOR, { value: () => boundCursor(list, bare()) });
  return Object.defineProperty(result, "cursor", property) as T & WithCursor;
}

/**
 * Converts the option `cursor` into the cursor to send for a list's first page. It verifies and removes the checksum
 * that ties the cursor to the list's parameters (`list`). For a find, `list` is undefined, and the node verifies the
 * cursor.
 * @throws ValidationError if the cursor does not belong to this list.
 */
export function startOf(list: ListName | undefined, cursor: unknown): string | undefined {
  if (cursor === undefined || cursor === null || cursor === "") return undefined;
  // Reject an overlong cursor here, because a member would close the connection on such a large message.
  const text = typeof cursor === "string" && cursor.length <= sharedLimits.smallFrameBytesMax ? cursor : undefined;
  const bare = text && list ? bareCursor(list, text) : text;
  if (bare === undefined) throw new ValidationError("bad-parameter", FOREIGN_CURSOR);
  return bare;
}
