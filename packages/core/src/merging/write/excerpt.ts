/**
 * The members of a stored JSON object that a patch names. The patch is applied to these alone, and the result is spliced
 * into the stored bytes. So the rest of a document is never parsed, printed or compared (I2920, decision 129).
 *
 *     stored    {"name":"pen","stock":{"rome":1,"oslo":2},"lines":[…]}
 *     patch     {"stock":{"oslo":3}}
 *     excerpt   {"stock":{"oslo":2}}
 */
import { isUtf8, type TextCodec } from "../../base/bytes.js";
import { endOfObject, endOfValue, INVALID, OPEN_OBJECT } from "../../base/json-bytes.js";
import { setMember } from "../../base/members.js";
import { bytesOfText } from "../record/contents.js";
import { isJsonObject, memberOf, parseJson, printJson, type Json, type JsonObject } from "../values/json.js";
import { MERGE_PATCH_TYPE, type Patch } from "../values/patch.js";
import type { RulesAt } from "../values/rules.js";

/** What a patch names in one object. A member without an entry of its own is named as a whole. */
interface Named {
  readonly members: Map<string, Named | undefined>;
  /** Whether the patch may remove a member. The change record then needs its position among all of them. */
  removes: boolean;
}

/** An object or a member in the stored bytes, from `start` up to `end`. */
interface Span {
  readonly start: number;
  readonly end: number;
}

interface StoredObject extends Span {
  /** The named members that the object has, in their order. */
  readonly members: ReadonlyMap<string, StoredMember>;
  /** The names of all its members, if the patch may remove one. */
  readonly names: readonly string[] | undefined;
}

interface StoredMember extends Span {
  readonly valueStart: number;
  /** Set if the value is an object of which the patch names only a part. */
  readonly object: StoredObject | undefined;
}

const LINE_FEED = 0x0a;
const COMMA = Uint8Array.of(0x2c);

export class Excerpt {
  /** How many bytes must be decoded for this excerpt: the named values, and the names beside them. */
  weight = 0;
  #root: StoredObject | undefined;
  #value: JsonObject | undefined;

  private constructor(
    private readonly bytes: Uint8Array,
    private readonly text: TextCodec,
  ) {}

  /**
   * Undefined if the whole value must be parsed: the patch names the value itself, or the bytes are not one valid
   * object without white space. `rules` are those of the whole value.
   */
  static of(bytes: Uint8Array, patch: Patch, rules: RulesAt, text: TextCodec): Excerpt | undefined {
    const named = namedBy(patch);
    if (named === undefined || bytes[0] !== OPEN_OBJECT || rules.rule !== undefined) return undefined;
    const excerpt = new Excerpt(bytes, text);
    excerpt.#root = excerpt.#find(0, named, rules, 0);
    const end = bytes.at(-1) === LINE_FEED ? bytes.length - 1 : bytes.length;
    return excerpt.#root?.end === end && isUtf8(text, bytes) ? excerpt : undefined;
  }

  /** The named members. Where the patch may remove one, the others stand beside it as `null`. */
  get value(): JsonObject {
    return (this.#value ??= this.#parse(this.#root as StoredObject));
  }

  /** The stored bytes, with `next` in the place of {@link value}. */
  spliced(next: JsonObject): Uint8Array {
    const root = this.#root as StoredObject;
    const pieces: Uint8Array[] = [];
    this.#splice(root, this.value, next, pieces);
    pieces.push(this.bytes.subarray(root.end));
    const bytes = new Uint8Array(pieces.reduce((sum, { length }) => sum + length, 0));
    let at = 0;
    for (const piece of pieces) {
      bytes.set(piece, at);
      at += piece.length;
    }
    return bytes;
  }

  #find(start: number, named: Named, rules: RulesAt, depth: number): StoredObject | undefined {
    const { bytes, text } = this;
    const members = new Map<string, StoredMember>();
    const names = named.removes ? ([] as string[]) : undefined;
    const end = endOfObject(bytes, start, depth, (from, valueStart) => {
      const written = text.decode(bytes, from + 1, valueStart - 2);
      const name = written.includes("\\") ? (JSON.parse(`"${written}"`) as string) : written;
      names?.push(name);
      this.weight += valueStart - from;
      if (!named.members.has(name)) return endOfValue(bytes, valueStart, depth + 1);
      // If a name is repeated, its last value counts, and a removal would bring the first one back.
      if (members.has(name)) return INVALID;
      const inner = named.members.get(name);
      const below = rules.below(name);
      // A merge rule may treat an object as one value, which the change record then needs whole.
      const isPart = inner !== undefined && bytes[valueStart] === OPEN_OBJECT && below.rule === undefined;
      const object = isPart ? this.#find(valueStart, inner, below, depth + 1) : undefined;
      const valueEnd = isPart ? (object?.end ?? INVALID) : endOfValue(bytes, valueStart, depth + 1);
      if (!isPart) this.weight += valueEnd - valueStart;
      members.set(name, { start: from, end: valueEnd, valueStart, object });
      return valueEnd;
    });
    return end === INVALID ? undefined : { start, end, members, names };
  }

  #parse({ members, names }: StoredObject): JsonObject {
    const value = {};
    for (const name of names ?? []) setMember(value, name, null);
    for (const [name, { valueStart, end, object }] of members) {
      const parsed = object ? { value: this.#parse(object) } : parseJson(this.text.decode(this.bytes, valueStart, end));
      setMember(value, name, (parsed as { value: Json }).value);
    }
    return value;
  }

  /** Adds the bytes of one object to `pieces`: its stored members with their changes, and then the new ones. */
  #splice({ start, end, members }: StoredObject, old: JsonObject, next: JsonObject, pieces: Uint8Array[]): void {
    const { bytes, text } = this;
    const count = pieces.push(bytes.subarray(start, start + 1));
    const add = (piece: Uint8Array): void => {
      if (pieces.length > count) pieces.push(COMMA);
      pieces.push(piece);
    };
    let unnamedFrom = start + 1;
    const addUnnamed = (to: number): void => {
      if (to > unnamedFrom) add(bytes.subarray(unnamedFrom, to));
    };
    for (const [name, member] of members) {
      addUnnamed(member.start - 1);
      unnamedFrom = member.end + 1;
      const was = old[name];
      const is = memberOf(next, name);
      if (is === undefined) continue;
      add(bytes.subarray(member.start, is === was ? member.end : member.valueStart));
      if (is === was) continue;
      if (member.object === undefined) pieces.push(bytesOfText(printJson(is), text));
      else this.#splice(member.object, was as JsonObject, is as JsonObject, pieces);
    }
    addUnnamed(end - 1);
    for (const name of Object.keys(next))
      if (!Object.hasOwn(old, name)) add(bytesOfText(`${printJson(name)}:${printJson(next[name] as Json)}`, text));
    pieces.push(bytes.subarray(end - 1, end));
  }
}

/** Undefined if the patch names the whole value. */
function namedBy(patch: Patch): Named | undefined {
  if (patch.type === MERGE_PATCH_TYPE) return namedByMerge(patch.value);
  const root: Named = { members: new Map(), removes: false };
  for (const operation of patch.operations) {
    if (operation.names.length === 0) return undefined;
    addPath(root, operation.names, operation.verb === "rename");
    if (operation.verb === "rename") addPath(root, operation.to, false);
  }
  return root;
}

function namedByMerge(patch: Json): Named | undefined {
  if (!isJsonObject(patch)) return undefined;
  const named: Named = { members: new Map(), removes: false };
  for (const name of Object.keys(patch)) {
    named.members.set(name, namedByMerge(patch[name] as Json));
    named.removes ||= patch[name] === null;
  }
  return named;
}

function addPath(named: Named, [name = "", ...rest]: readonly string[], removes: boolean): void {
  const { members } = named;
  if (rest.length === 0) {
    members.set(name, undefined);
    named.removes ||= removes;
    return;
  }
  if (!members.has(name)) members.set(name, { members: new Map(), removes: false });
  const inner = members.get(name);
  if (inner !== undefined) addPath(inner, rest, removes);
}
