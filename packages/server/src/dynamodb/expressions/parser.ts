/**
 * The grammar of conditions, updates and projections. The parser knows what may stand where; `meaning.ts` then checks
 * functions and operands. A syntax error anywhere comes before all other errors, as at Amazon.
 */
import { type DynamoError, invalid } from "../errors.js";
import { EXPRESSION_BYTES_MAX, EXPRESSION_OPERATORS_MAX, LIST_INDEX_MAX, NESTING_LEVELS_MAX } from "../limits.js";
import { checkAttributeName } from "../values/read.js";
import type { AttributeValue } from "../values/value.js";
import { actionOf, type Call, checkDisjoint, COMPARATORS, conditionOf, type Syntax } from "./meaning.js";
import type { Placeholders } from "./placeholders.js";
import { isReserved } from "./reserved-words.js";
import { Tokens } from "./tokens.js";
import type { Condition, Path, Projection, Update } from "./tree.js";

const TOKEN = /[A-Za-z]\w*|[#:]\w+|\d+|<[=>]|>=|[^ \t\r\n]/gu;
const WORD = /^[A-Za-z]/;
/** These are a syntax error in the place of a name. */
const KEYWORD = /^(?:AND|OR|NOT|BETWEEN|IN|SET|ADD|DELETE)$/i;
const SECTIONS = ["SET", "REMOVE", "ADD", "DELETE"] as const;

/** Of several problems, Amazon reports the one that is first in this list. */
const PROBLEMS = ["parentheses", "reserved", "section", "undefined", "limit"] as const;

export function parseCondition(source: string, placeholders: Placeholders): Condition {
  const parser = new Parser(source, placeholders);
  return conditionOf(parser.whole(parser.condition()));
}

export function parseUpdate(source: string, placeholders: Placeholders): Update {
  const parser = new Parser(source, placeholders);
  const actions = parser.whole(parser.update());
  checkDisjoint(actions.map((action) => action.path));
  return actions.map(({ section, path, operand }) => actionOf(section, path, operand));
}

export function parseProjection(source: string, placeholders: Placeholders): Projection {
  const parser = new Parser(source, placeholders);
  const paths = parser.whole(parser.several(",", () => parser.path()));
  checkDisjoint(paths);
  return paths;
}

interface ParsedAction {
  readonly section: (typeof SECTIONS)[number];
  readonly path: Path;
  readonly operand: Syntax | undefined;
}

function withinBounds(source: string): string {
  if (source === "") throw invalid("The expression can not be empty;");
  const bytes = Buffer.byteLength(source);
  if (bytes <= EXPRESSION_BYTES_MAX) return source;
  throw invalid(`Expression size has exceeded the maximum allowed size; expression size: ${bytes}`);
}

class Parser extends Tokens {
  private readonly problems: (string | undefined)[] = [];
  private operators = 0;
  /** What the latest pair of parentheses enclosed. */
  private enclosed: Syntax | undefined;

  constructor(
    source: string,
    private readonly placeholders: Placeholders,
  ) {
    super(withinBounds(source), TOKEN);
  }

  unexpected(): DynamoError {
    const around = this.tokens.slice(Math.max(0, this.at - 1), this.at + 2);
    const last = around.at(-1);
    const near = last === undefined ? "" : this.source.slice(around[0]?.start, last.start + last.text.length);
    return invalid(`Syntax error; token: "${this.peek() || "<EOF>"}", near: "${near}"`);
  }

  /** Returns what was parsed, if the source ends there and no problem was noted. */
  whole<T>(parsed: T): T {
    this.expectEnd();
    if (this.operators > EXPRESSION_OPERATORS_MAX) {
      this.note("limit", `The expression contains too many operators; operator count: ${this.operators}`);
    }
    const problem = this.problems.find((each) => each !== undefined);
    if (problem !== undefined) throw invalid(problem);
    return parsed;
  }

  private note(kind: (typeof PROBLEMS)[number], message: string): void {
    this.problems[PROBLEMS.indexOf(kind)] ??= message;
  }

  private call(name: string, args: readonly Syntax[]): Call {
    this.operators += name === "AND" || name === "OR" ? args.length - 1 : 1;
    return { name, args };
  }

  condition(): Syntax {
    return this.joined("OR", () => this.joined("AND", () => this.negation()));
  }

  private joined(keyword: "AND" | "OR", parse: () => Syntax): Syntax {
    const parts = this.several(keyword, parse);
    return parts.length === 1 ? parts[0] : this.call(keyword, parts);
  }

  private negation(): Syntax {
    if (!this.take("NOT")) return this.comparison();
    return this.call("NOT", [this.nested(() => this.negation())]);
  }

  private comparison(): Syntax {
    const followsParenthesis = this.peek(-1) === "(";
    // Parentheses at the start may enclose a condition, or only its first operand.
    const left = this.sees("(") ? this.parenthesized(() => this.condition()) : this.operand();
    const comparator = this.takeOneOf(COMPARATORS);
    if (comparator !== undefined) return this.call(comparator, [left, this.operand()]);
    if (this.take("IN")) return this.call("IN", [left, ...this.arguments()]);
    if (this.take("BETWEEN")) {
      const low = this.operand();
      this.expect("AND");
      return this.call("BETWEEN", [left, low, this.operand()]);
    }
    if (!("name" in left) && !(followsParenthesis && this.sees(")"))) throw this.unexpected();
    return left;
  }

  private parenthesized(parse: () => Syntax): Syntax {
    this.expect("(");
    const inner = this.nested(parse);
    this.expect(")");
    if (inner === this.enclosed) this.note("parentheses", "The expression has redundant parentheses;");
    this.enclosed = inner;
    return inner;
  }

  private operand(): Syntax {
    if (this.sees("(")) return this.parenthesized(() => this.operand());
    if (this.peek().startsWith(":")) return { value: this.value() };
    if (this.peek(1) === "(" && this.seesWord()) return this.call(this.next(), this.arguments());
    return { path: this.path() };
  }

  private arguments(): Syntax[] {
    this.expect("(");
    const args = this.nested(() => this.several(",", () => this.operand()));
    this.expect(")");
    return args;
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

  path(): Path {
    const path: [string, ...(string | number)[]] = [this.name()];
    while (this.sees(".") || this.sees("[")) path.push(this.next() === "." ? this.name() : this.index());
    if (path.length > NESTING_LEVELS_MAX) {
      this.note("limit", `The document path has too many nesting levels; nesting levels: ${path.length}`);
    }
    return path;
  }

  private seesWord(): boolean {
    return WORD.test(this.peek()) && !KEYWORD.test(this.peek());
  }

  private seesPlaceholder(sign: "#" | ":"): boolean {
    return this.peek().length > 1 && this.peek().startsWith(sign);
  }

  private name(): string {
    if (this.seesWord()) {
      const word = this.next();
      if (isReserved(word)) this.note("reserved", `Attribute name is a reserved keyword; reserved keyword: ${word}`);
      return word;
    }
    if (!this.seesPlaceholder("#")) throw this.unexpected();
    const key = this.next();
    const name = this.placeholders.name(key);
    if (name !== undefined) checkAttributeName(name);
    else {
      const problem = "An expression attribute name used in the document path is not defined";
      this.note("undefined", `${problem}; attribute name: ${key}`);
    }
    return name ?? key;
  }

  private index(): number {
    if (!/^(?:0$|[1-9])/.test(this.peek())) throw this.unexpected();
    const digits = this.next();
    this.expect("]");
    if (Number(digits) > LIST_INDEX_MAX) {
      this.note("limit", `List index is not within the allowable range; index: [${digits}]`);
    }
    return Number(digits);
  }

  private value(): AttributeValue {
    if (!this.seesPlaceholder(":")) throw this.unexpected();
    const key = this.next();
    const value = this.placeholders.value(key);
    if (value !== undefined) return value;
    this.note("undefined", `An expression attribute value used in expression is not defined; attribute value: ${key}`);
    return { NULL: true };
  }
}
