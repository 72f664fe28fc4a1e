/**
 * Computes what to write when a conflict is resolved: the bytes, the content type and the expiry (I237).
 * Automatic rules, the command line, its interactive dialog and the console all use this. They pass the versions that
 * they showed, because the node may no longer have those when the resolution arrives.
 */
import { withLineEndsOf, withPlainLineEnds } from "./line-ends.js";

/** A value's bytes as a string, in the form that the JSON bodies of the HTTP API use. */
export interface EncodedValue {
  readonly value: string;
  readonly encoding: "utf8" | "base64";
}

export interface ShownVersion extends EncodedValue {
  readonly contentType: string;
  /** When the version expires, in milliseconds since the epoch. Undefined if it never does. */
  readonly expires?: number | undefined;
  readonly deleted?: boolean;
}

/**
 * How a person or a rule has resolved a key's conflict. `from` is the index of a version among those that were shown.
 */
export type Choice =
  /** Keep the version `from` unchanged. */
  | { readonly kind: "take"; readonly from: number }
  /**
   * Store a text that a person has edited, starting from the version `from`. An editor does not preserve line endings,
   * so they are restored from that version.
   */
  | { readonly kind: "edit"; readonly from: number; readonly text: string }
  /** Store JSON that was merged from all versions, with the layout and line endings of the version `from`. */
  | { readonly kind: "merge"; readonly from: number; readonly text: string }
  /** Store exactly these bytes. */
  | ({ readonly kind: "value" } & EncodedValue);

export interface WrittenValue extends EncodedValue {
  readonly contentType: string;
  /**
   * When the value expires, in milliseconds since the epoch, or null for never. It is left out if the key had no value
   * before, so that the bucket's TTL applies.
   */
  readonly expires?: number | null;
}

export type WriteBack = WrittenValue | { readonly delete: true };

export function writeBack(shown: readonly ShownVersion[], choice: Exclude<Choice, { kind: "take" }>): WrittenValue;
export function writeBack(shown: readonly ShownVersion[], choice: Choice): WriteBack;
export function writeBack(shown: readonly ShownVersion[], choice: Choice): WriteBack {
  const values = shown.filter(({ deleted }) => deleted !== true);
  if (choice.kind === "value") {
    const same = values.filter(({ value, encoding }) => value === choice.value && encoding === choice.encoding);
    const type = choice.encoding === "utf8" ? TEXT : "application/octet-stream";
    return made(choice, same.length > 0 ? same : values, same.at(-1)?.contentType ?? type);
  }
  const from = shown[choice.from];
  if (choice.kind === "take") {
    if (from === undefined) throw new RangeError(`version ${choice.from + 1} of ${shown.length} was not shown`);
    return from.deleted === true ? { delete: true } : made(from, [from], from.contentType);
  }
  const text = { value: withLineEndsOf(from?.value ?? "", choice.text), encoding: "utf8" } as const;
  if (choice.kind === "merge") return made(text, values, "application/json");
  const plain = withPlainLineEnds(choice.text);
  const same = [from, ...values].find((each) => each?.encoding === "utf8" && withPlainLineEnds(each.value) === plain);
  return same === undefined ? made(text, values, from?.contentType ?? TEXT) : made(same, [same], same.contentType);
}

/**
 * One of the ways in which a person can resolve a conflict between a delete and several values: to keep the merged
 * document. `reading` is the value that applications get when they read the key. Returns undefined if that is not a
 * document.
 */
export function choiceOfDocument(reading?: {
  readonly value?: string;
  readonly isDocument: boolean;
}): Choice | undefined {
  const text = reading?.isDocument === true ? reading.value : undefined;
  return text === undefined ? undefined : { kind: "merge", from: 0, text };
}

const TEXT = "text/plain; charset=utf-8";

/**
 * Completes a value that was made from the versions `sources`. It gets their content type if they all have the same,
 * and otherwise `otherType`. It expires when the last of them would have.
 */
function made({ value, encoding }: EncodedValue, sources: readonly ShownVersion[], otherType: string): WrittenValue {
  const [first] = sources;
  if (first === undefined) return { value, encoding, contentType: otherType };
  const isShared = sources.every(({ contentType }) => contentType === first.contentType);
  const contentType = isShared ? first.contentType : otherType;
  return { value, encoding, contentType, expires: lastExpiry(sources) ?? null };
}

/**
 * The expiry of a value that was made from these versions: the latest of theirs. Undefined if one of them never
 * expires.
 */
export function lastExpiry(versions: readonly Pick<ShownVersion, "expires">[]): number | undefined {
  const last = Math.max(...versions.map(({ expires }) => expires ?? Infinity));
  return Number.isFinite(last) ? last : undefined;
}
