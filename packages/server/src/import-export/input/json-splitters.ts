/**
 * Splits JSON input into records as it streams in, so that a file of any size can be read. The records are lines, whole
 * documents, or the items of an array.
 */
import type { TextPlace } from "@kvorum/core/checks";
import { InputError } from "./input-error.js";

/** Receives the text of one record, and the line and column at which it begins in the input. */
type OnRecord = (json: string, start: TextPlace) => void;

export interface JsonSplitter {
  /** Whether the records are lines. Then a malformed record does not prevent reading the next one. */
  readonly isByLine: boolean;
  /**
   * The number of characters that are buffered, mainly those of the record that has not ended yet. Callers refuse the
   * input if it grows too large, so that a missing bracket or line end cannot fill the memory.
   */
  readonly pending: number;
  push(text: string, isLast: boolean, onRecord: OnRecord): void;
}

const STRING = String.raw`"(?:[^"\\]|\\.)*"`;
const objectWith = (part: string): string => String.raw`\{(?:[^{}"]|${part})*\}`;
/**
 * The pattern of a JSON object with up to three levels of nesting, used to skip the fields before `Items` when the
 * response of a DynamoDB scan is recognized. Three levels are enough for its field `ConsumedCapacity`.
 */
const OBJECT = objectWith(`${STRING}|${objectWith(`${STRING}|${objectWith(STRING)}`)}`);
/**
 * The pattern of any one of the fields that the response of a DynamoDB scan has beside `Items`. It is needed to
 * recognize such a response, because `jq -S` and some SDKs write these fields before `Items`.
 */
const BESIDE_ITEMS = String.raw`"(?:Count|ScannedCount)"\s*:\s*\d+|"(?:ConsumedCapacity|LastEvaluatedKey|NextToken|\$metadata)"\s*:\s*(?:null|${STRING}|${OBJECT})`;
const ITEMS = String.raw`"Items"\s*:\s*\[\s*(?:\]\s*(?:\}|,\s*(?:${BESIDE_ITEMS}))|\{\s*${STRING}\s*:\s*\{\s*"(?:[SNB]S?|[ML]|BOOL|NULL)")`;
/**
 * Matches the start of a wrapper: an object whose records are in a list, as `aws dynamodb scan`, `aws dynamodb query`
 * and `kvorum export --json` print it. The pattern is strict, because a user's own record may have a field `Items` too.
 */
const WRAPPER = new RegExp(
  String.raw`^\{\s*(?:(?:(?:${BESIDE_ITEMS})\s*,\s*)*${ITEMS}|"bucket"\s*:\s*"[^"]*"\s*,\s*"entries"\s*:\s*\[)`,
);

/**
 * Chooses how to split the input into JSON records, by looking at `head`, the text at its start. `isLast` says that
 * `head` is the whole input. Undefined if the input does not look like JSON.
 */
export function splitterFor(head: string, isLast: boolean, onNote: (note: string) => void): JsonSplitter | undefined {
  const text = head.trimStart();
  if (WRAPPER.test(text)) return new JsonDocuments(2, onNote);
  if (/^\[\s*(?:[{\]]|$)/.test(text)) return new JsonDocuments(1, onNote);
  const [first = "", ...others] = text.split(/\n\s*/, 10).map((line) => line.trimEnd());
  const hasLines = others.some((line) => /^\{\s*".*\}$/.test(line));
  // An input whose first line is not an object still counts as JSON lines if one of the next lines is an object. The
  // first line is then reported as one invalid record, and the others can be imported.
  if (!first.startsWith("{"))
    return hasLines
      ? new JsonLines()
      : first.startsWith("[") && isJson(text)
        ? new JsonDocuments(1, onNote)
        : undefined;
  const isByLine =
    others.length === 0 && !isLast
      ? !/\}\s*\{/.test(first)
      : isJson(first) || (/\n\{/.test(text) && hasLines && !/(?:^\{|\},|\[)$/.test(first));
  return isByLine ? new JsonLines() : new JsonDocuments(0, onNote);
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/**
 * Splits JSON lines at line feeds only. `node:readline` is not used, because it also splits at U+2028, which JSON
 * strings may contain.
 */
class JsonLines implements JsonSplitter {
  readonly isByLine = true;
  #rest = "";
  #line = 0;

  get pending(): number {
    return this.#rest.length;
  }

  push(text: string, isLast: boolean, onRecord: OnRecord): void {
    const lines = text.split("\n");
    lines[0] = this.#rest + lines[0];
    this.#rest = isLast ? "" : (lines.pop() as string);
    for (const line of lines) {
      this.#line++;
      // `trim` also removes the byte order marks that concatenated files have in the middle.
      const json = line.trim();
      if (json !== "") onRecord(json, { line: this.#line, column: line.replace(/^\ufeff/, "").search(/\S/) + 1 });
    }
  }
}

/**
 * Splits a sequence of JSON documents with any layout. `recordDepth` says what the records are: with 0 the documents
 * themselves, with 1 the items of top-level arrays, and with 2 the items of a list inside each document, such as
 * `Items` in the response of a DynamoDB scan ({@link WRAPPER}).
 */
class JsonDocuments implements JsonSplitter {
  readonly isByLine = false;
  #depth = 0;
  #line = 1;
  #column = 0;
  #isInString = false;
  #isEscaped = false;
  #isInList: boolean;
  /** The line in which the current record began; 0 between records. */
  #recordLine = 0;
  #recordColumn = 0;
  #record = "";
  /**
   * The text of the current top-level document, without its records and white space. From it the splitter learns
   * whether a list that opens is the one with the records, such as `Items`, and whether a DynamoDB scan's response says
   * that more pages follow.
   */
  #wrapper = "";

  constructor(
    readonly recordDepth: 0 | 1 | 2,
    readonly onNote: (note: string) => void,
  ) {
    this.#isInList = recordDepth === 0;
  }

  get pending(): number {
    return this.#record.length + this.#wrapper.length;
  }

  push(text: string, isLast: boolean, onRecord: OnRecord): void {
    let from = 0;
    const end = (at: number): void => {
      onRecord((this.#record + text.slice(from, at)).trimEnd(), { line: this.#recordLine, column: this.#recordColumn });
      this.#record = "";
      this.#recordLine = 0;
    };
    for (let at = 0; at < text.length; at++) {
      const character = text[at] as string;
      this.#column++;
      if (this.#isInString) this.#inString(character);
      else if (character === "\n") {
        this.#line++;
        this.#column = 0;
      } else if (character > " " && character !== "\ufeff") {
        if (this.#isInList && this.#depth === this.recordDepth) {
          if (character === "," || character === "]") {
            if (this.#recordLine > 0) end(at);
            if (character === ",") continue;
            this.#isInList = false;
          } else if (this.#recordLine === 0) {
            this.#recordLine = this.#line;
            this.#recordColumn = this.#column;
            from = at;
          }
        }
        if (this.#step(character)) end(at + 1);
      }
    }
    if (this.#recordLine > 0) this.#record += text.slice(from);
    if (isLast) this.#finish();
  }

  #inString(character: string): void {
    if (character === "\n") throw this.#syntaxError("a string does not end");
    if (this.#recordLine === 0) this.#wrapper += character;
    if (this.#isEscaped) this.#isEscaped = false;
    else if (character === "\\") this.#isEscaped = true;
    else if (character === '"') this.#isInString = false;
  }

  /**
   * Tracks the nesting depth for one character that is neither white space nor inside a string. Returns whether it is
   * the bracket or brace that closes a record.
   */
  #step(character: string): boolean {
    if (this.#depth === 0) {
      if (character !== (this.recordDepth === 1 ? "[" : "{")) {
        throw this.#syntaxError(`an unexpected ${JSON.stringify(character)} after the end of a document,`);
      }
      this.#wrapper = "";
    }
    if (this.#recordLine === 0) this.#wrapper += character;
    if (character === '"') this.#isInString = true;
    else if (character === "{" || character === "[") {
      if (++this.#depth === this.recordDepth) this.#isInList = /(?:^|"Items":|"entries":)\[$/.test(this.#wrapper);
    } else if (character === "}" || character === "]") {
      if (--this.#depth === this.recordDepth) return this.#recordLine > 0;
      if (this.#depth < this.recordDepth && this.#recordLine > 0) throw this.#syntaxError('an unexpected "}"');
    }
    return false;
  }

  #syntaxError(what: string): InputError {
    return new InputError(`is not JSON: ${what} at line ${this.#line}, column ${this.#column}`);
  }

  #finish(): void {
    if (this.#depth > 0) throw new InputError(`is cut off: its JSON is not complete at the end, in line ${this.#line}`);
    if (/"LastEvaluatedKey":\{|"NextToken":"/.test(this.#wrapper)) {
      this.onNote("is not the last page of its scan: the table has more items");
    }
  }
}
