/** What the grammars of expressions and of PartiQL share: AND, OR and NOT, comparisons, and paths. */
import { invalid } from "../errors.js";
import { LIST_INDEX_MAX, NESTING_LEVELS_MAX } from "../limits.js";
import { type Call, COMPARATORS, type Syntax } from "./meaning.js";
import { Tokens } from "./tokens.js";
import type { Path } from "./tree.js";

export abstract class Grammar extends Tokens {
  /**
   * The number of operators and functions parsed so far in an expression. It is counted because Amazon rejects an
   * expression with too many.
   */
  protected operators = 0;

  /**
   * Parses one of the conditions that AND, OR and NOT combine: a test such as a comparison or a function call, or a
   * whole condition in parentheses.
   */
  protected abstract predicate(): Syntax;
  protected abstract operand(): Syntax;
  /** Parses the list after IN. */
  protected abstract choices(): Syntax[];
  /** Parses an attribute's name, at the start of a path or after a dot. */
  protected abstract name(): string;

  protected call(name: string, args: readonly Syntax[]): Call {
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
    return this.take("NOT") ? this.call("NOT", [this.nested(() => this.negation())]) : this.predicate();
  }

  /** Parses the rest of a comparison whose first operand is `left`. Undefined if no comparison follows. */
  protected comparison(left: Syntax): Call | undefined {
    const comparator = this.takeOneOf(COMPARATORS);
    if (comparator !== undefined) return this.call(comparator, [left, this.operand()]);
    if (this.take("IN")) return this.call("IN", [left, ...this.choices()]);
    if (!this.take("BETWEEN")) return undefined;
    const low = this.operand();
    this.expect("AND");
    return this.call("BETWEEN", [left, low, this.operand()]);
  }

  protected operands(open = "(", close = ")"): Syntax[] {
    return this.enclosed(open, close, () => this.several(",", () => this.operand()));
  }

  path(): Path {
    const path: [string, ...(string | number)[]] = [this.name()];
    while (this.sees(".") || this.sees("[")) path.push(this.take(".") ? this.name() : this.subscript());
    if (path.length <= NESTING_LEVELS_MAX) return path;
    throw invalid(`The document path has too many nesting levels; nesting levels: ${path.length}`);
  }

  protected subscript(): string | number {
    const digits = this.enclosed("[", "]", () => this.expectLike(/^(?:0|[1-9]\d*)$/));
    if (Number(digits) <= LIST_INDEX_MAX) return Number(digits);
    throw invalid(`List index is not within the allowable range; index: [${digits}]`);
  }
}
