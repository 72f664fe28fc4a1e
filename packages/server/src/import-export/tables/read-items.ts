/**
 * Finds DynamoDB items in an input: lines of an export, bare items, or the response of a scan. Their values are
 * validated later, by the node.
 */
import { nestingProblem, syntaxErrorSuffix, type TextPlace } from "@kvorum/core/checks";
import { attributesOf } from "../input/dynamodb.js";
import { InputError } from "../input/input-error.js";
import { isObject } from "../input/json-parts.js";
import { splitterFor, type JsonSplitter } from "../input/json-splitters.js";
import { textsOf } from "../input/texts.js";

/**
 * One record of a table's import. `json` is the item's text. It is empty if `problem` says why the record cannot be
 * imported.
 */
export interface InputItem {
  readonly line: number;
  readonly json: string;
  readonly problem?: string;
  /**
   * Set if the record is valid JSON, but neither an item in DynamoDB's typed form nor an object `{"Item":{…}}`. An
   * input whose first chunk has only such records is refused as a whole.
   */
  readonly isOtherJson?: true;
}

/**
 * The most characters that an imported DynamoDB item's JSON may have; a longer one is refused without being sent to the
 * node. It is as large as the node's limit for an item's stored JSON (`ITEM_JSON_BYTES_MAX`), and still fits into a
 * request.
 */
const ITEM_CHARS_MAX = 4 * 1024 * 1024;
const NO_ITEM = 'is not a DynamoDB item, such as {"Item":{"id":{"S":"a"}}}';

/**
 * Parses DynamoDB items from the input chunk by chunk, and yields those of each chunk as one array.
 * @throws InputError if the input cannot be read any further. No item of the chunk with the problem is yielded.
 */
export async function* readItems(
  source: AsyncIterable<Buffer>,
  onNote: (note: string) => void,
  encoding?: string,
): AsyncGenerator<readonly InputItem[]> {
  let splitter: JsonSplitter | undefined;
  let hasItem = false;
  for await (const { text, isLast } of textsOf(source, encoding)) {
    if (splitter === undefined && text.trim() === "") continue;
    splitter ??= splitterFor(text, isLast, onNote);
    const items: InputItem[] = [];
    splitter?.push(text, isLast, (json, start) => items.push(itemOf(json, start)));
    hasItem ||= items.some(({ isOtherJson }) => !isOtherJson);
    if (splitter === undefined || (items.length > 0 && !hasItem))
      throw new InputError('has no items of DynamoDB: a table takes lines such as {"Item":{"id":{"S":"a"}}}');
    if (splitter.pending > 8 * ITEM_CHARS_MAX)
      throw new InputError("has an item without an end: a line end or bracket is missing");
    yield items;
  }
}

function itemOf(text: string, start: TextPlace): InputItem {
  const { line } = start;
  const refused = (problem: string): InputItem => ({ line, json: "", problem });
  const problem = nestingProblem(text);
  if (problem !== undefined) return refused(problem);
  let record: unknown;
  try {
    record = JSON.parse(text);
  } catch {
    return refused(`is not JSON${syntaxErrorSuffix(text, start)}`);
  }
  const item = isObject(record) ? (attributesOf(record) ?? record["Item"]) : undefined;
  if (!isObject(item)) return { ...refused(NO_ITEM), isOtherJson: true };
  const json = JSON.stringify(item);
  return json.length > ITEM_CHARS_MAX ? refused("is far larger than the 400 KB that an item may have") : { line, json };
}
