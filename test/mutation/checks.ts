/**
 * Mutants that take one check out: a condition is always true or always false, one operand of `&&` or `||` no longer
 * counts, or a statement is left out. StrykerJS makes only some of these.
 */
import ts from "typescript";

export interface Removal {
  /** Offsets in the source. */
  start: number;
  end: number;
  /** Empty for a statement that is left out. */
  replacement: "true" | "false" | "";
}

const PREDICATE_TAKERS = new Set(["filter", "find", "some", "every"]);

export function removalsIn(source: string): Removal[] {
  const file = ts.createSourceFile("source.ts", source, ts.ScriptTarget.Latest);
  const removals: Removal[] = [];
  const add = (node: ts.Node, ...replacements: Removal["replacement"][]): void => {
    for (const replacement of replacements) removals.push({ start: node.getStart(file), end: node.end, replacement });
  };
  const visit = (node: ts.Node): void => {
    const condition = conditionOf(node);
    if (condition !== undefined) add(condition, "true", "false");
    if (ts.isExpressionStatement(node) && !node.getText(file).startsWith("super(")) add(node, "");
    if (ts.isBinaryExpression(node)) {
      const { kind } = node.operatorToken;
      // In `a && b && c`, the operand `a && b` is divided further when it is visited.
      const operands = [node.left, node.right].filter(
        (operand) => !ts.isBinaryExpression(operand) || operand.operatorToken.kind !== kind,
      );
      for (const operand of operands) {
        if (kind === ts.SyntaxKind.AmpersandAmpersandToken) add(operand, "true");
        if (kind === ts.SyntaxKind.BarBarToken) add(operand, "false");
      }
    }
    ts.forEachChild(node, visit);
  };
  visit(file);
  return removals;
}

/** The condition of an `if`, of a `?:`, or of a call such as `filter`. */
function conditionOf(node: ts.Node): ts.Node | undefined {
  if (ts.isIfStatement(node)) return node.expression;
  if (ts.isConditionalExpression(node)) return node.condition;
  if (!ts.isCallExpression(node) || !ts.isPropertyAccessExpression(node.expression)) return undefined;
  const [predicate] = node.arguments;
  if (!PREDICATE_TAKERS.has(node.expression.name.text) || predicate === undefined) return undefined;
  return ts.isArrowFunction(predicate) && !ts.isBlock(predicate.body) ? predicate.body : undefined;
}

/**
 * Puts each removal behind the switch `isMutantOn(index)`. A condition asks its switch only when the mutant would change
 * the result, so a check that never fires in a test counts as not reached by that test.
 */
export function withSwitches(source: string, removals: Removal[]): string {
  const insertions: { at: number; order: number; text: string }[] = [];
  for (const [index, { start, end, replacement }] of removals.entries()) {
    const indexOf = (wanted: string): number =>
      removals.findIndex((other) => other.start === start && other.end === end && other.replacement === wanted);
    // Both mutants of a condition share one call. In two calls, the outer would undo the inner.
    if (replacement === "false" && indexOf("true") >= 0) continue;
    const [before, after] =
      replacement === ""
        ? [`{ if (!isMutantOn(${index})) `, "}"]
        : ["mutatedCondition(mutatedCount, (", `), ${indexOf("true")}, ${indexOf("false")})`];
    // At one offset, ranges close from the inside out, and then open from the outside in.
    insertions.push({ at: start, order: 2 * source.length - end, text: before });
    insertions.push({ at: end, order: -start, text: after });
  }
  insertions.sort((a, b) => a.at - b.at || a.order - b.order);
  const pieces = insertions.map(({ at, text }, i) => source.slice(insertions[i - 1]?.at ?? 0, at) + text);
  // A condition in which another mutant has just changed a result is left alone, because the two could cancel out.
  return `let mutatedCount = 0;
    const mutatedCondition = (countBefore, value, toTrue, toFalse) => {
      const index = value ? toFalse : toTrue;
      if (index < 0 || mutatedCount !== countBefore || !isMutantOn(index)) return value;
      mutatedCount++;
      return !value;
    };
    ${pieces.join("")}${source.slice(insertions.at(-1)?.at ?? 0)}`;
}
