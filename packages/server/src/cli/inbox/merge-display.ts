/**
 * Shows a merge at a terminal: who changed what, which changes are in the result, and which are questions. Each change
 * has a number, by which a person can decide it differently.
 */
import { assembled, isQuestion, laidOut, rowsOf } from "@kvorum/core/checks";
import type { MergeView, Part, PartValue, Picks, Row } from "@kvorum/core/checks";
import type { Differences } from "../differences.js";
import { columnsOf, plural, printable } from "../output.js";
import type { Version } from "./inbox-api.js";

/** Of each kind. The editor has all. */
const CHANGES_MAX = 50;
const RESULT_LINES_MAX = 30;
const NAME_COLUMNS_MAX = 32;

export class MergeDisplay {
  /** The parts that are not the same in all versions. The first has the number 1. */
  readonly changes: readonly Row[];
  readonly #rows: readonly Row[];
  readonly #numbers: ReadonlyMap<Row, number>;

  constructor(
    readonly merge: MergeView,
    readonly versions: readonly Version[],
    readonly differences: Differences,
  ) {
    this.#rows = rowsOf(merge.root);
    this.changes = this.#rows.filter(({ part }) => part.state !== "same");
    this.#numbers = new Map(this.changes.map((row, at) => [row, at + 1]));
  }

  overview(): string {
    if (this.changes.length === 0) return "  All versions say the same.";
    return this.merge.kind === "text" ? this.#text() : this.#json();
  }

  /** One change, with the value of each version below it. */
  change(row: Row, showsAll = true): string {
    const { part } = row;
    const { bold, dim } = this.differences.view.colours;
    const head = `${this.#number(row)}${bold(printable(nameOf(row)))}  ${dim(this.#story(part))}`;
    const shown = showsAll || isQuestion(part) ? [...part.values.keys()] : part.changedBy;
    const lines = this.differences.choices(part, this.merge.kind, shown.length === 0 ? [...part.values.keys()] : shown);
    return `${head}\n${lines}`;
  }

  result(picks: Picks): string {
    const { kind, root } = this.merge;
    const text = assembled(root, picks) ?? "";
    const lines = (kind === "json" ? this.#fitted(text) : text.replace(/\n$/, "")).split("\n");
    const shown = lines.slice(0, RESULT_LINES_MAX).map((line) => this.differences.plain(line, "    "));
    const more = this.differences.leftOut(lines.length - RESULT_LINES_MAX, "more line");
    return [`  ${this.differences.view.colours.bold("Result")}`, ...shown, ...more].join("\n");
  }

  #json(): string {
    const { bold, dim } = this.differences.view.colours;
    const questions = this.changes.filter(({ part }) => isQuestion(part));
    const merged = this.changes.filter(({ part }) => !isQuestion(part));
    const shown = merged.slice(0, CHANGES_MAX);
    const names = Math.min(NAME_COLUMNS_MAX, Math.max(0, ...shown.map((row) => columnsOf(printable(nameOf(row))))));
    const writers = Math.max(0, ...shown.map(({ part }) => columnsOf(this.#writers(part, false))));
    const section = (title: string, lines: readonly string[], count: number): string[] =>
      count === 0 ? [] : [[`  ${bold(title)}`, ...lines, ...this.#leftOut(count)].join("\n")];
    const { ancestor } = this.merge;
    return [
      ...(ancestor === null ? [] : [`  ${bold("Before")}  ${dim(this.#cut(laidOut(ancestor, ""), 10))}`]),
      ...section(
        "In the result",
        shown.map((row) => this.#brief(row, names, writers)),
        merged.length,
      ),
      ...section(
        plural(questions.length, "question"),
        questions.slice(0, CHANGES_MAX).map((row) => this.change(row)),
        questions.length,
      ),
    ].join("\n\n");
  }

  /** A change that is no question: on one line, if it fits. */
  #brief(row: Row, names: number, writers: number): string {
    const { part } = row;
    const name = padded(printable(nameOf(row)), names);
    const gap = " ".repeat(writers - columnsOf(this.#writers(part, false)));
    const what = printable(whatOf(part));
    const columns = columnsOf(`${this.#number(row)}${name}  ${what}`) + writers + 2;
    if (columns > this.differences.view.width) return this.change(row, false);
    return `${this.#number(row)}${name}  ${this.#writers(part, true)}${gap}  ${what}`;
  }

  #text(): string {
    const last = this.changes[CHANGES_MAX];
    const rows = last === undefined ? this.#rows : this.#rows.slice(0, this.#rows.indexOf(last));
    const blocks = rows.map((row, at) =>
      row.part.state === "same"
        ? this.differences.equal(row.part.result ?? "", at > 0, at < this.#rows.length - 1, TEXT_INDENT)
        : this.change(row, false),
    );
    return [...blocks, ...this.#leftOut(this.changes.length)].join("\n");
  }

  #story(part: Part): string {
    if (part.state === "unknown") return "question: the versions do not say who changed it";
    const by = part.changedBy.length === 0 ? "" : ` by ${this.#writers(part, false)}`;
    if (part.state === "conflict") return `question: changed${by}`;
    if (part.state === "merged") return `changed${by}, and in the result`;
    return `changed${by}; the rule ${part.rule} gives ${this.#cut(part.result ?? "nothing", 60)}`;
  }

  /** `A phone`; of several versions only the letters. */
  #writers({ changedBy }: Part, isMarked: boolean): string {
    const letters = changedBy.map((at) => (isMarked ? this.differences.marked(at) : this.differences.view.label(at)));
    const [only = -1, other] = changedBy;
    const writer = other === undefined ? this.versions[only]?.origin.writer : undefined;
    return writer === undefined ? letters.join(", ") : `${letters.join("")} ${printable(writer)}`;
  }

  #number(row: Row): string {
    return `${String(this.#numbers.get(row)).padStart(4)}  `;
  }

  #leftOut(count: number): readonly string[] {
    return this.differences.leftOut(count - CHANGES_MAX, "more change");
  }

  /** JSON on one line if that fits, and else indented. */
  #fitted(json: string): string {
    return json.length + 4 <= this.differences.view.width ? json : laidOut(json, "  ");
  }

  /** `taken`: the columns of the line that other things have. */
  #cut(text: string, taken: number): string {
    const room = Math.max(20, this.differences.view.width - taken);
    const letters = Array.from(printable(text.slice(0, 2 * room)));
    return letters.length > room ? `${letters.slice(0, room - 1).join("")}…` : letters.join("");
  }
}

/** Equal lines stand below the values of a change. */
const TEXT_INDENT = " ".repeat(11);

function nameOf({ part, within }: Row): string {
  return [...within, part.name].join(" › ") || "the value";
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
