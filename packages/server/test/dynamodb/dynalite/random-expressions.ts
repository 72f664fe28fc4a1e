/**
 * Random values and expressions for the comparison with dynalite. Names and values are few, so that conditions often
 * hold and updates often fit. They leave out what dynalite gets wrong, which the unit tests of expressions cover:
 * - two missing operands, which it takes for equal, and the size of an empty string, which it takes for missing;
 * - equality of lists and maps; `contains` and `begins_with` on bytes that are not UTF-8; the order of strings beyond
 *   U+FFFF in conditions; NOT_CONTAINS on a missing attribute;
 * - `attribute_type` of `false`, and `ConditionalOperator` OR, which it decides by the first condition;
 * - several actions on one list, since its indexes shift between them; sums of more than 38 digits;
 * - an update that only removes, by which it creates a missing item.
 */
import type { Rng } from "@kvorum/core";

export type Json = Record<string, unknown>;
export type KeyType = "S" | "N" | "B";

const SCALARS = {
  S: ["a", "ab", "abc", "b", "B", "é"],
  N: ["0", "1", "1.0", "2", "10", "-1", "-1.25", "0.5", "1e3", "12345678901234567890.5"],
  B: ["AA==", "AAE=", "AQ==", "QUI=", "fw=="],
};
const MEMBERS = { SS: ["", "a", "b", "ab"], NS: ["1", "2", "10", "-0.5"], BS: ["AA==", "AQ==", "QUI="] };
export const KEY_TYPES: readonly KeyType[] = ["S", "N", "B"];
export const COMPARATORS = ["=", "<>", "<", "<=", ">", ">="];

/** Each attribute mostly has the type that its name suggests. */
const USUAL: Record<string, string> = {
  s: "S",
  n: "N",
  b: "B",
  ss: "SS",
  ns: "NS",
  bs: "BS",
  l: "L",
  m: "M",
  t: "BOOL",
};
export const NAMES = Object.keys(USUAL);
const TYPES = [...Object.values(USUAL), "NULL"];
const OLDER_OPERATORS = ["EQ", "NE", "LT", "LE", "GT", "GE", "NULL", "NOT_NULL", "CONTAINS", "BEGINS_WITH", "IN"];

export class RandomExpressions {
  private names: Json = {};
  private values: Json = {};

  constructor(protected readonly rng: Rng) {}

  protected oneIn(times: number): boolean {
    return this.rng.below(times) === 0;
  }

  /** From one to `most` different ones, in random order. */
  protected some<T>(choices: readonly T[], most: number): T[] {
    return [...new Set(Array.from({ length: 1 + this.rng.below(most) }, () => this.rng.pick(choices)))];
  }

  protected value(type: string, depth = 0): Json {
    if (type === "S" || type === "N" || type === "B") return { [type]: this.rng.pick(SCALARS[type]) };
    if (type === "SS" || type === "NS" || type === "BS") return { [type]: this.some(MEMBERS[type], 3) };
    if (type === "M") return { M: depth > 1 ? {} : this.attributes(depth + 1) };
    if (type !== "L") return { [type]: type === "NULL" || this.oneIn(2) };
    return { L: depth > 1 ? [] : this.some(TYPES, 4).map((each) => this.value(each, depth + 1)) };
  }

  protected valueFor(name: string, depth = 0): Json {
    return this.value(this.oneIn(10) ? this.rng.pick(TYPES) : (USUAL[name] as string), depth);
  }

  protected attributes(depth = 0): Json {
    return Object.fromEntries(this.some(NAMES, depth === 0 ? 20 : 6).map((name) => [name, this.valueFor(name, depth)]));
  }

  /** The placeholders that were handed out since the last call. */
  protected placeholders(): Json {
    const members = {
      ...(Object.keys(this.names).length > 0 && { ExpressionAttributeNames: this.names }),
      ...(Object.keys(this.values).length > 0 && { ExpressionAttributeValues: this.values }),
    };
    this.names = {};
    this.values = {};
    return members;
  }

  protected mark(value: Json): string {
    const key = `:v${Object.keys(this.values).length}`;
    this.values[key] = value;
    return key;
  }

  protected name(name: string): string {
    if (!this.oneIn(4)) return name;
    this.names[`#${name}`] = name;
    return `#${name}`;
  }

  /** A path that begins with `name`, and its last name. */
  private path(name: string): [path: string, last: string] {
    if (name === "l" && this.oneIn(2)) return [`${this.name(name)}[${this.rng.below(4)}]`, this.rng.pick(NAMES)];
    if (name !== "m" || this.oneIn(3)) return [this.name(name), name];
    const [below, last] = this.path(this.rng.pick(NAMES));
    return [`${this.name(name)}.${below}`, last];
  }

  protected projection(): string {
    const paths = this.some([...NAMES, "pk", "gone"], 4).map((name) => this.path(name)[0]);
    return paths.join(", ");
  }

  protected condition(depth = 0): string {
    if (depth > 2 || this.oneIn(2)) return this.test();
    const inner = (): string => (this.oneIn(2) ? `(${this.condition(depth + 1)})` : this.test());
    return this.oneIn(4) ? `NOT ${inner()}` : `${inner()} ${this.rng.pick(["AND", "OR", "or"])} ${inner()}`;
  }

  private test(): string {
    const { rng } = this;
    const [path, last] = this.path(rng.pick(NAMES));
    const type = KEY_TYPES.find((each) => USUAL[last]?.startsWith(each)) ?? rng.pick(KEY_TYPES);
    const scalar = (): string => this.mark(this.value(type));
    return rng.pick([
      () => `${path} ${rng.pick(COMPARATORS)} ${scalar()}`,
      () => `${scalar()} ${rng.pick(COMPARATORS)} ${path}`,
      () => `${path} ${rng.pick(["=", "<>"])} ${this.mark(this.value(rng.pick(["SS", "NS", "BOOL", "NULL"])))}`,
      () => `${path} BETWEEN ${scalar()} AND ${scalar()}`,
      () => `${path} IN (${scalar()}, ${scalar()})`,
      () => `${rng.pick(["attribute_exists", "attribute_not_exists"])}(${path})`,
      () => `attribute_type(${path}, ${this.mark({ S: rng.pick(TYPES.filter((each) => each !== "BOOL")) })})`,
      () => `${rng.pick(["begins_with", "contains", "contains"])}(${path}, ${scalar()})`,
      () => `size(${path}) ${rng.pick(COMPARATORS)} ${this.mark({ N: String(rng.below(4)) })}`,
    ])();
  }

  protected update(): string {
    const sections = new Map<string, string[]>();
    for (const name of this.some([...NAMES, "m", "l"], 3)) {
      const [section, action] = this.action(...this.path(name));
      sections.set(section, [...(sections.get(section) ?? []), action]);
    }
    if (!sections.has("SET") && !sections.has("ADD")) sections.set("SET", [`u = ${this.mark({ NULL: true })}`]);
    return [...sections].map(([section, actions]) => `${section} ${actions.join(", ")}`).join(" ");
  }

  private action(path: string, last: string): [section: string, action: string] {
    const type = USUAL[last] as string;
    const given = (): string => this.mark(this.value(type));
    const present = (): string => (this.oneIn(3) ? path : `if_not_exists(${path}, ${given()})`);
    if (this.oneIn(6)) return ["REMOVE", path];
    if (this.oneIn(3))
      return ["SET", `${path} = ${this.oneIn(4) ? this.path(last)[0] : this.mark(this.valueFor(last))}`];
    if (type in MEMBERS) return [this.rng.pick(["ADD", "DELETE"]), `${path} ${given()}`];
    if (type === "L") return ["SET", `${path} = list_append(${present()}, ${given()})`];
    if (type !== "N") return ["SET", `${path} = ${present()}`];
    if (this.oneIn(2)) return ["ADD", `${path} ${given()}`];
    return ["SET", `${path} = ${present()} ${this.rng.pick(["+", "-"])} ${given()}`];
  }

  /** For `Expected`, `QueryFilter` and `ScanFilter`. */
  protected olderConditions(member: string): Json {
    const conditions = this.some(["s", "n", "b"], 2).map((name) => {
      const ComparisonOperator = this.rng.pick(
        OLDER_OPERATORS.filter((each) => name !== "n" || each !== "BEGINS_WITH"),
      );
      const count = ComparisonOperator.endsWith("NULL") ? 0 : ComparisonOperator === "IN" ? 2 : 1;
      const AttributeValueList = Array.from({ length: count }, () => this.value(USUAL[name] as string));
      return [name, { ComparisonOperator, AttributeValueList }];
    });
    const isNamed = conditions.length > 1 && this.oneIn(2);
    return { [member]: Object.fromEntries(conditions), ...(isNamed && { ConditionalOperator: "AND" }) };
  }

  protected olderUpdates(): Json {
    const updates = this.some(NAMES, 3).map((name) => {
      const Action = this.rng.pick(/^(n|.s|l)$/.test(name) ? ["PUT", "ADD", "DELETE"] : ["PUT", "DELETE"]);
      const hasValue = Action !== "DELETE" || name.length === 2;
      return [name, { Action, ...(hasValue && { Value: this.valueFor(name) }) }];
    });
    return { AttributeUpdates: { ...Object.fromEntries(updates), u: { Value: { NULL: true } } } };
  }
}
