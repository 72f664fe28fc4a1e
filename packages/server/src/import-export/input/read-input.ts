/**
 * Reads the input of `kvorum import`. It recognizes the compression and the format by the content, so a file and stdin
 * are read alike.
 */
import type { SourceItem } from "../entry.js";
import { InputError, RECORD_CHARS_MAX } from "./input-error.js";
import { JsonReader } from "./json-reader.js";
import { splitterFor } from "./json-splitters.js";
import { TableReader, type TypedColumns } from "./table-reader.js";
import { textsOf } from "./texts.js";

export interface InputOptions extends TypedColumns {
  /**
   * The fields that make up a record's key (`--key`); the whole record is then the value. Without any, records must
   * have the form of an export's lines, such as one with the fields `key` and `value`.
   */
  readonly key?: readonly string[] | undefined;
  /** The fields that make up a record's sort key. */
  readonly sort?: readonly string[] | undefined;
  readonly encoding?: string | undefined;
  /** Receives warnings about the input, each worded to continue a sentence that begins with the input's name. */
  readonly onNote?: (note: string) => void;
  /**
   * How many bytes are collected from the start of the input before any are parsed. Tests lower it, so that a small
   * input is parsed in several chunks.
   */
  readonly headBytes?: number;
  readonly recordCharsMax?: number;
}

/**
 * If the start of the input (normally its first MiB) has at least this many invalid records and no valid one, the input
 * is refused as a whole. It probably has the wrong format, and listing each record would not help.
 */
const BAD_RECORDS_MAX = 20;

/**
 * Parses the input of an import chunk by chunk, and yields the items of each chunk as one array. Their `progress`
 * counts the bytes that were read from `source`.
 * @throws InputError if the input cannot be read any further. No item of the chunk with the problem is yielded. The
 * first chunk normally has 1 MiB, so such an error in a smaller input is found before anything is stored.
 */
export async function* readInput(
  source: AsyncIterable<Buffer>,
  options: InputOptions = {},
): AsyncGenerator<readonly SourceItem[]> {
  const { key = [], sort = [], encoding, onNote = () => {}, headBytes, recordCharsMax = RECORD_CHARS_MAX } = options;
  let progress = 0;
  const counted = async function* (): AsyncGenerator<Buffer> {
    for await (const chunk of source) {
      progress += chunk.length;
      yield chunk;
    }
  };
  let reader: JsonReader | TableReader | undefined;
  for await (const { text, isLast } of textsOf(counted(), encoding, headBytes)) {
    const isFirst = reader === undefined;
    if (reader === undefined) {
      if (text.trim() === "") continue;
      const splitter = splitterFor(text, isLast, onNote);
      if (splitter !== undefined && (options.numeric ?? options.boolean) !== undefined)
        throw new InputError("is JSON, which has its own types: --boolean or --numeric is for CSV and TSV");
      reader =
        splitter === undefined
          ? new TableReader(text, key, sort, options, onNote)
          : new JsonReader(splitter, key, sort);
    }
    const items = reader.push(text, isLast);
    if (reader.pending > recordCharsMax) {
      throw new InputError(
        `has a record of more than ${recordCharsMax} characters: a line end, bracket or quotation mark is missing`,
      );
    }
    if (isFirst) refuseIfAllBad(items);
    if (isFirst) noteNumbers(items, onNote);
    const last = items.pop();
    if (last === undefined) continue;
    items.push({ ...last, progress });
    progress = 0;
    yield items;
  }
}

/**
 * Warns if sort keys among `items`, the input's first chunk, consist of digits and have different lengths. Sort keys
 * are ordered as text, so "10" comes before "9", which the user probably does not expect.
 */
function noteNumbers(items: readonly SourceItem[], onNote: (note: string) => void): void {
  const numbers = items.flatMap(({ entry }) => /^\d+$/.exec(entry?.sort ?? "") ?? []);
  const [first = ""] = numbers;
  const other = numbers.find(({ length }) => length !== first.length);
  if (other !== undefined)
    onNote(`has the sort keys "${first}" and "${other}", which are ordered as text; pad numbers with zeros`);
}

function refuseIfAllBad(items: readonly SourceItem[]): void {
  const first = items[0]?.rejected;
  if (first === undefined || items.length < BAD_RECORDS_MAX || items.some(({ rejected }) => rejected === undefined))
    return;
  throw new InputError(
    `begins with ${items.length} records of which none can be stored; ${first.where}: ${first.reason}`,
  );
}
