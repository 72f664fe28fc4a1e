/**
 * A placeholder text codec for a `Writer` or `Reader` of a format that contains no strings, so that its caller needs no
 * real codec. Using it to encode or decode a string fails an assertion.
 */
import { broken } from "./assert.js";
import type { TextCodec } from "./bytes.js";

const refuse = (): never => broken("these bytes have no text in them");

export const noText: TextCodec = { encodeInto: refuse, decode: refuse };
