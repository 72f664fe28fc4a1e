/**
 * A path as change records see it: its merge rules and its token (decision 62).
 *
 * A *token* is the name of a child node in a change record: the name of an object's member, or the ID of a list
 * element. Some are stored as a digest, written as `#<digest>`. That hides nothing that can be guessed, so readers do not
 * get the tokens of removed paths at all (copies/for-readers.ts).
 *
 * ```
 * path              last token
 * /status           status
 * /lines/sku=pen    "pen"
 * /lines/sku=A-17   #<digest>, because the id is neither a short word nor a small number
 * /password         password
 * /password/old     #<digest>, because it is below a name that suggests a secret
 * ```
 */
import { encodeBase64url } from "../../base/base64url.js";
import { formatDot } from "../../versions/actor.js";
import { JsonNumber } from "../values/decimal.js";
import { canonicalJson, isJsonList, type Json } from "../values/json.js";
import { pointerOf, type PathStep } from "../values/paths.js";
import type { RulesAt } from "../values/rules.js";
import type { Hashing } from "../types.js";
import type { Marks } from "./marks.js";
import { digestOf } from "./sealing.js";

/** The reserved child name (token) under which a change record keeps the entry for the order of a list with ids. */
export const ORDER = "#";

// These patterns decide which tokens are digests. A record's children are looked up in their stored form, so the
// patterns are part of the format, and must not change.
const SECRET_NAME =
  /pass|pwd|secret|token|key|auth(?!or)|credential|session|cookie|salt|hash|seed|pin(?!g)|otp|code|cv[cv]|card|ssn|iban|private|answer|phrase/i;
const ORDINARY_NAME = /^[A-Za-z_$@-]{0,24}\d{0,3}$/;
const ORDINARY_WORDS = /^[A-Za-z\u00c0-\u024f ]{0,16}$/;
const ORDINARY_NUMBER = /^-?(?:\d\.?){1,9}$/;

/**
 * Limits for the cache of digests of field names and IDs. The same ones recur in many writes, and hashing costs more
 * than the rest of an entry.
 */
const RECENT = { countMax: 4_096, charsMax: 64 };
let recent = { by: undefined as unknown, tokens: /* @__PURE__ */ new Map<string, string>() };

export class Trail {
  #token: string | undefined;
  // The next three fields are caches. Without them, each of the many paths below this one would walk up to the root.
  // - `#pointer` is this path as a JSON Pointer.
  // - `#tokens` is this path as a change record spells it, which goes into the salt for the digests of its earlier
  //   values.
  // - `#secrecy` is whether this path is at or below a field whose name suggests a secret, such as `password`.
  #pointer: string | undefined;
  #tokens: string | undefined;
  #secrecy: boolean | undefined;

  /**
   * `step` leads from `parent` to this path. It is undefined for the root, for the order of a list, and for a path that
   * is known only by its `token`, its name in a change record.
   */
  private constructor(
    readonly hashing: Hashing,
    readonly rules: RulesAt,
    readonly parent?: Trail,
    readonly step?: PathStep,
    token?: string,
  ) {
    this.#token = token;
  }

  static root(rules: RulesAt, hashing: Hashing): Trail {
    return new Trail(hashing, rules, undefined, undefined, "");
  }

  below(step: PathStep): Trail {
    return new Trail(this.hashing, this.rules.below(step), this, step);
  }

  belowToken(token: string): Trail {
    return new Trail(this.hashing, this.rules, this, undefined, token);
  }

  get steps(): PathStep[] {
    const above = this.parent?.steps ?? [];
    if (this.step !== undefined) above.push(this.step);
    return above;
  }

  get pointer(): string {
    return (this.#pointer ??= (this.parent?.pointer ?? "") + (this.step === undefined ? "" : pointerOf([this.step])));
  }

  /**
   * The name under which a change record stores this path in its parent: the member's name or the element's ID. If that
   * could be a secret, the token is its digest instead.
   */
  get token(): string {
    if (this.#token !== undefined) return this.#token;
    const step = this.step as PathStep;
    const parent = this.parent as Trail;
    const key = typeof step === "string" ? step : canonicalJson(step.id);
    const isOrdinary =
      typeof step === "string"
        ? ORDINARY_NAME.test(step)
        : !SECRET_NAME.test(step.by ?? "") && isOrdinaryValue(step.id);
    if (isOrdinary && !parent.#isSecret) return (this.#token = key);
    return (this.#token = hiddenToken(key, this.hashing));
  }

  /**
   * The salt for the digest and the secret share of the value that the writes `since` set at this path. Writers that
   * replace that same value get the same salt, so their shares fit together. Any other path or write gives a different
   * salt.
   */
  salt(since: Marks): string {
    return (this.#tokens ??= `${this.parent?.salt([]) ?? ""}${this.token}/`) + since.map(formatDot).join();
  }

  get #isSecret(): boolean {
    if (this.parent === undefined) return false;
    return (this.#secrecy ??= (typeof this.step === "string" && SECRET_NAME.test(this.step)) || this.parent.#isSecret);
  }
}

export function hiddenToken(key: string, hashing: Hashing): string {
  if (recent.by !== hashing.keyedHash || recent.tokens.size === RECENT.countMax)
    recent = { by: hashing.keyedHash, tokens: new Map() };
  const token = recent.tokens.get(key) ?? `#${encodeBase64url(digestOf(key, "", hashing))}`;
  if (key.length <= RECENT.charsMax) recent.tokens.set(key, token);
  return token;
}

/**
 * A change record stores each field of a JSON object under a `token`, which is the field's name or a digest of it.
 * Returns the field's name, or undefined if the token is a digest.
 */
export function nameOfToken(token: string): string | undefined {
  return token.startsWith("#") ? undefined : token;
}

/** Whether an ID consists only of small numbers, short words and the like, and so is its own token. */
function isOrdinaryValue(value: Json): boolean {
  if (typeof value === "string") return ORDINARY_WORDS.test(value) && !SECRET_NAME.test(value);
  if (typeof value === "number" || value instanceof JsonNumber) return ORDINARY_NUMBER.test(String(value));
  if (typeof value === "boolean" || value === null) return true;
  if (isJsonList(value)) return value.length <= 16 && value.every(isOrdinaryValue);
  const members = Object.entries(value);
  return (
    members.length <= 16 &&
    members.every(([name, member]) => ORDINARY_NAME.test(name) && !SECRET_NAME.test(name) && isOrdinaryValue(member))
  );
}
