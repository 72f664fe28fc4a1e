/** The one reader of `import`. It recognises packing and format by the content, so a file and stdin are read alike. */
import type { SourceItem } from "../entry.js";
import { InputError, RECORD_CHARS_MAX } from "./input-error.js";
import { JsonReader } from "./json-reader.js";
import { splitterFor } from "./json-splitters.js";
import { TableReader, type TypedColumns } from "./table-reader.js";
import { textsOf } from "./texts.js";

export interface InputOptions extends TypedColumns {
  /** The fields that make up a record's key. Without any, records have the fields `key` and `value`. */
  readonly key?: readonly string[] | undefined;
  /** Those that make up its sort key. */
  readonly sort?: readonly string[] | undefined;
  readonly encoding?: string | undefined;
  /** Gets what the user should know about the input, as the end of a sentence that begins with its name. */
  readonly onNote?: (note: string) => void;
  /** Smaller sizes, for tests. */
  readonly headBytes?: number;
  readonly recordCharsMax?: number;
}

/** An input that begins with so many bad records and no good one has the wrong form, and naming each would not help. */
const BAD_RECORDS_MAX = 20;

/**
 * Gives the items piece by piece. The progress of all items together is the size of `source`.
 * @throws InputError instead of the piece that shows the problem. The first piece is the whole of most inputs.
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

/** Their author probably expects 9 before 10. */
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
