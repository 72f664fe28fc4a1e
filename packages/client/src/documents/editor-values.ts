/** Converts between an editor's values and their stored form, which differ if the documents have a schema. */
import { ALL_BELOW } from "../codecs/edits/defaults.js";
import { withInput } from "../codecs/edits/input.js";
import { copyWithOrigins } from "../codecs/edits/origins.js";
import type { Source } from "../codecs/edits/source.js";
import { JSON_TYPE } from "../codecs/json-codec.js";
import { schemaOf } from "../codecs/merge-aids.js";
import { readWith } from "../codecs/rounded.js";
import type { DocumentSteps } from "./steps.js";

/** The read or write that some bytes stem from. */
interface Branch {
  readonly context: string;
}

/** An edit stores the defaults of the paths that rules name. This names them all. */
const everyPath: Source["pointers"] = async () => [ALL_BELOW];

export class EditorValues<T> {
  /** A second decoding would draw the schema's random defaults again, and those would pass for changes. */
  readonly #decoded = new WeakMap<Uint8Array, T>();

  constructor(private readonly steps: DocumentSteps<T>) {}

  /** The program must get a copy of it. */
  async decoded(bytes: Uint8Array, { context }: Branch): Promise<T> {
    if (this.#decoded.has(bytes)) return this.#decoded.get(bytes) as T;
    const value = await this.steps.decoded(
      { bytes, contentType: JSON_TYPE, version: context },
      this.steps.deadline({}),
    );
    this.#decoded.set(bytes, value);
    return value;
  }

  /** Notes a value that was decoded elsewhere, and that the program has seen. */
  noteDecoded(bytes: Uint8Array, value: T): void {
    this.#decoded.set(bytes, value);
  }

  /** For an edit of these bytes. */
  async sourceOf(bytes: Uint8Array, branch: Branch): Promise<Source> {
    return schemaOf(this.steps.codec) === undefined ? { bytes } : { bytes, value: await this.decoded(bytes, branch) };
  }

  /** The stored form of `edited`, or else of `bytes`: migrated, and with all its defaults. */
  async completed(bytes: Uint8Array | undefined, branch: Branch, ...edited: [] | [T]): Promise<Uint8Array> {
    if (edited.length === 1) return this.edited(bytes, branch, edited[0], everyPath);
    if (schemaOf(this.steps.codec) === undefined) return bytes as Uint8Array;
    return this.edited(bytes, branch, await this.decoded(bytes as Uint8Array, branch), everyPath);
  }

  /** The stored form of a value that was made from `bytes`. It needs no request. */
  async edited(
    bytes: Uint8Array | undefined,
    branch: Branch,
    value: T,
    pointers?: Source["pointers"],
  ): Promise<Uint8Array> {
    const schema = schemaOf(this.steps.codec);
    if (schema === undefined || bytes === undefined)
      return this.steps.encoded(value, branch.context, this.steps.deadline({}));
    // The program may go on modifying its value.
    const next = copyWithOrigins(value);
    return schema.edit(next, { bytes, value: await this.decoded(bytes, branch), pointers }, readWith(branch.context));
  }

  /** A copy of `latest`. It has the user's `input` wherever the schema has only tidied that into `saved`. */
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
