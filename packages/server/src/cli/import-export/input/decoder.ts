/** Turns the bytes of an input into text. The encoding is recognised by the content, unless the user names it. */
import { isAscii, isUtf8 } from "node:buffer";
import { TextDecoder } from "node:util";
import { utf16Of } from "../../../config/typed-text.js";
import type { BytePiece } from "./bytes.js";
import { InputError } from "./input-error.js";

/** Stands for bytes that are not UTF-8, so that only their record is refused. No decoded text has half a surrogate pair. */
const DAMAGE = "\udc00";
const ADVICE = "name its encoding, such as --encoding windows-1250";

export function isDamaged(text: string): boolean {
  return /\p{Surrogate}/u.test(text);
}

export const DAMAGED = "is not UTF-8";

export class Decoder {
  /** Undefined: UTF-8. */
  #other: TextDecoder | undefined;
  /** Whether a table may still turn out to be Windows-1252, in which spreadsheets save CSV. */
  #mayBeWindows = false;
  #isFirst = true;
  /** The beginning of a character that the next piece ends. */
  #rest: Buffer = Buffer.alloc(0);

  constructor(
    readonly encoding: string | undefined,
    readonly onNote: (note: string) => void,
  ) {}

  decode({ bytes, isLast }: BytePiece): string {
    const isFirst = this.#isFirst;
    this.#isFirst = false;
    if (isFirst) this.#recognise(bytes);
    const text = this.#other === undefined ? this.#utf8(bytes, isLast) : this.#decodeOther(this.#other, bytes, isLast);
    return isFirst ? text.replace(/^\ufeff+/, "") : text;
  }

  #recognise(head: Buffer): void {
    if (head.toString("hex", 0, 3) === "efbbbf") return;
    const name = utf16Of(head) ?? this.encoding;
    if (name === undefined) this.#mayBeWindows = !/^\s*(\{|\[\s*\{)/.test(head.toString("latin1", 0, 1024));
    else if (new TextDecoder(name).encoding !== "utf-8") this.#other = new TextDecoder(name, { fatal: true });
  }

  #decodeOther(decoder: TextDecoder, bytes: Buffer, isLast: boolean): string {
    try {
      // Without `stream`, some releases of Node.js read Windows-1252 as Latin-1, and lose the euro sign.
      return decoder.decode(bytes, { stream: true }) + (isLast ? decoder.decode() : "");
    } catch {
      throw new InputError(`has bytes that are not ${decoder.encoding}`);
    }
  }

  #utf8(piece: Buffer, isLast: boolean): string {
    const all = this.#rest.length === 0 ? piece : Buffer.concat([this.#rest, piece]);
    const bytes = all.subarray(0, isLast ? all.length : lastCharacterAt(all));
    this.#rest = all.subarray(bytes.length);
    const text = bytes.toString("utf8");
    if (isUtf8(bytes)) {
      this.#mayBeWindows &&= isAscii(bytes);
      return text;
    }
    this.#mayBeWindows &&= !/[\u0080-\ufffc]/.test(text);
    if (this.#mayBeWindows) return this.#windows(all, isLast);
    // Line by line, because other lines may have the replacement character as their own.
    const lines = bytes.toString("latin1").split("\n");
    const lineOf = (line: Buffer): string => (isUtf8(line) ? String(line) : String(line).replaceAll("\ufffd", DAMAGE));
    return lines.map((line) => lineOf(Buffer.from(line, "latin1"))).join("\n");
  }

  /** Any bytes can be read as Windows-1252. Those of other code pages give runs of accents, or signs within words. */
  #windows(bytes: Buffer, isLast: boolean): string {
    this.#other = new TextDecoder("windows-1252");
    const text = this.#decodeOther(this.#other, bytes, isLast);
    if (text.includes("\0")) throw new InputError("is not text: import reads JSON, CSV and TSV, and files with --dir");
    if (/[\u0080-\u009f]|[\u00a1-\uffff]{4}|[a-z][¡-©«¬®-±¶¸¹»-¿³][a-z]/.test(text)) {
      throw new InputError(`is neither UTF-8 nor Windows-1252: ${ADVICE}`);
    }
    const word = /\w{0,20}[\u0080-\uffff]+\w{0,20}/.exec(text)?.[0];
    this.onNote(
      `is not UTF-8, and is read as Windows-1252, as in ${JSON.stringify(word)}; if that is wrong, ${ADVICE}`,
    );
    return text;
  }
}

/** Where a last character of several bytes begins, which may be incomplete; the length if there is none. */
function lastCharacterAt(bytes: Buffer): number {
  for (let at = bytes.length - 1; at >= Math.max(0, bytes.length - 3); at--) {
    const byte = bytes[at] as number;
    if (byte >= 0xc0) return at;
    if (byte < 0x80) break;
  }
  return bytes.length;
}
