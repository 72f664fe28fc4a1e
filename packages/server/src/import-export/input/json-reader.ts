/**
 * Turns JSON records into import entries. The records are lines of `kvorum export`, or, with `--key`, arbitrary objects
 * or DynamoDB items.
 */
import { nestingProblem, quoted, syntaxErrorSuffix, withSchemaDigits, type TextPlace } from "@kvorum/core/checks";
import { messageOf } from "../../terminal/exit.js";
import { itemOf, shownItem, type ImportEntry, type SourceItem } from "../entry.js";
import { lineEntry, settingsOf } from "../json-lines.js";
import { attributesOf, plainJson } from "./dynamodb.js";
import { InputError, namesOf } from "./input-error.js";
import { compact, fieldText, isObject } from "./json-parts.js";
import type { JsonSplitter } from "./json-splitters.js";
import { keyFields, optionsNaming, recordEntry } from "./keys.js";

type Fields = Readonly<Record<string, unknown>>;

export class JsonReader {
  /**
   * Whether the records are DynamoDB items, whose values have type tags, as in `{"S":"a"}`. The first object decides
   * that, and until then it is undefined.
   */
  #isDynamoDb: boolean | undefined;
  #fields: readonly string[] = [];
  /**
   * Whether any record so far had the fields that the import needs, such as those that `--key` names. If the first
   * chunk of the input that has JSON objects has no such record, the whole input is refused.
   */
  #hasFitted = false;
  #keyFields: readonly string[] = [];
  #sortFields: readonly string[] = [];
  /**
   * The values of the DynamoDB items in the text of the current `push`, by key. If two different items have one key,
   * the input is refused, because `--key` probably names only a part of the table's key.
   */
  readonly #seen = new Map<string, string>();

  constructor(
    readonly splitter: JsonSplitter,
    readonly key: readonly string[],
    readonly sort: readonly string[],
  ) {}

  get pending(): number {
    return this.splitter.pending;
  }

  push(text: string, isLast: boolean): SourceItem[] {
    const items: SourceItem[] = [];
    this.#seen.clear();
    this.splitter.push(text, isLast, (json, start) => items.push(this.#itemOf(json, start)));
    if (this.#isDynamoDb !== undefined && !this.#hasFitted) throw new InputError(this.#misfit());
    return items;
  }

  #itemOf(json: string, start: TextPlace): SourceItem {
    const { line } = start;
    let record: unknown;
    try {
      record = JSON.parse(json);
    } catch {
      const cause = syntaxErrorSuffix(json, start);
      if (this.splitter.isByLine) return itemOf(`is not JSON${cause}`, line);
      throw new InputError(`is not JSON${cause || ` in the record that begins in line ${line}`}`);
    }
    if (!isObject(record)) return itemOf("is not a JSON object", line);
    if (this.#isDynamoDb === undefined) this.#recognise(record);
    if (this.key.length > 0) return itemOf(nestingProblem(json) ?? this.#keyed(record, json, line), line);
    const settings = settingsOf(record);
    this.#hasFitted ||=
      settings !== undefined || (!this.#isDynamoDb && "key" in record && ("value" in record || "siblings" in record));
    if (settings === undefined) return itemOf(lineEntry(record, json), line);
    return { settings: withSchemaDigits(settings, fieldText(json.trim(), "settings") ?? ""), progress: 0 };
  }

  #recognise(record: Fields): void {
    const attributes = attributesOf(record);
    this.#isDynamoDb = attributes !== undefined;
    this.#fields = Object.keys(attributes ?? record);
    this.#keyFields = keyFields(this.key, (name) => this.#fields.includes(name));
    this.#sortFields = keyFields(this.sort, (name) => this.#fields.includes(name));
  }

  #keyed(record: Fields, json: string, line: number): ImportEntry | string {
    let value: string;
    try {
      value = this.#isDynamoDb === true ? plainJson(attributesOf(record) ?? record) : compact(json);
    } catch (error) {
      return messageOf(error);
    }
    const parts: string[] = [];
    for (const name of [...this.#keyFields, ...this.#sortFields]) {
      const text =
        fieldText(value, name) ??
        name.split(".").reduce<string | undefined>((at, step) => at && fieldText(at, step), value);
      if (text === undefined) return `has no field ${JSON.stringify(name)}`;
      this.#hasFitted ||= parts.length >= this.#keyFields.length || this.#sortFields.length === 0;
      if (!/^(?:"[^"]|[-\d])/.test(text))
        return `has a field ${JSON.stringify(name)} that is empty, or is neither a string nor a number`;
      parts.push(text.startsWith('"') ? (JSON.parse(text) as string) : text);
    }
    const entry = recordEntry(parts, this.#keyFields.length, value);
    if (this.#isDynamoDb === true && typeof entry !== "string") this.#refuseTwin(shownItem(entry), value, line);
    return entry;
  }

  /**
   * Throws if a different DynamoDB item with the same key was seen in the current chunk of the input. A table has each
   * primary key once, so the user has probably left the table's sort key out of `--key`, and the items would overwrite
   * each other.
   */
  #refuseTwin(key: string, value: string, line: number): void {
    if ((this.#seen.get(key) ?? value) !== value) {
      const advice = `if the table has a sort key, give --key ${quoted(`${this.#keyFields.join()},SORTKEY`)}`;
      throw new InputError(
        `has a second item with the key ${JSON.stringify(key)} in line ${line}: ${advice}. The attributes are ${namesOf(this.#fields)}`,
      );
    }
    this.#seen.set(key, value);
  }

  #misfit(): string {
    const fields = namesOf(this.#fields);
    if (this.key.length > 0)
      return `has no record with ${namesOf([...this.#keyFields, ...this.#sortFields])}, which ${optionsNaming(this.sort)}: the first has ${fields}`;
    if (this.#isDynamoDb === true) {
      return `has items of DynamoDB: name the table's key with --key NAME, or --key PARTITIONKEY,SORTKEY. The attributes are ${fields}. For a table, give --table instead`;
    }
    return `has records with ${fields || "no fields"}, and "key" and "value" are needed: give --key FIELD to store each record under one of its fields`;
  }
}
