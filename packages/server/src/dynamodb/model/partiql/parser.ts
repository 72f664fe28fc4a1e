/** Parses the statements of DynamoDB's subset of PartiQL, its SQL-like query language. */
import { invalid } from "../errors.js";
import { actionOf, checkDisjoint, conditionOf } from "../expressions/meaning.js";
import { type Action, type Condition, isSamePath, type Path } from "../expressions/tree.js";
import { EXPRESSION_OPERATORS_MAX } from "../limits.js";
import { repeated } from "../tables/schema.js";
import { readItem } from "../values/read.js";
import { type AttributeValue, isSetType, typeOf } from "../values/value.js";
import { malformed, Operands, parametersDiffer } from "./operands.js";
import { columnOf, type Ordering, type Returning, type Select, type Statement, type Write } from "./statement.js";

/**
 * Parses a PartiQL statement, with one value in `parameters` for each `?`. Throws a ValidationException if it is
 * malformed, or has another number of parameters. It is not checked against its table here.
 */
export function parseStatement(source: string, parameters: readonly AttributeValue[] = []): Statement {
  return new Parser(source, parameters).whole();
}

const leftOver = (): Error => malformed("Unexpected token after expression");

function checkColumns(paths: readonly Path[]): void {
  const twice = repeated(paths.map(columnOf));
  if (twice !== undefined) throw invalid(`Duplicate identifiers in select clause: ${twice}`);
  // The paths are reversed, because Amazon's error names the later of two overlapping paths first.
  checkDisjoint(paths.toReversed());
}

class Parser extends Operands {
  whole(): Statement {
    const statement = this.statement();
    this.take(";");
    if (this.peek() !== "") throw leftOver();
    if (this.marks < this.parameters.length) throw parametersDiffer();
    if (statement.kind === "select") checkColumns(statement.paths ?? []);
    return statement;
  }

  private statement(): Statement {
    if (this.sees("SELECT")) return this.select();
    if (this.take("INSERT")) return this.insert();
    if (this.take("UPDATE")) return this.update(this.table(), () => this.where());
    if (this.take("DELETE")) return this.delete();
    if (this.take("EXISTS")) return this.exists();
    if (!this.take("FROM")) throw malformed("Expected data manipulation");
    // PartiQL's other way to write an update: FROM t WHERE … SET ….
    const table = this.table();
    const where = this.where();
    return this.update(table, () => where);
  }

  private select(): Select {
    this.expect("SELECT");
    const paths = this.take("*") ? undefined : this.several(",", () => this.selected());
    this.expect("FROM");
    const [table, index] = this.tableOrIndex();
    return { kind: "select", table, index, paths, where: this.where(), order: this.order() };
  }

  private selected(): Path {
    if (this.seenFunction() !== undefined) throw this.errorAt("Unexpected path component");
    return this.path();
  }

  private order(): Ordering[] {
    if (!this.take("ORDER")) return [];
    this.expect("BY");
    return this.several(",", () => ({ name: this.name(), isDescending: this.takeOneOf(["ASC", "DESC"]) === "DESC" }));
  }

  private exists(): Write {
    const { table, index, where } = this.enclosed("(", ")", () => this.select());
    if (index !== undefined) throw invalid("Operations on indices are not supported in transactions");
    return { kind: "exists", table, where, returning: undefined };
  }

  private insert(): Write {
    this.expect("INTO");
    const table = this.name();
    if (this.sees(".")) throw invalid("FROM clause may only contain a single table name");
    if (!this.take("VALUE")) throw leftOver();
    const { M: attributes } = this.literal();
    if (attributes === undefined) throw invalid("Unsupported operation: the value of an INSERT must be one map");
    return { kind: "insert", table, item: readItem(attributes) };
  }

  private update(table: string, whereOf: () => Condition | undefined): Write {
    const update: Action[] = [];
    do {
      const section = this.takeOneOf(["SET", "REMOVE"]);
      if (section === undefined) throw this.unexpected();
      if (section === "SET") update.push(...this.several(",", () => this.assignment()));
      else update.push({ op: section, path: this.path() });
    } while (this.sees("SET") || this.sees("REMOVE"));
    checkDisjoint(update.map((action) => action.path));
    return { kind: "update", table, update, where: whereOf(), returning: this.returning() };
  }

  private assignment(): Action {
    const path = this.path();
    this.expect("=");
    const called = this.seenFunction();
    const changesSet = called === "set_add" || called === "set_delete";
    return changesSet ? this.setAction(path, called.toUpperCase()) : actionOf("SET", path, this.operand());
  }

  /**
   * Parses the call in PartiQL's `SET a = set_add(a, …)`, which becomes the action `ADD a …` of an update expression.
   * `set_delete` becomes `DELETE` in the same way.
   */
  private setAction(path: Path, name: string): Action {
    const { at } = this;
    const [set, members, surplus] = this.callArguments();
    if (set === undefined || members === undefined || surplus !== undefined)
      throw this.errorAt(`${name} must have exactly two arguments`, at);
    if (!("path" in set) || !isSamePath(set.path, path))
      throw this.errorAt(`The first argument to ${name} must equal the assignment value`, at);
    // Amazon's error gives the position of the first argument here, although it is about the second.
    if (!("value" in members) || !isSetType(typeOf(members.value)))
      throw this.errorAt(`The second argument to ${name} must be a value with type SET`, at + 2);
    return { op: name === "SET_ADD" ? "ADD" : "DELETE", path, value: members.value };
  }

  private delete(): Write {
    this.expect("FROM");
    if (!this.seesName()) throw malformed("Expected identifier for simple path");
    const table = this.table();
    const where = this.where();
    const returning = this.returning();
    if (returning === undefined || returning === "ALL_OLD") return { kind: "delete", table, where, returning };
    const clause = `RETURNING ${returning.replace("UPDATED", "MODIFIED").replace("_", " ")} *`;
    throw invalid(`Invalid returning clause: ${clause}. Only RETURNING ALL OLD * is allowed in DELETE statements.`);
  }

  private tableOrIndex(): [table: string, index?: string] {
    const [table, ...below] = this.several(".", () => this.name());
    if (below.length > 1) throw invalid("A path may contain at most 2 components in the FROM clause");
    if (this.sees("AS") || this.seesName()) throw invalid("Aliasing is not supported");
    return below[0] === undefined ? [table] : [table, below[0]];
  }

  private table(): string {
    const [table, index] = this.tableOrIndex();
    if (index !== undefined) throw invalid("This operation is not supported on an index");
    return table;
  }

  private where(): Condition | undefined {
    if (!this.take("WHERE")) return undefined;
    this.operators = 0;
    const condition = this.condition();
    if (this.operators <= EXPRESSION_OPERATORS_MAX) return conditionOf(condition);
    // The message always has the limit plus one as its count, because Amazon stops counting there.
    throw invalid(`The expression contains too many operators; operator count: ${EXPRESSION_OPERATORS_MAX + 1}`);
  }

  private returning(): Returning | undefined {
    if (!this.take("RETURNING")) return undefined;
    const which = this.expectLike(/^(?:ALL|MODIFIED)$/i).toUpperCase();
    const when = this.expectLike(/^(?:OLD|NEW)$/i).toUpperCase();
    this.expect("*");
    return `${which === "ALL" ? which : "UPDATED"}_${when}` as Returning;
  }
}
