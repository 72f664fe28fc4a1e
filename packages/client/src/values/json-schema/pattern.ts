/**
 * Turns a schema's `pattern` into automata (automaton.ts). JavaScript's own engine can take exponential time, and RE2
 * lacks the lookaheads that Zod and Pydantic write.
 */
import { RegExpParser, type AST } from "@eslint-community/regexpp";
import { Automaton, type Assertion, type Spend, type State } from "./automaton.js";
import { inUnicodeSyntax, syntaxErrorOf } from "./pattern-syntax.js";

const isStart: Assertion = (_, at) => at === 0;
const isEnd: Assertion = ({ text }, at) => at === text.length;
const isBoundary: Assertion = ({ text }, at) => /\w/.test(text.charAt(at - 1)) !== /\w/.test(text.charAt(at));
const isNoBoundary: Assertion = (subject, at) => !isBoundary(subject, at);

export class Pattern {
  /** About how many states the automata have. Repetitions are expanded, so `a{1000}` alone has a thousand. */
  readonly size: number;
  /**
   * Why the pattern has no meaning in Unicode mode, if so. No new schema may have such a pattern. In a schema that an
   * earlier release has stored, it keeps the meaning that it had there, which is that of JavaScript's other mode.
   */
  readonly unicodeError: string | undefined;
  readonly #alternatives: readonly AST.Alternative[];
  readonly #classes = new Map<string, (code: number) => boolean>();
  readonly #lookarounds = new Map<AST.LookaroundAssertion, Assertion>();
  #automaton: Automaton | undefined;

  /** @throws Error if the pattern is invalid, or has a backreference or inline flags, which no automaton supports. */
  constructor(readonly source: string) {
    const respelled = inUnicodeSyntax(source);
    this.unicodeError = syntaxErrorOf(respelled, "u");
    const unicode = this.unicodeError === undefined;
    const text = unicode ? respelled : source;
    this.#alternatives = new RegExpParser().parsePattern(text, 0, text.length, { unicode }).alternatives;
    this.size = sizeOfAll(this.#alternatives);
  }

  test(text: string, spend: Spend): boolean {
    this.#automaton ??= this.#automatonOf(this.#alternatives, {
      beginsAnywhere: !this.#alternatives.every(({ elements: [first] }) => first?.raw === "^"),
    });
    return this.#automaton.matches({ text, spend });
  }

  #automatonOf(alternatives: readonly AST.Alternative[], { beginsAnywhere = true, isBackward = false }): Automaton {
    const either = (choices: readonly AST.Alternative[], next: State): State => {
      const starts = choices.map(({ elements }) =>
        (isBackward ? elements : elements.toReversed()).reduce((rest, each) => one(each, rest), next),
      );
      return starts.length === 1 ? (starts[0] as State) : { kind: "fork", next: starts };
    };
    const one = (element: AST.Element, next: State): State => {
      if (element.type === "Group" || element.type === "CapturingGroup") return either(element.alternatives, next);
      if (element.type === "Quantifier") return repeated(element, next);
      if (element.type === "Assertion") return { kind: "assertion", holds: this.#assertionOf(element), next };
      if (element.type === "Character") return { kind: "character", takes: (code) => code === element.value, next };
      return { kind: "character", takes: this.#classOf(element.raw), next };
    };
    const repeated = ({ element, min, max }: AST.Quantifier, next: State): State => {
      let rest = next;
      if (max === Infinity) {
        const paths = [next];
        rest = { kind: "fork", next: paths };
        paths.push(one(element, rest));
      } else for (let count = min; count < max; count++) rest = { kind: "fork", next: [next, one(element, rest)] };
      for (let count = 0; count < min; count++) rest = one(element, rest);
      return rest;
    };
    const isUnicode = this.unicodeError === undefined;
    return new Automaton(either(alternatives, { kind: "end" }), { isUnicode, isBackward, beginsAnywhere });
  }

  #assertionOf(assertion: AST.Assertion): Assertion {
    if (assertion.kind === "word") return assertion.negate ? isNoBoundary : isBoundary;
    if (!("alternatives" in assertion)) return assertion.kind === "start" ? isStart : isEnd;
    const holds = this.#lookarounds.get(assertion) ?? this.#lookaroundOf(assertion);
    this.#lookarounds.set(assertion, holds);
    return holds;
  }

  /**
   * Trying a lookahead at each position would take quadratic time. But it holds exactly where a match of the reversed
   * expression ends, and one backward pass finds all those positions. Most lookaheads stand at the start of the text,
   * where trying them is cheaper.
   */
  #lookaroundOf({ alternatives, kind, negate }: AST.LookaroundAssertion): Assertion {
    const isBackward = kind === "lookahead";
    let atStart: Automaton | undefined;
    let anywhere: Automaton | undefined;
    return (subject, at) =>
      negate !==
      (isBackward && at === 0
        ? (atStart ??= this.#automatonOf(alternatives, { beginsAnywhere: false })).matches(subject)
        : (anywhere ??= this.#automatonOf(alternatives, { isBackward })).endsAt(subject, at));
  }

  /**
   * Returns a test of whether a character is in the class `raw`, such as `[a-z]`. It uses JavaScript's own regular
   * expressions, which is safe here, because matching a single character needs no backtracking.
   */
  #classOf(raw: string): (code: number) => boolean {
    const known = this.#classes.get(raw);
    if (known !== undefined) return known;
    const native = new RegExp(`^${raw}$`, this.unicodeError === undefined ? "u" : "");
    const ascii: boolean[] = [];
    const test = (code: number): boolean => native.test(String.fromCodePoint(code));
    const takes = (code: number): boolean => (code < 128 ? (ascii[code] ??= test(code)) : test(code));
    this.#classes.set(raw, takes);
    return takes;
  }
}

function sizeOfAll(alternatives: readonly AST.Alternative[]): number {
  const sizes = alternatives.map(({ elements }) => elements.reduce((sum, each) => sum + sizeOf(each), 0));
  return sizes.reduce((sum, size) => sum + Math.max(size, 1), 0);
}

function sizeOf(element: AST.Element): number {
  if (element.type === "Backreference" || (element.type === "Group" && element.modifiers))
    throw new Error(`${element.raw} is not supported: there are no backreferences or flags`);
  if (element.type !== "Quantifier") return 1 + ("alternatives" in element ? sizeOfAll(element.alternatives) : 0);
  const { min, max } = element;
  const size = sizeOf(element.element);
  return max === 0 ? 1 : 1 + (max === Infinity ? min + 1 : max) * size;
}
