/**
 * Matches a schema's `pattern` without backtracking, by following all paths of its automaton at once (decision 113).
 * JavaScript's own engine can take exponential time, and RE2 lacks the lookaheads that Zod and Pydantic write.
 */
import type { AST } from "@eslint-community/regexpp";
import { loadRegexpp } from "./libraries.js";

/**
 * Counts work, in abstract steps, against the budget for validating one value against a JSON Schema. It throws once the
 * budget is used up, so that no schema or value can keep a node busy for long.
 */
export type Spend = (steps: number) => void;

type State = { seenAt?: number } & (
  | { readonly kind: "end" }
  | { readonly kind: "fork"; readonly next: State[] }
  | { readonly kind: "character"; readonly takes: (code: number) => boolean; readonly next: State }
  | { readonly kind: "assertion"; readonly holds: (text: string, at: number) => boolean; readonly next: State }
);

/**
 * The most states that the automaton for a JSON Schema's regular expression may have. A larger pattern is rejected,
 * which limits the automaton's memory, and its work for each character of a text. Repetitions are expanded, so
 * `a{1000}` alone has about a thousand states.
 */
const STATES_MAX = 10_000;

export class Pattern {
  readonly #start: State;
  readonly #isAnchored: boolean;
  readonly #flags: string;
  readonly #classes = new Map<string, (code: number) => boolean>();
  #states = 0;
  /**
   * Counts the text positions that all matches of this pattern have visited so far. So that a state of the automaton is
   * visited only once at each position, it is marked as visited with this number (`seenAt`). The number never repeats,
   * so the marks need not be cleared between positions or matches.
   */
  #position = 0;

  /**
   * @throws Error if the pattern is invalid, too large, or has a backreference, a lookbehind or inline flags, which the
   * automaton does not support.
   */
  constructor(
    private readonly source: string,
    private readonly spend: Spend,
  ) {
    // Use the Unicode flag only if the pattern is valid with it. Patterns from other languages may escape characters
    // such as `_`, which JavaScript allows only without that flag.
    this.#flags = isValid(source, "u") ? "u" : "";
    const parser = new (loadRegexpp().RegExpParser)();
    const { alternatives } = parser.parsePattern(source, 0, source.length, { unicode: this.#flags === "u" });
    this.#isAnchored = alternatives.every(({ elements: [first] }) => first?.raw === "^");
    this.#start = this.#either(alternatives, { kind: "end" });
  }

  test(text: string): boolean {
    return this.#matches(this.#start, text, 0, !this.#isAnchored);
  }

  /**
   * Ajv, the JSON Schema validator, caches compiled patterns under the text that this method returns, so it must differ
   * for different patterns.
   */
  toString(): string {
    return this.source;
  }

  #matches(start: State, text: string, from: number, mayStartLater: boolean): boolean {
    let due = [start];
    for (let at = from; due.length > 0;) {
      const code = this.#flags === "u" ? text.codePointAt(at) : text[at]?.charCodeAt(0);
      const position = ++this.#position;
      const after = mayStartLater && code !== undefined ? [start] : [];
      let steps = 0;
      for (let state = due.pop(); state !== undefined; state = due.pop(), steps++) {
        if (state.seenAt === position) continue;
        state.seenAt = position;
        if (state.kind === "end") return true;
        if (state.kind === "fork") due.push(...state.next);
        else if (state.kind === "assertion") {
          if (state.holds(text, at)) due.push(state.next);
        } else if (code !== undefined && state.takes(code)) after.push(state.next);
      }
      this.spend(steps);
      due = after;
      at += (code ?? 0) > 0xffff ? 2 : 1;
    }
    return false;
  }

  #either(alternatives: readonly AST.Alternative[], next: State): State {
    const starts = alternatives.map(({ elements }) =>
      elements.reduceRight((rest, each) => this.#one(each, rest), next),
    );
    return starts.length === 1 ? (starts[0] as State) : { kind: "fork", next: starts };
  }

  #one(element: AST.Element, next: State): State {
    if (++this.#states > STATES_MAX) throw new Error("it repeats too much; limit a length with maxLength instead");
    switch (element.type) {
      case "Character":
        return { kind: "character", takes: (code) => code === element.value, next };
      case "CharacterClass":
      case "CharacterSet":
        return { kind: "character", takes: this.#classOf(element.raw), next };
      case "Group":
      case "CapturingGroup":
        if (element.type === "Group" && element.modifiers) break;
        return this.#either(element.alternatives, next);
      case "Quantifier":
        return this.#repeated(element, next);
      case "Assertion":
        if (element.kind === "lookbehind") break;
        return { kind: "assertion", holds: this.#assertionOf(element), next };
    }
    throw new Error(`${element.raw} is not supported: there are no backreferences, lookbehinds or flags`);
  }

  #repeated({ element, min, max }: AST.Quantifier, next: State): State {
    let rest = next;
    if (max === Infinity) {
      const paths = [next];
      rest = { kind: "fork", next: paths };
      paths.push(this.#one(element, rest));
    } else for (let count = min; count < max; count++) rest = { kind: "fork", next: [next, this.#one(element, rest)] };
    for (let count = 0; count < min; count++) rest = this.#one(element, rest);
    return rest;
  }

  #assertionOf(assertion: AST.BoundaryAssertion | AST.LookaheadAssertion): (text: string, at: number) => boolean {
    if (assertion.kind === "lookahead") {
      const start = this.#either(assertion.alternatives, { kind: "end" });
      return (text, at) => this.#matches(start, text, at, false) !== assertion.negate;
    }
    const boundary = new RegExp(assertion.raw, "y");
    return (text, at) => {
      boundary.lastIndex = at;
      return boundary.test(text);
    };
  }

  /**
   * Returns a test of whether a character is in the class `raw`, such as `[a-z]`. It uses JavaScript's own regular
   * expressions, which is safe here, because matching a single character needs no backtracking.
   */
  #classOf(raw: string): (code: number) => boolean {
    const known = this.#classes.get(raw);
    if (known !== undefined) return known;
    const native = new RegExp(`^${raw}$`, this.#flags);
    const ascii: boolean[] = [];
    const test = (code: number): boolean => native.test(String.fromCodePoint(code));
    const takes = (code: number): boolean => (code < 128 ? (ascii[code] ??= test(code)) : test(code));
    this.#classes.set(raw, takes);
    return takes;
  }
}

function isValid(source: string, flags: string): boolean {
  try {
    return Boolean(new RegExp(source, flags));
  } catch {
    return false;
  }
}
