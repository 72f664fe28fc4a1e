/**
 * Parses the JSON body of a request, at every API (I510). `JSON.parse` cannot pause, and takes seconds and gigabytes
 * for millions of levels or members. So a body's extent is checked first, and a large one is parsed in pieces.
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

/** More than a valid body can have. */
export interface Extent {
  readonly levels: number;
  /** Of one object, and of one list. */
  readonly members: number;
  readonly elements: number;
  /** Members and elements in the whole body. */
  readonly parts: number;
}

export interface JsonGuard {
  readonly most: Extent;
  /** Throws unless the bytes are UTF-8, and keeps a byte order mark. */
  decode(bytes: Uint8Array): string;
  /** The API's error. */
  refusal(why: keyof Extent | "syntax"): Error;
}

/** `JSON.parse` is quick for all that fits into this many bytes. */
export const JSON_PIECE_BYTES = 32 * 1024;
const CHECKED_AT_ONCE_BYTES = 1024 * 1024;
/** V8 gives an object with a name such as "34" a slot for each smaller number, and so the memory of so many parts. */
const NUMBERED_OBJECT_PARTS = 4;

const QUOTE = 0x22;
const COMMA = 0x2c;
const BACKSLASH = 0x5c;
const OPEN_LIST = 0x5b;
const CLOSE_LIST = 0x5d;
const OPEN_OBJECT = 0x7b;
const CLOSE_OBJECT = 0x7d;

/** Gives what `JSON.parse` gives, or throws the guard's refusal. */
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

/** As itself, or as an escape such as `\u0031`. */
function mayBeDigit(body: Uint8Array, at: number): boolean {
  const byte = body[at] ?? 0;
  return (byte >= 0x30 && byte <= 0x39) || (byte === BACKSLASH && body[at + 4] === 0x33);
}

function closingQuote(body: Uint8Array, opening: number): number {
  let at = opening + 1;
  while (at < body.length && body[at] !== QUOTE) at += body[at] === BACKSLASH ? 2 : 1;
  return at;
}

/** A list or an object that has begun. A small one is left to the piece around it. */
interface Open {
  readonly isList: boolean;
  /** Where the parts begin that are not in `value` yet, and where the last of them begins. */
  from: number;
  last: number;
  value: object | undefined;
  /** The last part, if it was parsed in pieces itself. */
  large: { readonly from: number; readonly to: number; readonly value: unknown } | undefined;
  readonly start: number;
}

/** Only finds the commas at which to cut. Every other byte passes `JSON.parse`, or is a bracket that is checked here. */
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
  // The body is read as the only element of a list.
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

/** `parts`: at least one. `large` takes the place of the only one's value. */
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
