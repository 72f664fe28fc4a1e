/**
 * Converts between the values that an editor shows and the JSON that is stored. With a schema, the two can differ by
 * migrations, defaults and normalized input.
 */
import { withInput } from "../values/codecs/edits/input.js";
import { copyWithOrigins } from "../values/codecs/edits/origins.js";
import { everyPath, type Source } from "../values/codecs/edits/source.js";
import { JSON_TYPE } from "../values/codecs/json-codec.js";
import { schemaOf } from "../values/codecs/merge-aids.js";
import { readWith } from "../values/codecs/rounded.js";
import type { DocumentSteps } from "../kinds/documents/steps.js";

/** The origin of a stored value: the causal context of the read or write that returned it, which the codec is given. */
interface Branch {
  readonly context: string;
}

export class EditorValues<T> {
  /**
   * Caches decoded values by the identity of their bytes. A schema may have random defaults, such as generated IDs.
   * Decoding again would give those new values, which would look like changes by the user.
   */
  readonly #decoded = new WeakMap<Uint8Array, T>();

  constructor(private readonly steps: DocumentSteps<T>) {}

  /**
   * Decodes a stored value. Later calls with the same array of bytes return the same object, so copy that object before
   * you pass it to the program, which may modify it.
   */
  async decoded(bytes: Uint8Array, { context }: Branch): Promise<T> {
    if (this.#decoded.has(bytes)) return this.#decoded.get(bytes) as T;
    const value = await this.steps.decoded(
      { bytes, contentType: JSON_TYPE, version: context },
      this.steps.deadline({}),
    );
    this.#decoded.set(bytes, value);
    return value;
  }

  /**
   * Caches a value that was decoded from `bytes` elsewhere, and that the program has already seen. Decoding the bytes
   * again could give other values to the schema's random defaults.
   */
  noteDecoded(bytes: Uint8Array, value: T): void {
    this.#decoded.set(bytes, value);
  }

  /**
   * Returns what the codec needs to encode a later value as an edit of the stored value `bytes`. With a schema, that
   * includes the decoded value that the program was shown, so that the codec can tell the user's changes from the
   * schema's defaults.
   */
  async sourceOf(bytes: Uint8Array, branch: Branch): Promise<Source> {
    return schemaOf(this.steps.codec) === undefined ? { bytes } : { bytes, value: await this.decoded(bytes, branch) };
  }

  /**
   * Encodes a value with the schema's migrations applied and all its defaults filled in, so that two such values differ
   * only by real changes. If `edited` is given, that is the value, and `bytes` is the stored value that it was edited
   * from. Otherwise the value is `bytes` itself.
   */
  async completed(bytes: Uint8Array | undefined, branch: Branch, ...edited: [] | [T]): Promise<Uint8Array> {
    if (edited.length === 1) return this.edited(bytes, branch, edited[0], everyPath);
    if (schemaOf(this.steps.codec) === undefined) return bytes as Uint8Array;
    return this.edited(bytes, branch, await this.decoded(bytes as Uint8Array, branch), everyPath);
  }

  /**
   * Encodes `value`, which is an edit of the stored value `bytes`, without any request to the cluster. A schema's
   * defaults that the user has not changed are normally left out of the result. They are written at the paths that the
   * function `pointers` returns.
   */
  async edited(
    bytes: Uint8Array | undefined,
    branch: Branch,
    value: T,
    pointers?: Source["pointers"],
  ): Promise<Uint8Array> {
    const schema = schemaOf(this.steps.codec);
    if (schema === undefined || bytes === undefined)
      return this.steps.encoded(value, branch.context, this.steps.deadline({}));
    // Copy the value, because encoding may be asynchronous, and the program may modify its value meanwhile.
    const next = copyWithOrigins(value);
    return schema.edit(next, { bytes, value: await this.decoded(bytes, branch), pointers }, readWith(branch.context));
  }

  /**
   * Returns a copy of the stored value `latest`, but with the user's own `input` wherever the two differ only because
   * the schema has normalized that input, for example by trimming a text. So a save does not alter what the user is
   * typing. `saved` is the input in its normalized, stored form, which shows where that has happened.
   */
  async withInput(
    input: T | undefined,
    saved: { readonly bytes: Uint8Array; readonly branch: Branch } | undefined,
    latest: T | undefined,
  ): Promise<T | undefined> {
    const copy = copyWithOrigins(latest);
    if (saved === undefined || latest === undefined || schemaOf(this.steps.codec) === undefined) return copy;
    return withInput(input, await this.decoded(saved.bytes, saved.branch), copy) as T;
  }
}
