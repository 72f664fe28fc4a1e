/**
 * Parses the JSON body of a request, for every API (I510). `JSON.parse` cannot pause, and takes seconds and gigabytes
 * for millions of nesting levels or members. So a large body is first checked against limits on its structure, and then
 * parsed in pieces.
 */
import { setMember } from "./members.js";

/** Work that may pause at each `yield`. */
export type Steps<T> = Generator<void, T, void>;

export function withoutPause<T>(steps: Steps<T>): T {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}

/**
 * Limits on the structure of a JSON body, chosen so that no valid request exceeds them. `levels` is the nesting depth.
 */
export interface Extent {
  readonly levels: number;
  /** The most members that one JSON object in a request's body may have. */
  readonly members: number;
  /** The most elements that one JSON array in a request's body may have. */
  readonly elements: number;
  /** The most object members and array elements in the whole body together. */
  readonly parts: number;
}

export interface JsonGuard {
  readonly most: Extent;
  /** Decodes UTF-8, and throws for invalid bytes. It must not strip a byte order mark. */
  decode(bytes: Uint8Array): string;
  /** Creates the API's own error for a body that exceeds the named limit, or is not valid JSON. */
  refusal(why: keyof Extent | "syntax"): Error;
}

/**
 * A JSON body up to this size is parsed in one call, because `JSON.parse` is quick for anything so small. A larger one
 * is parsed in pieces of about this size.
 */
export const JSON_PIECE_BYTES = 32 * 1024;
const CHECKED_AT_ONCE_BYTES = 1024 * 1024;
/**
 * To bound the memory that parsing takes, a JSON body may have only a limited number of *parts*: object members and
 * array elements (`Extent.parts`). An object with a numeric member name counts as this many extra parts. For a name
 * such as "34", V8 allocates a slot for each smaller number too, and those slots take about as much memory as the extra
 * parts would.
 */
const NUMBERED_OBJECT_PARTS = 4;

const QUOTE = 0x22;
const COMMA = 0x2c;
const BACKSLASH = 0x5c;
const OPEN_LIST = 0x5b;
const CLOSE_LIST = 0x5d;
const OPEN_OBJECT = 0x7b;
const CLOSE_OBJECT = 0x7d;

/**
 * Parses the JSON body of a request. A large body is parsed in pieces, and this generator yields between them, so that
 * the caller can let other work run. Returns what `JSON.parse` would, or throws the error from `guard.refusal`.
 */
export function* guardedJson(sent: Uint8Array, guard: JsonGuard, pieceBytes = JSON_PIECE_BYTES): Steps<unknown> {
  const body = sent[0] === 0xef && sent[1] === 0xbb && sent[2] === 0xbf ? sent.subarray(3) : sent;
  const isSmall = body.length <= pieceBytes;
  if (!isSmall) yield* checkExtent(body, guard);
  try {
    return isSmall ? JSON.parse(guard.decode(body)) : yield* inPieces(body, guard, pieceBytes);
  } catch {
    throw guard.refusal("syntax");
  }
}

function* checkExtent(body: Uint8Array, guard: JsonGuard): Steps<void> {
  const { most } = guard;
  const open: { room: number; readonly of: "members" | "elements"; isNumbered: boolean }[] = [];
  let parts = 0;
  let isName = false;
  for (let at = 0; at < body.length; yield) {
    for (const end = Math.min(body.length, at + CHECKED_AT_ONCE_BYTES); at < end; at++) {
      const byte = body[at];
      if (byte === QUOTE) {
        const level = isName && mayBeDigit(body, at + 1) ? open.at(-1) : undefined;
        if (level?.isNumbered === false) {
          level.isNumbered = true;
          parts += NUMBERED_OBJECT_PARTS;
        }
        isName = false;
        at = closingQuote(body, at);
      } else if (byte === CLOSE_LIST || byte === CLOSE_OBJECT) open.pop();
      else if (byte === COMMA || byte === OPEN_LIST || byte === OPEN_OBJECT) {
        if (byte !== COMMA) {
          const of = byte === OPEN_LIST ? "elements" : "members";
          if (open.push({ room: most[of], of, isNumbered: false }) > most.levels) throw guard.refusal("levels");
          if (body[at + 1] === CLOSE_LIST || body[at + 1] === CLOSE_OBJECT) continue;
        }
        const level = open[open.length - 1];
        if (level === undefined) throw guard.refusal("syntax");
        if (--level.room < 0) throw guard.refusal(level.of);
        if (++parts > most.parts) throw guard.refusal("parts");
        isName = level.of === "members";
      }
    }
  }
}

/**
 * Whether the character at `at` in a JSON string may be a digit, written either directly or as an escape such as
 * `\u0031`.
 */
function mayBeDigit(body: Uint8Array, at: number): boolean {
  const byte = body[at] ?? 0;
  return (byte >= 0x30 && byte <= 0x39) || (byte === BACKSLASH && body[at + 4] === 0x33);
}

function closingQuote(body: Uint8Array, opening: number): number {
  let at = opening + 1;
  while (at < body.length && body[at] !== QUOTE) at += body[at] === BACKSLASH ? 2 : 1;
  return at;
}

/**
 * A JSON array or object whose closing bracket has not been reached yet, while a large body is being parsed in pieces.
 * If the array or object turns out to be small, it is not parsed separately, but together with the text around it.
 */
interface Open {
  readonly isList: boolean;
  /**
   * The offset in the JSON body of this array's or object's first element or member that has not been parsed into
   * `value` yet. The scan of the body only looks for commas and brackets, and runs ahead. Once it has passed enough
   * text, everything from this offset on is handed to `JSON.parse` as one piece.
   */
  from: number;
  /** The offset in the JSON body of the element or member of this array or object that is being scanned now. */
  last: number;
  value: object | undefined;
  /**
   * Set if the latest element or member of this array or object was so large that it was itself parsed in pieces: its
   * byte range in the JSON body, and its parsed value.
   */
  large: { readonly from: number; readonly to: number; readonly value: unknown } | undefined;
  readonly start: number;
}

/**
 * Parses a large JSON body in pieces of about `pieceBytes`, and yields after each. This code only finds the commas at
 * which to cut. Validation stays complete, because every other byte either goes through `JSON.parse`, or is a bracket
 * that is checked here.
 */
function* inPieces(body: Uint8Array, guard: JsonGuard, pieceBytes: number): Steps<unknown> {
  const text = (from: number, to: number): string => guard.decode(body.subarray(from, to));
  const take = (open: Open, to: number): void => {
    const { from, last, large } = open;
    if (large === undefined) append(open, text(from, to));
    else {
      if (last > from) append(open, text(from, last - 1));
      append(open, `${text(last, large.from)}[]${text(large.to, to)}`, large.value);
    }
    open.from = to + 1;
    open.large = undefined;
  };
  const above: Open[] = [];
  // Treat the whole body as the only element of an imaginary array, so that the top level needs no special case.
  let open = opened(true, -1);
  for (let at = 0; at < body.length; at++) {
    const byte = body[at];
    if (byte === QUOTE) at = closingQuote(body, at);
    else if (byte === OPEN_LIST || byte === OPEN_OBJECT) {
      if (open.large !== undefined) throw new SyntaxError("a comma is missing");
      above.push(open);
      open = opened(byte === OPEN_LIST, at);
    } else if (byte === COMMA) {
      if (at - open.from > pieceBytes || open.large !== undefined) yield take(open, at);
      open.last = at + 1;
    } else if (byte === CLOSE_LIST || byte === CLOSE_OBJECT) {
      const outer = above.pop();
      if (outer === undefined || open.isList !== (byte === CLOSE_LIST)) throw new SyntaxError("a wrong bracket");
      const hasParts = open.large !== undefined || open.last > open.start + 1;
      if (hasParts && at - open.start > pieceBytes) {
        yield take(open, at);
        outer.large = { from: open.start, to: at + 1, value: open.value };
      }
      open = outer;
    }
  }
  if (above.length > 0) throw new SyntaxError("a bracket is missing");
  take(open, body.length);
  return (open.value as unknown[])[0];
}

function opened(isList: boolean, start: number): Open {
  return { isList, start, from: start + 1, last: start + 1, value: undefined, large: undefined };
}

/**
 * Parses `parts`, the JSON text of one or more comma-separated elements or members, and adds them to the array or
 * object `open`. `large` is a value that has been parsed already. If it is given, `parts` has just one element or
 * member, whose value is a placeholder for `large`.
 */
function append(open: Open, parts: string, large?: unknown): void {
  if (parts.trim() === "") throw new SyntaxError("a part is missing");
  if (open.isList) {
    const list = (open.value ??= []) as unknown[];
    for (const element of JSON.parse(`[${parts}]`) as unknown[]) list.push(large ?? element);
  } else {
    const object = (open.value ??= {});
    const members = JSON.parse(`{${parts}}`) as Record<string, unknown>;
    for (const name of Object.keys(members)) setMember(object, name, large ?? members[name]);
  }
}
