/** Decodes an input's bytes to text, piece by piece. */
import { TextDecoder } from "node:util";
import { utf16Of } from "../../config/typed-text.js";
import { piecesOf } from "./bytes.js";
import { InputError } from "./input-error.js";

export interface TextPiece {
  readonly text: string;
  readonly isLast: boolean;
}

/**
 * Yields the input as text. It is read as UTF-16 if it begins with that encoding's byte order mark, or if every second
 * one of its first four bytes is zero, as in ASCII text that was saved as UTF-16. Otherwise it is read in `encoding`.
 * @throws InputError for bytes that are invalid in the chosen encoding. Guessing another one could store wrong
 * characters.
 */
export async function* textsOf(
  source: AsyncIterable<Buffer>,
  encoding = "utf-8",
  headBytes?: number,
): AsyncGenerator<TextPiece> {
  let decoder: TextDecoder | undefined;
  for await (const { bytes, isLast } of piecesOf(source, headBytes)) {
    decoder ??= new TextDecoder(utf16Of(bytes) ?? encoding, { fatal: true });
    yield { text: decoded(decoder, bytes, isLast), isLast };
  }
}

function decoded(decoder: TextDecoder, bytes: Buffer, isLast: boolean): string {
  try {
    // `stream` is set even for the last bytes, because without it some releases of Node.js read Windows-1252 as
    // Latin-1, and lose the euro sign.
    return decoder.decode(bytes, { stream: true }) + (isLast ? decoder.decode() : "");
  } catch {
    throw new InputError(
      `is not encoded in ${decoder.encoding.toUpperCase()}: save it as UTF-8, or name its encoding, such as --encoding windows-1252 for a spreadsheet's CSV`,
    );
  }
}
