/**
 * Turns the rows of CSV and TSV into import entries. Titles and notes may stand above the header, so it is found by the
 * column names that the import needs, such as those of `--key`. Finding it also determines the delimiter.
 */
import Papa from "papaparse";
import { plural } from "../../terminal/output.js";
import { itemOf, type ImportEntry, type SourceItem } from "../entry.js";
import { LINE_FIELDS, lineEntry } from "../json-lines.js";
import { booleanOf } from "./booleans.js";
import { InputError, namesOf } from "./input-error.js";
import { keyFields, optionsNaming, recordEntry } from "./keys.js";
import { numberOf, type DecimalMark } from "./numbers.js";

/**
 * The delimiters that are tried to find the header of a CSV or TSV file, unless its first line states one (`sep=;`).
 * The one that splits the header into the most cells wins, and in a tie the earlier one. So if the header has a space
 * after each comma, `", "` is chosen, and the spaces at the beginning of cells are then removed in all rows.
 */
const DELIMITERS = [", ", "; ", ",", ";", "\t", "|"];
/** How many rows are searched for the header, since titles and notes may stand above it. */
const HEADER_ROWS_MAX = 30;
/**
 * The labels that spreadsheets and reports give a row of totals. Such a label may also be a real key, so the row is
 * stored, with a warning.
 */
const TOTALS =
  /^(?:(?:.* )?(?:sub-?)?totals?|sum|(?:gesamt|zwischen)?summe|gesamt(?:ergebnis)?|total g[eé]n[eé]ral|totale|totaal|somme|suma)(?: \(.*\))? ?:?$/i;
const TOTALS_NOTED_MAX = 5;

export interface TypedColumns {
  readonly numeric?: readonly string[] | undefined;
  /**
   * The decimal mark of numeric columns (`--decimal`). If it is undefined, the mark is a point, and thousands
   * separators are not accepted. A file with semicolons then must not have an ambiguous number such as `1.234`.
   */
  readonly decimal?: DecimalMark | undefined;
  readonly boolean?: readonly string[] | undefined;
}

type Row = readonly string[];

interface Header {
  readonly delimiter: string;
  /** The number of rows above the header. */
  readonly at: number;
  readonly names: Row;
}

export class TableReader {
  readonly #newline: "\n" | "\r";
  readonly #header: Header;
  /**
   * The indexes of the columns that form the key, followed by those of the sort key. Without `--key`, they are those of
   * the columns `key` and `value`.
   */
  readonly #keyColumns: readonly number[];
  readonly #keyCount: number;
  /**
   * For each column, the name under which its cells are used. With `--key`, a row becomes a JSON object, and the label
   * is the text that precedes the cell there, such as `"name":`. Without `--key`, a row stands for a line of an export,
   * and the label is the field of that line, such as `key` or `value`.
   */
  readonly #labels: Row;
  readonly #types = new Map<number, "numeric" | "boolean">();
  #totalsNoted = 0;
  #rows = 0;
  #line = 1;
  #rest = "";

  /**
   * Finds the header in `head`, the text at the start of the input.
   * @throws InputError if no row has the needed columns, or if the header is unusable, for example because it has a
   * name twice
   */
  constructor(
    head: string,
    readonly key: readonly string[],
    readonly sort: readonly string[],
    readonly typed: TypedColumns = {},
    readonly onNote: (note: string) => void = () => {},
  ) {
    this.#newline = /^[^\n]*\r[^\r\n]/.test(head.slice(0, 4096)) ? "\r" : "\n";
    this.#header = this.#headerOf(head);
    const { names } = this.#header;
    this.#keyColumns = this.#columnsIn(names);
    this.#keyCount = this.#columnsIn(names, key).length;
    const ownField = (name: string): string =>
      LINE_FIELDS.find((field) => field.toLowerCase() === name.toLowerCase()) ?? "";
    this.#labels = names.map((name) => (key.length === 0 ? ownField(name) : `${JSON.stringify(name)}:`));
    const named = (key.length === 0 ? names.map((name) => name.toLowerCase()) : names).filter((name) => name !== "");
    const twice = named.find((name, at) => named.indexOf(name) < at);
    if (twice !== undefined) throw new InputError(`has two columns named ${JSON.stringify(twice)}: rename one`);
    if (names.some((name, at) => name !== "" && this.#labels[at] === "")) throw new InputError(this.#misfit(names));
    for (const type of ["numeric", "boolean"] as const) {
      const given = keyFields(typed[type] ?? [], (name) => placeIn(names, name) >= 0);
      const missing = given.filter((name) => name === "" || placeIn(names, name) < 0);
      if (missing.length > 0)
        throw new InputError(`has ${namesOf(names)}, and not ${namesOf(missing)}, which --${type} names`);
      for (const at of given.map((name) => placeIn(names, name))) {
        if ((this.#types.get(at) ?? type) !== type)
          throw new InputError(`has the column ${JSON.stringify(names[at])}, which both --numeric and --boolean name`);
        this.#types.set(at, type);
      }
    }
  }

  get pending(): number {
    return this.#rest.length;
  }

  push(text: string, isLast: boolean): SourceItem[] {
    const [delimiter = "", space] = this.#header.delimiter;
    const input = space === undefined ? this.#rest + text : withoutSpaces(this.#rest + text, delimiter);
    const { data, errors, meta } = this.#parse(input, delimiter, isLast);
    this.#rest = isLast ? "" : input.slice(meta.cursor);
    // Ignore errors in the rows above the header, and in the last, incomplete row, which the next chunk of the input
    // may complete.
    const broken = errors.find(({ row = 0 }) => row < data.length && this.#rows + row >= this.#header.at);
    const items: SourceItem[] = [];
    for (const [at, row] of data.entries()) {
      const line = this.#line++;
      if (at === broken?.row) {
        throw new InputError(`has a quotation mark in line ${line} that is not closed, or not doubled within its cell`);
      }
      for (const cell of row) if (cell.includes(this.#newline)) this.#line += cell.split(this.#newline).length - 1;
      // Unless the file ends its lines with CR alone, rows are split at line feeds. A carriage return before one is
      // removed here, so that a file may mix LF and CRLF.
      if (row.at(-1)?.endsWith("\r") === true) row.push((row.pop() as string).replace(/\r+$/, ""));
      if (this.#rows++ <= this.#header.at || row.every(isBlank) || this.#isHeader(row)) continue;
      const entry = this.#entryOf(row, line);
      if (typeof entry !== "string") this.#noteTotals(row, line);
      items.push(itemOf(entry, line));
    }
    return items;
  }

  /**
   * Warns about a row that may be a spreadsheet's totals and not data, because it has a word such as "Total" in its
   * first column or in a column of its key. Only the first few such rows get a warning.
   */
  #noteTotals(row: Row, line: number): void {
    const isLabel = (cell: string, at: number): boolean =>
      (at === 0 || (this.key.length > 0 && this.#keyColumns.includes(at))) &&
      cell.length < 80 &&
      TOTALS.test(cell.trim());
    const label = row.find(isLabel);
    if (label === undefined || ++this.#totalsNoted > TOTALS_NOTED_MAX) return;
    this.onNote(
      `has ${JSON.stringify(label)} in line ${line}, which looks like a row of totals; it is stored like any other row, so delete its key if it is one`,
    );
  }

  /** Whether a row repeats the header, as happens when files were concatenated. */
  #isHeader(row: Row): boolean {
    return this.#header.names.every((name, at) => name === (row[at] ?? "").trim());
  }

  #entryOf(row: Row, line: number): ImportEntry | string {
    const { names } = this.#header;
    if (row.length < names.length || row.some((cell, at) => !names[at] && !isBlank(cell))) {
      const cause =
        row.length === names.length
          ? "a cell in a column without a name"
          : `${plural(row.length, "cell")}, and the header has ${names.length}`;
      return `has ${cause}`;
    }
    if (this.key.length === 0) return this.#ownEntry(row);
    const parts = this.#keyColumns.map((at) => row[at] as string);
    if (parts.includes(""))
      return `has an empty ${JSON.stringify(names[this.#keyColumns[parts.indexOf("")] as number])}`;
    let json = "";
    for (let at = 0; at < names.length; at++) {
      const cell = row[at] as string;
      if (names[at] === "") continue;
      if (!this.#types.has(at)) json += `,${this.#labels[at]}${JSON.stringify(cell)}`;
      // A blank cell of a numeric or boolean column is left out of the stored object. A client can still increment that
      // field, since a missing field counts as 0.
      else if (!isBlank(cell)) json += `,${this.#labels[at]}${this.#valueIn(cell, at, line)}`;
    }
    return recordEntry(parts, this.#keyCount, `{${json.slice(1)}}`);
  }

  /**
   * Converts a cell of a numeric or boolean column to JSON.
   * @throws InputError for an invalid cell. That stops the import, because the whole column may be text, or have
   * another decimal mark.
   */
  #valueIn(cell: string, column: number, line: number): string {
    const { names, delimiter } = this.#header;
    const isBoolean = this.#types.get(column) === "boolean";
    const value = isBoolean ? booleanOf(cell) : numberOf(cell, this.typed.decimal, delimiter.charAt(0));
    if (typeof value === "string") return value;
    const shown = JSON.stringify(cell.length > 40 ? `${cell.slice(0, 40)}…` : cell);
    throw new InputError(
      `has ${shown} in line ${line}, column ${JSON.stringify(names[column])}, which ${value.problem}`,
    );
  }

  #ownEntry(row: Row): ImportEntry | string {
    const fields: Record<string, unknown> = {};
    for (const [at, field] of this.#labels.entries()) {
      const cell = row[at] as string;
      if (field === "key" || field === "sort" || field === "value") fields[field] = cell;
      else if (field !== "" && !isBlank(cell))
        fields[field] = field === "expires" && /^\s*\d+\s*$/.test(cell) ? Number(cell) : cell.trim();
    }
    return lineEntry(fields, "");
  }

  #parse(text: string, delimiter: string, isLast: boolean, preview = 0): Papa.ParseResult<string[]> {
    const parser = new Papa.Parser({ delimiter, newline: this.#newline, preview });
    return parser.parse(text, 0, !isLast) as Papa.ParseResult<string[]>;
  }

  #headerOf(head: string): Header {
    const stated = /^"?sep=(.)"?\s*?[\r\n]/i.exec(head)?.[1];
    const rows = (stated === undefined ? DELIMITERS : [stated]).flatMap((delimiter) =>
      this.#parse(head, delimiter, true, HEADER_ROWS_MAX).data.map((row, at): Header => {
        const names = row.map((name) => name.trim());
        return { delimiter, at, names: names.slice(0, names.findLastIndex((name) => name !== "") + 1) };
      }),
    );
    const widest = rows.toSorted((a, b) => b.names.length - a.names.length || a.at - b.at);
    const fitting = widest.filter(({ names }) => !this.#columnsIn(names).includes(-1));
    // Of the rows that have the needed column names, the header is the first with more than one cell. A later row may
    // be data that happens to contain such a name. A row with one cell may be a title, and is taken only if no other
    // fits.
    const first = Math.min(...fitting.filter(({ names }) => names.length > 1).map(({ at }) => at));
    const header = fitting.find(({ at }) => at === first) ?? fitting[0];
    if (header !== undefined) return header;
    if (/^\s*(?:\[\s*)?\{\s*"/m.test(head)) throw new InputError("has other text before its JSON: remove that");
    const { names = [] } = widest[0] ?? {};
    if (head.includes("\0")) throw new InputError("is not text: import reads JSON, CSV and TSV, and files with --dir");
    throw new InputError(
      names.length > 1 ? this.#misfit(names) : "is neither JSON nor a table with a header (CSV, TSV)",
    );
  }

  /**
   * The indexes in the header `names` of the columns that `given` names, by default those of `--key` and `--sort`.
   * Without `--key`, they are the indexes of the columns `key` and `value`. A missing column has the index -1.
   */
  #columnsIn(names: Row, given: Row = [...this.key, ...this.sort]): number[] {
    const placeOf = (wanted: string): number => placeIn(names, wanted);
    return (this.key.length === 0 ? ["key", "value"] : keyFields(given, (name) => placeOf(name) >= 0)).map(placeOf);
  }

  #misfit(names: Row): string {
    const table = `is a table (CSV) whose first row has ${namesOf(names)}`;
    if (this.key.length > 0)
      return `${table}, and not ${namesOf([...this.key, ...this.sort])}, which ${optionsNaming(this.sort)}`;
    return `${table}: give --key COLUMN to store each row under one of its columns, or give it the header key,value or key,sort,value and no other columns`;
  }
}

/** The index of the column named `wanted`, or -1. An exact match is preferred to one that differs in case. */
function placeIn(names: Row, wanted: string): number {
  return names.includes(wanted)
    ? names.indexOf(wanted)
    : names.findIndex((name) => name.toLowerCase() === wanted.toLowerCase());
}

/**
 * Removes the spaces at the beginning of each cell, for a file that has a space after each delimiter, as in `a, b`.
 * What is quoted stays as it is.
 */
function withoutSpaces(text: string, delimiter: string): string {
  return text.replace(new RegExp(`([${delimiter}\\r\\n]|^(?=[ "])) *("[^"]*(?:""[^"]*)*"?)?`, "g"), "$1$2");
}

function isBlank(cell: string): boolean {
  return cell.trim() === "";
}
