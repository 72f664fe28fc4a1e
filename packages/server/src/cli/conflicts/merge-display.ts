/**
 * Shows a three-way merge at a terminal: who changed what, which changes are in the result, and which conflict. Each
 * change has a number, by which the user can choose a different value for it.
 */
import {
  assembled,
  isJsonList,
  isJsonObject,
  isQuestion,
  labelled,
  nameOfRow,
  parseJson,
  printJson,
  rowsOf,
  valueOfPart,
} from "@kvorum/core/checks";
import type { Json, MergeView, Part, PartValue, Picks, Row } from "@kvorum/core/checks";
import type { Differences } from "./differences.js";
import { columnsOf, formatTime, plural, printable } from "../../terminal/output.js";
import type { Version } from "./inbox-api.js";

/**
 * The dialog of `kvorum resolve` lists at most this many changed fields, list elements or ranges of lines of a merge.
 * For JSON, the limit applies separately to the changes that have merged and to the conflicts. The user sees the whole
 * merge by opening it in an editor.
 */
const CHANGES_MAX = 50;
const RESULT_LINES_MAX = 40;
const NAME_COLUMNS_MAX = 32;

export class MergeDisplay {
  /**
   * The parts of the value (fields, list elements or ranges of lines) that some version has changed. The user sees them
   * numbered from 1, and types a number to choose another value for that part.
   */
  readonly changes: readonly Row[];
  readonly #rows: readonly Row[];
  readonly #numbers: ReadonlyMap<Row, number>;

  constructor(
    readonly merge: MergeView,
    readonly versions: readonly Version[],
    readonly differences: Differences,
  ) {
    this.#rows = rowsOf(merge.root);
    const changes = this.#rows.filter(({ part }) => part.state !== "same");
    // The changes are numbered in the order in which they are shown: for a text in the order of its lines, and for JSON
    // with the conflicts after the merged changes.
    const placeOf = ({ part }: Row): number => Number(merge.kind === "json" && isQuestion(part));
    this.changes = changes.sort((a, b) => placeOf(a) - placeOf(b));
    this.#numbers = new Map(this.changes.map((row, at) => [row, at + 1]));
  }

  overview(): string {
    if (this.changes.length === 0) return "  All versions are identical.";
    return this.merge.kind === "text" ? this.#text() : this.#json();
  }

  /**
   * Formats one changed field, list element or range of lines of a merge, with each version's value below it. If
   * `showsAll` is false and the change does not conflict, only the versions that made the change are shown.
   */
  change(row: Row, showsAll = true): string {
    const { part } = row;
    const { bold, dim } = this.differences.view.colours;
    const head = `${this.#number(row)}${bold(printable(nameOfRow(row)))}  ${dim(this.#story(part))}`;
    const shown = showsAll || isQuestion(part) ? [...part.values.keys()] : part.changedBy;
    const lines = this.differences.choices(
      withLabels(part),
      this.merge.kind,
      shown.length === 0 ? [...part.values.keys()] : shown,
    );
    return `${head}\n${lines}`;
  }

  result(picks: Picks): string {
    const { differences, merge } = this;
    const blocks = merge.kind === "json" ? this.#jsonResult(picks) : this.#textResult(picks);
    const more = differences.leftOut(blocks.length - RESULT_LINES_MAX, "more line");
    return [`  ${differences.view.colours.bold("Result")}`, ...blocks.slice(0, RESULT_LINES_MAX), ...more].join("\n");
  }

  #jsonResult(picks: Picks): readonly string[] {
    const parsed = parseJson(assembled(this.merge.root, picks) ?? "null");
    const lines = parsed.ok ? fitted(parsed.value, this.differences.view.width - 4) : [];
    return lines.map((line, at) => {
      const text = line.trimStart();
      return at < RESULT_LINES_MAX ? this.differences.plain(text, " ".repeat(4 + line.length - text.length)) : "";
    });
  }

  /**
   * Formats the merged text with the user's choices (`picks`) applied: its changed lines, with a few unchanged ones
   * around them.
   */
  #textResult(picks: Picks): readonly string[] {
    return this.#rows.flatMap(({ part }, at) => {
      if (part.state === "same") return this.#equal(part, at, "    ").split("\n");
      const lines = valueOfPart(part, picks)?.match(/[^\n]*\n|[^\n]+/g) ?? [];
      return lines.map((line, place) =>
        place < RESULT_LINES_MAX ? this.differences.plain(line.replace("\n", ""), "    ") : "",
      );
    });
  }

  #equal({ result }: Part, at: number, indent: string): string {
    return this.differences.equal(result ?? "", at > 0 || this.#rows.length === 1, at < this.#rows.length - 1, indent);
  }

  #json(): string {
    const { colours, width } = this.differences.view;
    const { bold, dim } = colours;
    const questions = this.changes.filter(({ part }) => isQuestion(part));
    const merged = this.changes.filter(({ part }) => !isQuestion(part));
    const shown = merged.slice(0, CHANGES_MAX);
    const names = Math.min(NAME_COLUMNS_MAX, Math.max(0, ...shown.map((row) => columnsOf(printable(nameOfRow(row))))));
    const writers = Math.max(0, ...shown.map(({ part }) => columnsOf(this.#writers(part, false))));
    const section = (title: string, lines: readonly string[], count: number): string[] =>
      count === 0 ? [] : [[`  ${bold(title)}`, ...lines, ...this.#leftOut(count)].join("\n")];
    const { ancestor } = this.merge;
    const before = (text: string): string =>
      this.differences.plain(cut(text, 3 * (width - 20)), " ".repeat(10)).slice(10);
    return [
      ...(ancestor === null ? [] : [`  ${bold("Before")}  ${dim(before(ancestor))}`]),
      ...section(
        "In the result",
        shown.map((row) => this.#brief(row, names, writers)),
        merged.length,
      ),
      ...section(
        plural(questions.length, "conflict"),
        questions.slice(0, CHANGES_MAX).map((row) => this.change(row)),
        questions.length,
      ),
    ].join("\n\n");
  }

  /**
   * Formats a change that has merged without a conflict, on one line if it fits. `names` and `writers` are the widths
   * of the columns for the field's name and for who changed it.
   */
  #brief(row: Row, names: number, writers: number): string {
    const { part } = row;
    const name = padded(printable(nameOfRow(row)), names);
    const gap = " ".repeat(writers - columnsOf(this.#writers(part, false)));
    const what = printable(whatOf(withLabels(part)).slice(0, 2 * this.differences.view.width));
    const taken = columnsOf(`${this.#number(row)}${name}  `) + writers + 2;
    // An added or removed value may be truncated, since its beginning identifies it. An edit of an existing value that
    // does not fit is shown on several lines instead, because its beginning may not show what changed.
    const isEdit = part.result !== null && part.ancestor !== null;
    if (isEdit && taken + columnsOf(what) > this.differences.view.width) return this.change(row, false);
    return `${this.#number(row)}${name}  ${this.#writers(part, true)}${gap}  ${cut(what, this.differences.view.width - taken)}`;
  }

  #text(): string {
    const last = this.changes[CHANGES_MAX];
    const rows = last === undefined ? this.#rows : this.#rows.slice(0, this.#rows.indexOf(last));
    const blocks = rows.map((row, at) =>
      row.part.state === "same" ? this.#equal(row.part, at, TEXT_INDENT) : this.change(row, false),
    );
    return [...blocks, ...this.#leftOut(this.changes.length)].join("\n");
  }

  #story(part: Part): string {
    const mark = this.merge.kind === "text" ? "question: " : "";
    const { label } = this.differences.view;
    const origins = part.values.flatMap((_, at) => {
      const writer = part.writers?.[at];
      const site = part.sites?.[at];
      const setAt = part.setAt?.[at];
      const who = writer ? ` by ${printable(writer)}${setAt ? ` at ${formatTime(setAt)}` : ""}` : "";
      return writer || site ? `${label(at)}${who}${site ? ` from ${printable(site)}` : ""}` : [];
    });
    const where = origins.length === 0 ? "" : `: ${origins.join(", ")}`;
    if (part.state === "unknown") return `${mark}the versions do not record who changed it${where}`;
    const by = part.changedBy.length === 0 ? "" : ` by ${this.#writers(part, false)}`;
    if (part.state === "conflict") return `${mark}changed${by} in different ways${where}`;
    if (part.state === "merged") return `changed${by}, and in the result`;
    return `changed${by}; the rule ${part.rule} gives ${cut(part.result ?? "nothing", 30)}`;
  }

  /**
   * Names who made a change: a version's letter with its writer, such as `A phone`, or for several versions only their
   * letters.
   */
  #writers({ changedBy }: Part, isMarked: boolean): string {
    const letters = changedBy.map((at) => (isMarked ? this.differences.marked(at) : this.differences.view.label(at)));
    const [only = -1, other] = changedBy;
    const writer = other === undefined ? this.versions[only]?.origin.writer : undefined;
    return writer === undefined
      ? letters.join(" and ").replace(/ and (?=.* and )/g, ", ")
      : `${letters.join("")} ${printable(writer)}`;
  }

  #number(row: Row): string {
    return `${String(this.#numbers.get(row)).padStart(4)}  `;
  }

  #leftOut(count: number): readonly string[] {
    return this.differences.leftOut(count - CHANGES_MAX, "more change");
  }
}

/**
 * In the display of a text's merge: the indentation of the unchanged lines. It aligns them with the changed lines,
 * which are preceded by a version's label.
 */
const TEXT_INDENT = " ".repeat(11);

function withLabels(part: Part): Part {
  const { values, ancestor, result } = part;
  return {
    ...part,
    values: values.map((value) => labelled(part, value)),
    ...(ancestor !== undefined && { ancestor: labelled(part, ancestor) }),
    ...(result !== undefined && { result: labelled(part, result) }),
  };
}

function whatOf({ ancestor, result = null, rule }: Part): string {
  return `${stepOf(ancestor, result)}${rule === undefined ? "" : `, by the rule ${rule}`}`;
}

function stepOf(before: PartValue | undefined, after: PartValue): string {
  if (after === null) return before === undefined || before === null ? "removed" : `removed ${before}`;
  if (before === null) return `added ${after}`;
  return before === undefined ? `now ${after}` : `${before} → ${after}`;
}

function padded(text: string, columns: number): string {
  return text + " ".repeat(Math.max(0, columns - columnsOf(text)));
}

/** Formats a value as indented JSON, in which each object or list stays on one line if it fits into `width`. */
function fitted(value: Json, width: number, name = "", end = ""): readonly string[] {
  const whole = `${name}${printJson(value)}${end}`;
  const isList = isJsonList(value);
  if (whole.length <= width || width < 20 || (!isList && !isJsonObject(value))) return [whole];
  const members = Object.entries(value);
  const inner = members.flatMap(([key, member], at) =>
    fitted(member, width - 2, isList ? "" : `${JSON.stringify(key)}: `, at < members.length - 1 ? "," : ""),
  );
  return [`${name}${isList ? "[" : "{"}`, ...inner.map((line) => `  ${line}`), `${isList ? "]" : "}"}${end}`];
}

function cut(text: string, columns: number): string {
  const room = Math.max(20, columns);
  const letters = Array.from(printable(text.slice(0, 2 * room)));
  return letters.length > room ? `${letters.slice(0, room - 1).join("")}…` : letters.join("");
}
