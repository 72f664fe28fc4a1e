/**
 * The body of a *save*: a document's new `value` together with its `base`, the value that the writer read and edited.
 * Only the differences between the two count as the writer's changes (decision 106).
 */
import { abridged } from "@kvorum/core";
import { stringEnd, syntaxErrorSuffix } from "@kvorum/core/checks";
import { asBuffer } from "../../../values/value-document.js";
import { ProblemError } from "../problem.js";

export const SAVE_TYPE = "application/vnd.kvorum.save+json";

export interface Save {
  readonly base: Uint8Array;
  readonly value: Uint8Array;
  /**
   * Set if the body has the member `shown`: the document as the writer saw it, after its program had filled in defaults
   * or converted an older format. This is the JSON list `[base, shown]`, from which the key's owner learns that the
   * differences between those two are not the writer's edits.
   */
  readonly start: Uint8Array | undefined;
}

const SPACE = "[ \\t\\r\\n]*";
const OPENING = new RegExp(`^(?:\\xef\\xbb\\xbf)?${SPACE}\\{`);
const NAME = new RegExp(`${SPACE}"([^"]*)"${SPACE}:${SPACE}`, "y");
const ONLY_SPACE = new RegExp(`^${SPACE}$`);

export function isSaveType(contentType: string | undefined): boolean {
  return contentType?.split(";")[0]?.trim().toLowerCase() === SAVE_TYPE;
}

/**
 * Splits the JSON body of a document's save into the new `value`, the `base` that was edited, and the optional `shown`,
 * which is the base as the writer saw it, with defaults filled in. They are sliced out as bytes, so that numbers keep
 * their digits and the JSON its formatting. The key's owner parses them.
 * @throws ProblemError if the body is not an object with these members
 */
export function saveIn(body: Uint8Array): Save {
  // Latin-1 gives one character for each byte, so an index into the text is also an index into the body.
  const text = asBuffer(body).toString("latin1");
  const members = new Map<string, Uint8Array>();
  const malformed = (): ProblemError => {
    const where = body.length === 0 ? "" : syntaxErrorSuffix(asBuffer(body).toString());
    return refusal(where === "" ? "is no object with these members" : `is not JSON${where}`);
  };
  let at = OPENING.exec(text)?.[0].length ?? Infinity;
  do {
    NAME.lastIndex = at;
    const name = NAME.exec(text)?.[1];
    if (name === undefined) throw malformed();
    if (!["base", "shown", "value"].includes(name))
      throw refusal(`has the member ${JSON.stringify(abridged(name, 80))}`);
    if (members.has(name)) throw refusal(`has "${name}" twice`);
    const end = valueEnd(text, NAME.lastIndex);
    const length = text.slice(NAME.lastIndex, end).trimEnd().length;
    if (length === 0) throw malformed();
    members.set(name, body.subarray(NAME.lastIndex, NAME.lastIndex + length));
    at = end + 1;
  } while (text[at - 1] === ",");
  if (text[at - 1] !== "}" || !ONLY_SPACE.test(text.slice(at))) throw malformed();
  const base = members.get("base");
  const value = members.get("value");
  if (base === undefined || value === undefined) throw refusal(`lacks "${base === undefined ? "base" : "value"}"`);
  const shown = members.get("shown");
  const start = shown && Buffer.concat([Buffer.from("["), base, Buffer.from(","), shown, Buffer.from("]")]);
  const where = shown === undefined ? "" : syntaxErrorSuffix(asBuffer(shown).toString());
  if (where !== "") throw refusal(`has a "shown" that is not JSON${where}`);
  return { base, value, start };
}

/**
 * The index of the comma or closing bracket that follows the JSON value which begins at `start`, or the text's length
 * if there is none.
 */
function valueEnd(text: string, start: number): number {
  let depth = 0;
  for (let at = start; at < text.length; at++) {
    const character = text[at];
    if (character === '"') at = stringEnd(text, at) - 1;
    else if (character === "[" || character === "{") depth++;
    else if (character === "," ? depth === 0 : (character === "]" || character === "}") && depth-- === 0) return at;
  }
  return text.length;
}

function refusal(cause: string): ProblemError {
  const shape = '{"base": the value that was read, "value": the new value}';
  return new ProblemError("bad-parameter", `a save is ${shape}, and this body ${cause}`);
}
