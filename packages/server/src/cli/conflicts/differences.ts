/**
 * Shows versions one below the other at a terminal, so that their differences stand out: by fields for JSON, and by
 * lines for other text. Words that differ have their version's colour, or without colours a line of `^` below them.
 */
import { Comparer, isJsonObject, memberOf, printJson, sameJson, withPlainLineEnds } from "@kvorum/core/checks";
import type { Json, MergeView, Part, PartValue, TextPart } from "@kvorum/core/checks";
import { diffLines, diffWordsWithSpace } from "diff";
import { colourOf } from "./letters.js";
import { columnsOf, plural, printable, type Colours } from "../../terminal/output.js";

export interface View {
  readonly colours: Colours;
  readonly width: number;
  /** The label of the version with the index `at`, such as `A` or `#1`. */
  readonly label: (at: number) => string;
  /**
   * The hint that is printed where long output was shortened. It tells the user how to see the rest, such as
   * `get --sibling N prints a whole version`.
   */
  readonly advice: string;
}

/** How many equal lines are shown before and after a difference. */
const CONTEXT_LINES = 2;
const FIELDS_MAX = 100;
const EQUAL_FIELDS_MAX = 40;
const CHANGES_MAX = 100;
/**
 * When the texts of a key's versions are compared: the most consecutive lines of one version that are shown. The lines
 * that are left out are replaced by their count.
 */
const LINES_MAX = 40;
/**
 * When versions are compared, a line of up to this many characters is shown whole. In a longer line, each long stretch
 * is shortened to its two ends: an equal stretch to `CONTEXT_CHARS` characters each, and a differing stretch (or a line
 * without differences) to half of this number each. After about `LINE_CHARS_MAX` shown characters, the rest of the line
 * is left out.
 */
const WHOLE_LINE_CHARS = 400;
const CONTEXT_CHARS = 30;
const LINE_CHARS_MAX = 1_500;
const CHOICE_INDENT = " ".repeat(8);

/**
 * Formats the differences between versions. Create one instance for each conflict, because all comparisons of an
 * instance share one budget, which limits the time that is spent on computing diffs.
 */
export class Differences {
  readonly #comparer = new Comparer(diffWordsWithSpace);

  constructor(readonly view: View) {}

  marked(at: number): string {
    const { colours, label } = this.view;
    return colourOf(at, colours)(colours.bold(label(at)));
  }

  /** Compares JSON values field by field. It shows the fields that differ, and then the equal ones. */
  fields(values: readonly Json[]): string {
    const fields = fieldsOf(values, []);
    const different = fields.filter(({ isSame }) => !isSame);
    const same = fields.filter(({ isSame }) => isSame);
    const count = `  ${plural(same.length, "field")} ${same.length === 1 ? "is" : "are"} the same`;
    return [
      ...different.slice(0, FIELDS_MAX).map((field) => this.#field(field)),
      ...this.leftOut(different.length - FIELDS_MAX, "more differing field"),
      ...(same.length > 0 ? [this.view.colours.dim(count)] : []),
      ...same.slice(0, EQUAL_FIELDS_MAX).map(({ name, texts }) => this.plain(`${name}: ${texts[0]}`, "    ")),
      ...this.leftOut(same.length - EQUAL_FIELDS_MAX, "more equal field"),
    ].join("\n");
  }

  /** The name of a field, and below it its value in each version. */
  #field({ name, texts }: Field): string {
    const { bold, dim } = this.view.colours;
    const lines = texts.map((text, at) =>
      text === undefined
        ? `    ${this.marked(at)}  ${dim("not there")}`
        : this.#line(this.#comparer.parts(text, besideOf(texts, at)), "    ", at),
    );
    return [bold(this.plain(name, "  ")), ...lines].join("\n");
  }

  /**
   * Formats the differences between the versions' texts. Two different texts are shown as one diff, in which a line
   * that only one of them has begins with that version's label. Three or more are shown one after the other. If all
   * texts are the same apart from their line ends or a byte order mark, the text is shown only once.
   */
  texts(stored: readonly string[]): string {
    const texts = stored.map(withPlainLineEnds);
    const forms = stored.map(formOf);
    const notes =
      new Set(forms).size === 1
        ? []
        : forms.map((form, at) => `  ${this.marked(at)}  ${this.view.colours.dim(`has ${form}`)}`);
    const [first = "", second = ""] = texts;
    if (texts.length > 2 || first === second) {
      const isOne = texts.every((text) => text === first);
      const shown = isOne
        ? [this.view.colours.dim("  the lines are the same"), this.#block(first, first)]
        : texts.map((text, at) => this.#block(text, besideOf(texts, at), at));
      return [...notes, ...shown].join("\n");
    }
    const lines = first.split("\n").length + second.split("\n").length;
    const changes = this.#comparer.changes(diffLines, first, second, lines);
    const blocks = changes.slice(0, CHANGES_MAX).map(({ value, added, removed }, place) => {
      const before = changes[place - 1];
      const next = changes[place + 1];
      if (removed) return this.#block(value, next?.added ? next.value : "", 0);
      if (added) return this.#block(value, before?.removed ? before.value : "", 1);
      return this.equal(value, before !== undefined, next !== undefined);
    });
    const left = changes.slice(CHANGES_MAX).filter(({ added, removed }) => added || removed);
    return [...notes, ...blocks, ...this.leftOut(left.length, "more difference")].join("\n");
  }

  /**
   * Shows one part of a merge, which is a field, a list element or a range of lines: its value in the common ancestor,
   * if that is known, and below that its value in each version whose index is in `shown`.
   */
  choices({ ancestor, values }: Part, kind: MergeView["kind"], shown: readonly number[]): string {
    const { dim } = this.view.colours;
    const texts = values.map((value) => value ?? undefined);
    const nothing = dim(kind === "text" ? "no lines" : "not there");
    const isNothing = (value: PartValue): value is null | "" => value === null || value === "";
    const lines = shown.map((at) => {
      const value = values[at] ?? null;
      if (isNothing(value)) return `${CHOICE_INDENT}${this.marked(at)}  ${nothing}`;
      return this.#block(value, ancestor ?? besideOf(texts, at), at, CHOICE_INDENT);
    });
    if (ancestor === undefined) return lines.join("\n");
    const margin = `${CHOICE_INDENT}   `;
    const was = isNothing(ancestor) ? margin + nothing : this.#block(ancestor, ancestor, undefined, margin);
    return [`${margin.slice(5)}${dim("was")}  ${was.slice(margin.length)}`, ...lines].join("\n");
  }

  /**
   * Formats a line that is not being compared, such as a heading or a line that all versions share. It is indented and
   * wrapped, but gets no version's label and no highlighting.
   */
  plain(text: string, indent: string): string {
    return this.#line([{ text, differs: false }], indent);
  }

  /**
   * Formats the lines of one version's `text`, and marks where it differs from `beside`, the text that it is compared
   * with. `at` is the version's index, which gives its label. Of a long text only an excerpt is shown, which begins
   * shortly before the first difference.
   */
  #block(text: string, beside: string, at?: number, indent = "  "): string {
    const lines: TextPart[][] = [[]];
    for (const { text: part, differs } of this.#comparer.parts(text.replace(/\n$/, ""), beside.replace(/\n$/, ""))) {
      for (const [place, piece] of part.split("\n").entries()) {
        if (place > 0) lines.push([]);
        lines.at(-1)?.push({ text: piece, differs });
      }
    }
    const firstDifferent = lines.findIndex((line) => line.some(({ differs }) => differs));
    const from = lines.length > LINES_MAX ? Math.max(0, firstDifferent - CONTEXT_LINES) : 0;
    return [
      ...this.#gap(from),
      ...lines.slice(from, from + LINES_MAX).map((line) => this.#line(line, indent, at)),
      ...this.leftOut(lines.length - from - LINES_MAX, "more line"),
    ].join("\n");
  }

  /**
   * Formats a run of equal lines. Only those next to a difference are shown: the first ones if the run follows a
   * difference (`followsOne`), and the last ones if it precedes one (`precedesOne`).
   */
  equal(
    text: string,
    followsOne: boolean,
    precedesOne: boolean,
    indent = " ".repeat(4 + this.view.label(0).length),
  ): string {
    const lines = text.replace(/\n$/, "").split("\n");
    const before = followsOne ? lines.slice(0, CONTEXT_LINES) : [];
    const after = precedesOne ? lines.slice(Math.max(before.length, lines.length - CONTEXT_LINES)) : [];
    const shown = (line: string): string => this.plain(line, indent);
    return [
      ...before.map(shown),
      ...this.#gap(lines.length - before.length - after.length, indent),
      ...after.map(shown),
    ].join("\n");
  }

  #gap(count: number, indent = "     "): string[] {
    return count > 0 ? [this.view.colours.dim(`${indent}⋮ ${plural(count, "equal line")}`)] : [];
  }

  leftOut(count: number, what: string): string[] {
    return count > 0 ? [this.view.colours.dim(`     ⋮ ${plural(count, what)}: ${this.view.advice}`)] : [];
  }

  /**
   * Formats one line of a value, wrapped into as many rows as it needs, with the parts that differ from other versions
   * highlighted. If `at` is given, the line begins with the label of the version that has this index, such as `A`.
   */
  #line(parts: readonly TextPart[], indent: string, at?: number): string {
    const { colours, width, label } = this.view;
    const head = at === undefined ? indent : `${indent}${this.marked(at)}  `;
    const margin = " ".repeat(indent.length + (at === undefined ? 0 : label(at).length + 2));
    const letters = excerpt(parts).flatMap(({ text, differs }) =>
      Array.from(printable(text), (letter) => ({ text: letter, differs })),
    );
    const needsMarks = !colours.isOn && letters.some(({ differs }) => !differs);
    const colour = colourOf(at ?? 0, colours);
    const rows = wrapped(letters, Math.max(20, width - margin.length)).flatMap((row, place) => {
      const runs = joined(row);
      const shown =
        (place === 0 ? head : margin) +
        runs.map(({ text, differs }) => (differs ? colour(colours.underline(text)) : text)).join("");
      const marks = runs.map(({ text, differs }) => (differs ? "^" : " ").repeat(columnsOf(text))).join("");
      return needsMarks && marks.includes("^") ? [shown, margin + marks.trimEnd()] : [shown];
    });
    return rows.join("\n");
  }
}

interface Field {
  readonly name: string;
  /** The field's value in each version, as JSON. Undefined for a version that lacks the field. */
  readonly texts: readonly (string | undefined)[];
  readonly isSame: boolean;
}

/**
 * Flattens the versions' values into a list of fields to compare. It descends into a field only if every version has an
 * object there, and not all of those are empty.
 */
function fieldsOf(values: readonly (Json | undefined)[], path: readonly string[]): readonly Field[] {
  const objects = values.every(isJsonObject) ? values : [];
  const names = [...new Set(objects.flatMap((object) => Object.keys(object)))];
  if (names.length > 0)
    return names.flatMap((name) =>
      fieldsOf(
        objects.map((object) => memberOf(object, name)),
        [...path, name],
      ),
    );
  const texts = values.map((value) => (value === undefined ? undefined : printJson(value)));
  return [{ name: path.join(".") || "the value", texts, isSame: values.every((value) => sameJson(value, values[0])) }];
}

/**
 * The text against which the differences of the version with the index `at` are marked: the first of `texts` that
 * differs from that version's own. Empty if there is none.
 */
function besideOf(texts: readonly (string | undefined)[], at: number): string {
  return texts.find((text) => text !== undefined && text !== texts[at]) ?? "";
}

/** Describes what a terminal does not show of a text: its kind of line ends, and a byte order mark. */
function formOf(text: string): string {
  const ends = Object.entries({ CRLF: /\r\n/, LF: /(?<!\r)\n/, CR: /\r(?!\n)/ }).filter(([, end]) => end.test(text));
  const names = ends.map(([name]) => name).join(" and ") || "LF";
  return `${text.startsWith("\ufeff") ? "a byte order mark, and " : ""}${names} line ends`;
}

function excerpt(parts: readonly TextPart[]): readonly TextPart[] {
  if (parts.reduce((sum, { text }) => sum + text.length, 0) <= WHOLE_LINE_CHARS) return parts;
  const shown: TextPart[] = [];
  let room = LINE_CHARS_MAX;
  for (const { text, differs } of parts) {
    if (room <= 0) return [...shown, { text: " …", differs: false }];
    const keep = differs || parts.length === 1 ? WHOLE_LINE_CHARS / 2 : CONTEXT_CHARS;
    const short = text.length > 3 * keep ? `${text.slice(0, keep)} … ${text.slice(-keep)}` : text;
    shown.push({ text: short.replace(/\p{Surrogate}/gu, ""), differs });
    room -= short.length;
  }
  return shown;
}

/**
 * Wraps a line, given as single characters, into rows of at most `width` columns. A full row ends after its last space
 * or comma if that is in its second half, and otherwise at the width.
 */
function wrapped(letters: readonly TextPart[], width: number): (readonly TextPart[])[] {
  const rows = [];
  let from = 0;
  do {
    let to = from;
    let used = 0;
    let gap = 0;
    for (; to < letters.length; to++) {
      const { text } = letters[to] as TextPart;
      used += text < "\u0300" ? 1 : columnsOf(text);
      if (used > width) break;
      if ((text === " " || text === ",") && used > width / 2) gap = to + 1;
    }
    const end = to < letters.length && gap > 0 ? gap : to;
    rows.push(letters.slice(from, end));
    from = end;
  } while (from < letters.length);
  return rows;
}

function joined(letters: readonly TextPart[]): readonly TextPart[] {
  const runs: { text: string; differs: boolean }[] = [];
  for (const letter of letters) {
    const last = runs.at(-1);
    if (last?.differs === letter.differs) last.text += letter.text;
    else runs.push({ ...letter });
  }
  return runs;
}
