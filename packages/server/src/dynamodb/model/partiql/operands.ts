/**
 * The part of the PartiQL parser for literals, parameters, paths, functions and the predicates of a WHERE. parser.ts
 * extends it to whole statements.
 */
import { type DynamoError, invalid, rewording } from "../errors.js";
import { Grammar } from "../expressions/grammar.js";
import type { Syntax } from "../expressions/meaning.js";
import type { JsonObject } from "../json.js";
import { readNumber } from "../values/number.js";
import { checkAttributeName, readValue, type Allowance } from "../values/read.js";
import { attributeOf, type AttributeValue, isKeyType, scalarOf, setAttribute, typeOf } from "../values/value.js";

/**
 * Matches one token. The first group captures comments, which are dropped. The last alternative makes a token of each
 * character that fits no other.
 */
const TOKEN =
  /(--.*|\/\*[^]*?\*\/)|'(?:[^']|'')*'|"(?:[^"]|"")*"|[A-Za-z_$][\w$]*|(?:\d+\.?\d*|\.\d+)(?:[eE][+-]?\d+)?|<[<=>]|>[>=]|!=|\/\*[^]*|\S/gu;
const STRING = /^'./s;
const QUOTED_NAME = /^"./s;
const WORD = /^[A-Za-z_$]/;
const NUMBER = /^\.?\d/;
/** Matches a number with an exponent inside a JSON string, such as "1e400", so that an error can quote it. */
const WITH_EXPONENT = /(?<=")[+-]?[\d.]{1,99}e[+-]?\d{1,99}(?=")/gi;
/**
 * Matches the tokens that make a PartiQL statement malformed wherever they stand: a quote or a comment that is never
 * closed, or a character that PartiQL has no use for.
 */
const UNREADABLE = /^(?:['"]$|\/\*|[^\w$'".,:;?*/%|()[\]{}<>=!+-])/;
const FUNCTION =
  /^(?:attribute_(?:exists|not_exists|type)|begins_with|contains|size|missing|if_not_exists|list_append)$/;
const OPERATOR = /^(?:AND|BETWEEN|IN|IS|LIKE|OR)$/i;
const KEYWORD =
  /^(?:AND|AS|BETWEEN|BY|DELETE|FALSE|FROM|IN|INSERT|INTO|IS|LIKE|LIMIT|MISSING|NOT|NULL|OR|ORDER|REMOVE|RETURNING|SELECT|SET|TRUE|UPDATE|WHERE)$/i;

/**
 * The name that Amazon's errors give to the outermost value of a PartiQL literal. For example, `root[0]` is the first
 * element of a list.
 */
const ROOT = "root";

/** The type names that may follow IS, apart from MISSING, each with its DynamoDB type. */
const TYPE_NAMES = {
  NULL: "NULL",
  BOOL: "BOOL",
  BOOLEAN: "BOOL",
  STRING: "S",
  NUMERIC: "N",
  BLOB: "B",
  LIST: "L",
  STRUCT: "M",
  TUPLE: "M",
};

export const malformed = (problem: string): DynamoError =>
  invalid(`Statement wasn't well formed, can't be processed: ${problem}`);

const unquoted = (token: string): string => token.slice(1, -1).replaceAll(token.charAt(0).repeat(2), token.charAt(0));

export abstract class Operands extends Grammar {
  /** How many parameter markers (`?`) have been read. */
  protected marks = 0;

  constructor(
    source: string,
    protected readonly parameters: readonly AttributeValue[],
  ) {
    super(source, TOKEN);
    if (this.tokens.some(({ text }) => UNREADABLE.test(text))) throw malformed("");
  }

  unexpected(): DynamoError {
    const token = this.peek();
    if (OPERATOR.test(token)) return malformed("Unexpected operator");
    if (KEYWORD.test(token)) return malformed("Unexpected keyword");
    if (token !== "" && token !== ";") return malformed(`Unexpected token: ${token}`);
    const lacksSide = /^(?:AND|OR)$/i.test(this.peek(-1));
    return malformed(lacksSide ? "Missing right-hand side expression of infix operator" : "Unexpected term");
  }

  /** An error that ends with the line, the column and the length of a token: by default of the next one. */
  protected errorAt(problem: string, at = this.at): DynamoError {
    const { text = "", start = this.source.length } = this.tokens[at] ?? {};
    const lines = this.source.slice(0, start).split("\n");
    return invalid(`${problem} at ${lines.length}:${(lines.at(-1) as string).length + 1}:${text.length}`);
  }

  /** If the next tokens begin a function call, the function's name in lower case. */
  protected seenFunction(): string | undefined {
    return this.peek(1) === "(" && WORD.test(this.peek()) ? this.peek().toLowerCase() : undefined;
  }

  /**
   * Consumes a function call, which {@link seenFunction} must have found at the next token, and returns its arguments.
   */
  protected callArguments(): Syntax[] {
    this.next();
    return this.elements("(", ")", () => this.operand());
  }

  protected seesName(): boolean {
    return QUOTED_NAME.test(this.peek()) || (WORD.test(this.peek()) && !KEYWORD.test(this.peek()));
  }

  protected name(): string {
    if (!this.seesName()) throw this.peek(-1) === "." ? malformed("Invalid path dot component") : this.unexpected();
    const token = this.next();
    if (token === '""') throw invalid("Path component cannot be an empty string");
    return token.startsWith('"') ? unquoted(token) : token;
  }

  protected override subscript(): string | number {
    if (NUMBER.test(this.peek(1))) return super.subscript();
    return this.enclosed("[", "]", () => (STRING.test(this.peek()) ? this.key() : this.name()));
  }

  protected predicate(): Syntax {
    const left = this.operand();
    if (this.take("!=")) return this.withoutTruthValue(this.call("<>", [left, this.operand()]));
    const hasIs = this.take("IS");
    const isNegated = this.take("NOT");
    if (isNegated && !hasIs && !this.sees("IN") && !this.sees("BETWEEN")) throw this.unexpected();
    const parsed = hasIs ? this.typeTest(left) : (this.comparison(left) ?? left);
    return isNegated ? this.call("NOT", [parsed]) : this.withoutTruthValue(parsed);
  }

  private typeTest(tested: Syntax): Syntax {
    if (this.take("MISSING")) return this.call("attribute_not_exists", [tested]);
    const name = this.takeOneOf(Object.keys(TYPE_NAMES) as (keyof typeof TYPE_NAMES)[]);
    if (name === undefined) throw malformed("Expected type name");
    return this.call("attribute_type", [tested, { value: { S: TYPE_NAMES[name] } }]);
  }

  /**
   * Rewrites the comparison of a condition with a boolean literal, because a condition cannot be an operand in the
   * trees of DynamoDB's expressions. `contains(a, 1) = true` and `contains(a, 1) <> false` become `contains(a, 1)`, and
   * the opposite comparisons become its negation. Anything else is returned as it is.
   */
  private withoutTruthValue(parsed: Syntax): Syntax {
    if (!("name" in parsed) || (parsed.name !== "=" && parsed.name !== "<>")) return parsed;
    const [left, right] = parsed.args as [Syntax, Syntax];
    if (!("name" in left) || left.name === "size" || !("value" in right) || right.value.BOOL === undefined)
      return parsed;
    return right.value.BOOL === (parsed.name === "=") ? left : this.call("NOT", [left]);
  }

  protected choices(): Syntax[] {
    if (this.sees("(")) return this.operands();
    const choices = this.sees("?")
      ? (this.value().L ?? []).map((value) => ({ value }))
      : this.elements("[", "]", () => this.operand());
    if (choices.length > 0) return choices;
    throw invalid(
      "IN operator must have a left hand argument of type Variable Reference and right hand argument of type Seq with at least one member",
    );
  }

  protected operand(): Syntax {
    const left = this.term();
    const sign = this.takeOneOf(["+", "-"]);
    return sign === undefined ? left : this.call(sign, [left, this.term()]);
  }

  private term(): Syntax {
    if (this.sees("(")) return this.enclosed("(", ")", () => this.condition());
    const name = this.seenFunction();
    if (name === undefined) return this.seesName() ? { path: this.path() } : { value: this.value() };
    if (!FUNCTION.test(name)) throw this.errorAt(`Unrecognized function: ${name}`);
    return this.call(name === "missing" ? "attribute_not_exists" : name, this.callArguments());
  }

  /**
   * Parses a literal, or a `?` that stands for the statement's next parameter. A literal passes through `readValue`,
   * like the values of other requests, which sorts its sets and rejects it if it is nested too deeply.
   */
  private value(): AttributeValue {
    return this.take("?") ? this.parameter() : readValue(this.literal(ROOT));
  }

  /**
   * Parses a literal. `place` is its path within its attribute, such as `root[0]`, for error messages. It is undefined
   * for the whole item of an INSERT. A parameter (`?`) may stand for such an item or for an attribute's value, but not
   * for an element inside that value's list, set or map.
   */
  protected literal(place?: string): AttributeValue {
    if (this.sees("?") && place !== undefined && place !== ROOT)
      throw this.errorAt(`Unsupported data type: Parameter under key ${place}`);
    if (this.take("?")) return this.parameter();
    if (STRING.test(this.peek())) return { S: unquoted(this.next()) };
    if (this.sees("{")) return this.map(place);
    const called = this.seenFunction();
    if (called !== undefined) throw this.errorAt(`Unsupported data type: ${called} under key ${place ?? ROOT}`);
    let index = 0;
    const element = (): AttributeValue => this.literal(`${place ?? ROOT}[${index++}]`);
    if (this.sees("[")) return { L: this.elements("[", "]", element) };
    if (this.sees("<<")) return setOf(this.elements("<<", ">>", element));
    const word = this.takeOneOf(["NULL", "TRUE", "FALSE"]);
    if (word !== undefined) return word === "NULL" ? { NULL: true } : { BOOL: word === "TRUE" };
    const sign = this.takeOneOf(["+", "-"]) ?? "";
    return { N: numberOf(sign + this.expectLike(NUMBER), place ?? ROOT) };
  }

  private parameter(): AttributeValue {
    const value = this.parameters[this.marks++];
    if (value === undefined) throw parametersDiffer();
    return value;
  }

  private elements<T>(open: string, close: string, parse: () => T): T[] {
    return this.enclosed(open, close, () => (this.sees(close) ? [] : this.several(",", parse)));
  }

  private map(place: string | undefined): AttributeValue {
    const map: Record<string, AttributeValue> = {};
    this.elements("{", "}", () => {
      const name = this.key();
      if (attributeOf(map, name) !== undefined) throw invalid(`Duplicate keys found in a map: ${name}`);
      this.expect(":");
      setAttribute(map, name, this.literal(place === undefined ? ROOT : `${place}.${name}`));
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

/**
 * Whether a number's scale (its decimal places minus its exponent) does not fit into 32 bits, as in `1e9999999999`.
 * Amazon's PartiQL cannot parse such a number, and so does not give the usual error for one that is out of range.
 */
function isBeyondScale(number: string): boolean {
  const [, fraction = "", exponent = "0"] = /(?:\.(\d*))?e(.+)/i.exec(number) ?? [];
  return Math.abs(fraction.length - Number(exponent)) >= 2 ** 31;
}

/**
 * Validates one of a PartiQL statement's `Parameters`, and returns it in canonical form. It differs from `readValue`
 * only in having the error that Amazon's PartiQL gives for an extreme exponent.
 */
export function readParameter(json: JsonObject, allowance?: Allowance): AttributeValue {
  const reword = (problem: string): string => {
    const numbers = /^Number (?:over|under)flow/.test(problem) ? JSON.stringify(json).match(WITH_EXPONENT) : null;
    const number = numbers?.find(isBeyondScale);
    return number === undefined ? problem : `The parameter cannot be converted to a numeric value: ${number}`;
  };
  return rewording(reword, () => readValue(json, allowance));
}

function numberOf(text: string, place: string): string {
  if (isBeyondScale(text)) throw malformed("");
  return rewording(
    (problem) => `${problem} under ${place}`,
    () => readNumber(text),
  );
}

function setOf(members: readonly AttributeValue[]): AttributeValue {
  const [type, another] = new Set(members.map(typeOf));
  if (type === undefined) throw invalid("Empty bags are not supported");
  if (another === undefined && isKeyType(type)) return { [`${type}S`]: members.map(scalarOf) };
  throw invalid("Unsupported data type in Bag. DynamoDB only supports either numbers or strings in bags");
}
