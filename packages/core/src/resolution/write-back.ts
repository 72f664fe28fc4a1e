/**
 * What a decision about a key writes: the bytes, the content type and the expiry (SPEC, I237). The rules, the command
 * line, its dialog and the console all ask here. They pass the versions that they showed, because the node may no
 * longer have those when the decision arrives.
 */
import { withLineEndsOf, withPlainLineEnds } from "./line-ends.js";

/** Bytes as the JSON documents of the HTTP API carry them. */
export interface EncodedValue {
  readonly value: string;
  readonly encoding: "utf8" | "base64";
}

export interface ShownVersion extends EncodedValue {
  readonly contentType: string;
  /** Milliseconds since the epoch; undefined if the version stays. */
  readonly expires?: number | undefined;
  readonly deleted?: boolean;
}

/** `from` is the place of a version among those that were shown. */
export type Choice =
  /** That version as it is. */
  | { readonly kind: "take"; readonly from: number }
  /** A text from an editor that began with that version. Editors don't keep line ends. */
  | { readonly kind: "edit"; readonly from: number; readonly text: string }
  /** JSON that was made of all versions, and is laid out as that one. */
  | { readonly kind: "merge"; readonly from: number; readonly text: string }
  /** Exactly these bytes. */
  | ({ readonly kind: "value" } & EncodedValue);

export interface WrittenValue extends EncodedValue {
  readonly contentType: string;
  /** Milliseconds since the epoch; null: never. Left out for a key's first value, which gets the TTL of its bucket. */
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

/** The document as programs read it, of a conflict that has a delete and several values. */
export function choiceOfDocument(reading?: {
  readonly value?: string;
  readonly isDocument: boolean;
}): Choice | undefined {
  const text = reading?.isDocument === true ? reading.value : undefined;
  return text === undefined ? undefined : { kind: "merge", from: 0, text };
}

const TEXT = "text/plain; charset=utf-8";

/** A value that comes from `sources`: it has the type that they share, or else `otherType`. */
function made({ value, encoding }: EncodedValue, sources: readonly ShownVersion[], otherType: string): WrittenValue {
  const [first] = sources;
  if (first === undefined) return { value, encoding, contentType: otherType };
  const isShared = sources.every(({ contentType }) => contentType === first.contentType);
  const contentType = isShared ? first.contentType : otherType;
  return { value, encoding, contentType, expires: lastExpiry(sources) ?? null };
}

/** When a value that was made of these versions expires: with the last of them. Undefined if one of them stays. */
export function lastExpiry(versions: readonly Pick<ShownVersion, "expires">[]): number | undefined {
  const last = Math.max(...versions.map(({ expires }) => expires ?? Infinity));
  return Number.isFinite(last) ? last : undefined;
}
