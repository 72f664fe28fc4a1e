/**
 * The grammar of conditions, updates and projections. The parser knows what may stand where; `meaning.ts` then rejects
 * unknown functions, and operands of the wrong number or type. As at Amazon, a syntax error anywhere in an expression
 * is reported before those errors. Only a limit that is exceeded, such as that for a list index, stops the parser
 * earlier.
 */
import { type DynamoError, invalid } from "../errors.js";
import { EXPRESSION_OPERATORS_MAX } from "../limits.js";
import type { AttributeValue } from "../values/value.js";
import { Grammar } from "./grammar.js";
import { actionOf, checkDisjoint, conditionOf, type Syntax } from "./meaning.js";
import type { Placeholders } from "./placeholders.js";
import { isReserved } from "./reserved-words.js";
import type { Condition, Path, Projection, Update } from "./tree.js";

const TOKEN = /[A-Za-z]\w*|[#:]\w+|\d+|<[=>]|>=|[^ \t\r\n]/gu;
const WORD = /^[A-Za-z]/;
/** The keywords that give a syntax error where a name is expected. Other reserved words get an error of their own. */
const KEYWORD = /^(?:AND|OR|NOT|BETWEEN|IN|SET|ADD|DELETE)$/i;
const SECTIONS = ["SET", "REMOVE", "ADD", "DELETE"] as const;

/**
 * The kinds of error that the parser only notes, and reports after it has found no syntax error: redundant parentheses,
 * a reserved word as a name, and a section (such as SET) that an update has twice. Of several, Amazon reports the one
 * that is first in this list.
 */
const PROBLEMS = ["parentheses", "reserved", "section"] as const;

export function parseCondition(source: string, placeholders: Placeholders): Condition {
  const parser = new Parser(source, placeholders);
  return parser.counted(conditionOf(parser.whole(parser.condition())));
}

export function parseUpdate(source: string, placeholders: Placeholders): Update {
  const parser = new Parser(source, placeholders);
  const actions = parser.whole(parser.update());
  parser.checkDefined();
  checkDisjoint(actions.map((action) => action.path));
  return parser.counted(actions.map(({ section, path, operand }) => actionOf(section, path, operand)));
}

export function parseProjection(source: string, placeholders: Placeholders): Projection {
  const parser = new Parser(source, placeholders);
  const paths = parser.whole(parser.several(",", () => parser.path()));
  parser.checkDefined();
  checkDisjoint(paths);
  return paths;
}

interface ParsedAction {
  readonly section: (typeof SECTIONS)[number];
  readonly path: Path;
  readonly operand: Syntax | undefined;
}

class Parser extends Grammar {
  private readonly problems: (string | undefined)[] = [];
  /**
   * The error message for the first placeholder (`#name` or `:value`) that the expression uses, but the request does
   * not define. It is thrown later, because syntax errors come first.
   */
  private notDefined: string | undefined;
  /**
   * What was parsed inside the last pair of parentheses that was closed. If the next pair encloses the very same node,
   * as in `((a))`, the parentheses are redundant, which Amazon rejects.
   */
  private lastEnclosed: Syntax | undefined;

  constructor(
    source: string,
    private readonly placeholders: Placeholders,
  ) {
    super(source, TOKEN);
  }

  unexpected(): DynamoError {
    // The message quotes the wrong token with its two neighbours. If it is the first or the last token, the quote runs
    // to the start or the end of the source, including any blanks there.
    const next = this.tokens[this.at + 1];
    const near = this.source.slice(this.tokens[this.at - 1]?.start, next && next.start + next.text.length);
    return invalid(`Syntax error; token: "${this.peek() || "<EOF>"}", near: "${near}"`);
  }

  /**
   * Ends the parsing, and returns `parsed`. Throws if tokens are left, or if the parser has put off reporting an error,
   * such as a reserved word. Those wait until now, because Amazon prefers to report a syntax error, wherever that is in
   * the expression.
   */
  whole<T>(parsed: T): T {
    if (this.peek() !== "") throw this.unexpected();
    const problem = this.problems.find((each) => each !== undefined);
    if (problem !== undefined) throw invalid(problem);
    return parsed;
  }

  /**
   * Returns `checked`, unless the expression has too many operators. It is called after the checks of the expression's
   * syntax and operands, because Amazon reports those errors first.
   */
  counted<T>(checked: T): T {
    if (this.operators <= EXPRESSION_OPERATORS_MAX) return checked;
    throw invalid(`The expression contains too many operators; operator count: ${this.operators}`);
  }

  checkDefined(): void {
    if (this.notDefined !== undefined) throw invalid(this.notDefined);
  }

  private note(kind: (typeof PROBLEMS)[number], message: string): void {
    this.problems[PROBLEMS.indexOf(kind)] ??= message;
  }

  protected predicate(): Syntax {
    const followsParenthesis = this.peek(-1) === "(";
    // Parentheses at the start may enclose a condition, as in `(a = b)`, or only its first operand, as in `(a) = b`.
    const left = this.sees("(") ? this.parenthesized(() => this.condition()) : this.operand();
    const parsed = this.comparison(left) ?? left;
    if ("name" in parsed || (followsParenthesis && this.sees(")"))) return parsed;
    throw this.unexpected();
  }

  private parenthesized(parse: () => Syntax): Syntax {
    const inner = this.enclosed("(", ")", parse);
    if (inner === this.lastEnclosed) this.note("parentheses", "The expression has redundant parentheses;");
    this.lastEnclosed = inner;
    return inner;
  }

  protected operand(): Syntax {
    if (this.sees("(")) return this.parenthesized(() => this.operand());
    if (this.peek(1) === "(" && this.seesWord()) return this.call(this.next(), this.operands());
    const operand = this.peek().startsWith(":") ? { value: this.value() } : { path: this.path() };
    return this.notDefined === undefined ? operand : { problem: this.notDefined };
  }

  protected choices(): Syntax[] {
    return this.operands();
  }

  update(): ParsedAction[] {
    const actions: ParsedAction[] = [];
    do {
      const section = this.takeOneOf(SECTIONS);
      if (section === undefined) throw this.unexpected();
      if (actions.some((action) => action.section === section)) {
        this.note("section", `The "${section}" section can only be used once in an update expression;`);
      }
      actions.push(...this.several(",", () => this.action(section)));
    } while (this.peek() !== "");
    return actions;
  }

  private action(section: ParsedAction["section"]): ParsedAction {
    const path = this.path();
    if (section === "REMOVE") return { section, path, operand: undefined };
    if (section !== "SET") return { section, path, operand: { value: this.value() } };
    this.expect("=");
    return { section, path, operand: this.sum() };
  }

  private sum(): Syntax {
    const left = this.sees("(") ? this.parenthesized(() => this.sum()) : this.operand();
    const isSum = "name" in left && (left.name === "+" || left.name === "-");
    const sign = isSum ? undefined : this.takeOneOf(["+", "-"]);
    return sign === undefined ? left : this.call(sign, [left, this.operand()]);
  }

  private seesWord(): boolean {
    return WORD.test(this.peek()) && !KEYWORD.test(this.peek());
  }

  protected name(): string {
    if (this.seesWord()) {
      const word = this.next();
      if (isReserved(word)) this.note("reserved", `Attribute name is a reserved keyword; reserved keyword: ${word}`);
      return word;
    }
    const key = this.expectLike(/^#./);
    const name = this.placeholders.name(key);
    if (name === undefined)
      this.notDefined ??= `An expression attribute name used in the document path is not defined; attribute name: ${key}`;
    return name ?? key;
  }

  private value(): AttributeValue {
    const key = this.expectLike(/^:./);
    const value = this.placeholders.value(key);
    if (value !== undefined) return value;
    this.notDefined ??= `An expression attribute value used in expression is not defined; attribute value: ${key}`;
    return { NULL: true };
  }
}
