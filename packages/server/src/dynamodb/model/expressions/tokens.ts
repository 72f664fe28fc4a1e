/** Splits an expression or a statement into tokens, and hands them to a parser one by one. */
import type { DynamoError } from "../errors.js";
import { EXPRESSION_OPERATORS_MAX } from "../limits.js";

export interface Token {
  /** The token's text, as it stands in the source. */
  readonly text: string;
  readonly start: number;
}

/**
 * The limit on how deeply an expression or a PartiQL statement may be nested. The parsers recurse for each bracket and
 * each NOT, and this many levels fit on the stack.
 */
const DEPTH_MAX = EXPRESSION_OPERATORS_MAX + 20;

export abstract class Tokens {
  protected readonly tokens: Token[] = [];
  protected at = 0;
  private depth = 0;

  /**
   * @param pattern A global regular expression that matches one token. Text that it skips, or captures in its first
   * group, is left out.
   */
  constructor(
    protected readonly source: string,
    pattern: RegExp,
  ) {
    pattern.lastIndex = 0;
    for (let match = pattern.exec(source); match !== null; match = pattern.exec(source)) {
      if (match[1] === undefined) this.tokens.push({ text: match[0], start: match.index });
    }
  }

  /** Creates the syntax error for the next token, for when that is not allowed where it stands. */
  abstract unexpected(): DynamoError;

  /**
   * The text of the next token, without consuming it. `ahead` selects a later token, or if negative an earlier one.
   * Empty if there is none.
   */
  peek(ahead = 0): string {
    return this.tokens[this.at + ahead]?.text ?? "";
  }

  next(): string {
    return this.tokens[this.at++]?.text ?? "";
  }

  /**
   * Whether the next token is `word`: a punctuation mark, or a keyword, which is given in upper case and matches in any
   * case.
   */
  sees(word: string): boolean {
    const text = this.peek();
    return text.length === word.length && (text === word || text.toUpperCase() === word);
  }

  take(word: string): boolean {
    const seen = this.sees(word);
    if (seen) this.at++;
    return seen;
  }

  takeOneOf<Word extends string>(words: readonly Word[]): Word | undefined {
    return words.find((word) => this.take(word));
  }

  expect(word: string): void {
    if (!this.take(word)) throw this.unexpected();
  }

  expectLike(form: RegExp): string {
    if (!form.test(this.peek())) throw this.unexpected();
    return this.next();
  }

  enclosed<T>(open: string, close: string, parse: () => T): T {
    this.expect(open);
    const parsed = this.nested(parse);
    this.expect(close);
    return parsed;
  }

  /** Parses one or more elements that are separated by `separator`, a punctuation mark or a keyword. */
  several<T>(separator: string, parse: () => T): [T, ...T[]] {
    const parsed: [T, ...T[]] = [parse()];
    while (this.take(separator)) parsed.push(parse());
    return parsed;
  }

  /** Runs a recursive step of the parser, and throws if the nesting gets too deep for the stack. */
  nested<T>(parse: () => T): T {
    if (++this.depth > DEPTH_MAX) throw this.unexpected();
    const parsed = parse();
    this.depth--;
    return parsed;
  }
}
