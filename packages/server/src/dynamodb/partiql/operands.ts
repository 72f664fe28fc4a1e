/** The lower half of PartiQL's grammar: literals, parameters, paths, functions and the predicates of WHERE. */
import { type DynamoError, invalid } from "../errors.js";
import { Grammar } from "../expressions/grammar.js";
import type { Syntax } from "../expressions/meaning.js";
import { readNumber } from "../values/number.js";
import { checkAttributeName, readValue } from "../values/read.js";
import { attributeOf, type AttributeValue, isKeyType, scalarOf, setAttribute, typeOf } from "../values/value.js";

/** Comments are in the first group. The last alternative makes a token of each character that fits no other. */
const TOKEN =
  /(--.*|\/\*[^]*?\*\/)|'(?:[^']|'')*'|"(?:[^"]|"")*"|[A-Za-z_$][\w$]*|(?:\d+\.?\d*|\.\d+)(?:[eE][+-]?\d+)?|<[<=>]|>[>=]|!=|\/\*[^]*|\S/gu;
const STRING = /^'./s;
const QUOTED_NAME = /^"./s;
const WORD = /^[A-Za-z_$]/;
const NUMBER = /^\.?\d/;
const KEYWORD =
  /^(?:AND|AS|BETWEEN|BY|DELETE|FALSE|FROM|IN|INSERT|INTO|IS|LIMIT|MISSING|NOT|NULL|OR|ORDER|REMOVE|RETURNING|SELECT|SET|TRUE|UPDATE|WHERE)$/i;

/** What may follow IS, beside MISSING. */
const TYPE_NAMES = { NULL: "NULL", BOOL: "BOOL", BOOLEAN: "BOOL", STRING: "S", LIST: "L", STRUCT: "M", TUPLE: "M" };

export const malformed = (problem: string): DynamoError =>
  invalid(`Statement wasn't well formed, can't be processed: ${problem}`);

const unquoted = (token: string): string => token.slice(1, -1).replaceAll(token.charAt(0).repeat(2), token.charAt(0));

export abstract class Operands extends Grammar {
  /** How many `?` were read. */
  protected marks = 0;

  constructor(
    source: string,
    protected readonly parameters: readonly AttributeValue[],
  ) {
    super(source, TOKEN);
  }

  unexpected(): DynamoError {
    return malformed(this.peek() === "" ? "Unexpected end of statement" : `Unexpected token: ${this.peek()}`);
  }

  protected seesName(): boolean {
    return QUOTED_NAME.test(this.peek()) || (WORD.test(this.peek()) && !KEYWORD.test(this.peek()));
  }

  protected name(): string {
    if (!this.seesName()) throw this.unexpected();
    const token = this.next();
    if (token === '""') throw invalid("Path component cannot be an empty string");
    return token.startsWith('"') ? unquoted(token) : token;
  }

  protected override subscript(): string | number {
    return STRING.test(this.peek(1)) ? this.enclosed("[", "]", () => this.key()) : super.subscript();
  }

  protected predicate(): Syntax {
    const left = this.operand();
    if (this.take("!=")) return this.call("<>", [left, this.operand()]);
    const hasIs = this.take("IS");
    const isNegated = this.take("NOT");
    if (isNegated && !hasIs && !this.sees("IN") && !this.sees("BETWEEN")) throw this.unexpected();
    const parsed = hasIs ? this.typeTest(left) : (this.comparison(left) ?? left);
    return isNegated ? this.call("NOT", [parsed]) : this.withoutTruthValue(parsed);
  }

  private typeTest(tested: Syntax): Syntax {
    if (this.take("MISSING")) return this.call("attribute_not_exists", [tested]);
    const name = this.takeOneOf(Object.keys(TYPE_NAMES) as (keyof typeof TYPE_NAMES)[]);
    if (name === undefined) throw this.unexpected();
    return this.call("attribute_type", [tested, { value: { S: TYPE_NAMES[name] } }]);
  }

  /** `contains(a, 1) = true` means `contains(a, 1)`. */
  private withoutTruthValue(parsed: Syntax): Syntax {
    if (!("name" in parsed) || parsed.name !== "=") return parsed;
    const [left, right] = parsed.args as [Syntax, Syntax];
    if (!("name" in left) || left.name === "size" || !("value" in right) || right.value.BOOL === undefined)
      return parsed;
    return right.value.BOOL ? left : this.call("NOT", [left]);
  }

  protected choices(): Syntax[] {
    if (!this.sees("?")) return this.sees("[") ? this.operands("[", "]") : this.operands();
    const { L: elements = [] } = this.value();
    if (elements.length === 0) throw invalid("The IN operator needs a list with at least one value");
    return elements.map((value) => ({ value }));
  }

  protected operand(): Syntax {
    const left = this.term();
    const sign = this.takeOneOf(["+", "-"]);
    return sign === undefined ? left : this.call(sign, [left, this.term()]);
  }

  private term(): Syntax {
    if (this.sees("(")) return this.enclosed("(", ")", () => this.condition());
    if (this.peek(1) === "(" && WORD.test(this.peek())) {
      const name = this.next().toLowerCase();
      const args = this.operands();
      return this.call(
        name === "missing" ? "attribute_not_exists" : name === "exists" ? "attribute_exists" : name,
        args,
      );
    }
    return this.seesName() ? { path: this.path() } : { value: this.value() };
  }

  /** A literal or a parameter. `readValue` makes its sets canonical, and checks its depth. */
  private value(): AttributeValue {
    return readValue(this.literal());
  }

  protected literal(): AttributeValue {
    if (this.take("?")) return this.parameter();
    if (STRING.test(this.peek())) return { S: unquoted(this.next()) };
    if (this.sees("[")) return { L: this.elements("[", "]", () => this.literal()) };
    if (this.sees("<<")) return setOf(this.elements("<<", ">>", () => this.literal()));
    if (this.sees("{")) return this.map();
    const word = this.takeOneOf(["NULL", "TRUE", "FALSE"]);
    if (word !== undefined) return word === "NULL" ? { NULL: true } : { BOOL: word === "TRUE" };
    const sign = this.takeOneOf(["+", "-"]) ?? "";
    return { N: readNumber(sign + this.expectLike(NUMBER)) };
  }

  private parameter(): AttributeValue {
    const value = this.parameters[this.marks++];
    if (value === undefined) throw parametersDiffer();
    return value;
  }

  private elements<T>(open: string, close: string, parse: () => T): T[] {
    return this.enclosed(open, close, () => (this.sees(close) ? [] : this.several(",", parse)));
  }

  private map(): AttributeValue {
    const map: Record<string, AttributeValue> = {};
    this.elements("{", "}", () => {
      const name = this.key();
      if (attributeOf(map, name) !== undefined) throw invalid(`Duplicate keys found in a map: ${name}`);
      this.expect(":");
      setAttribute(map, name, this.literal());
    });
    return { M: map };
  }

  private key(): string {
    const key = this.take("?") ? this.parameter().S : unquoted(this.expectLike(STRING));
    if (key === undefined) throw invalid("The key of a map must be a string");
    checkAttributeName(key);
    return key;
  }
}

export const parametersDiffer = (): DynamoError =>
  invalid("Number of parameters in request and statement don't match.");

function setOf(members: readonly AttributeValue[]): AttributeValue {
  const [type, another] = new Set(members.map(typeOf));
  if (type === undefined) throw invalid("Empty bags are not supported");
  if (another === undefined && isKeyType(type)) return { [`${type}S`]: members.map(scalarOf) };
  throw invalid("Unsupported data type in Bag. DynamoDB only supports either numbers or strings in bags");
}
