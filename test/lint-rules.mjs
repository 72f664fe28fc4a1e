/** Kvorum's own rules for oxlint (.oxlintrc.json). Both forbid ways of saving a line that cost the reader a second look. */

/** `[a, b] as const` is an array literal too. */
const withoutCast = (node) => (node?.type === "TSAsExpression" ? withoutCast(node.expression) : node);

const isTuple = (node) =>
  node?.type === "ArrayExpression" && node.elements.every((element) => element?.type !== "SpreadElement");

const noTupleAssignment = {
  create(context) {
    const textsOf = ({ elements }) =>
      elements
        .map((element) => (element === null ? "" : context.sourceCode.getText(withoutCast(element))))
        .sort()
        .join();
    const check = (node, targets, values) => {
      if (targets.type !== "ArrayPattern" || !isTuple(values)) return;
      const isSwap = textsOf(targets) === textsOf(values);
      if (!isSwap) context.report({ node, message: "Assign each value in a statement of its own." });
    };
    return {
      AssignmentExpression: (node) => check(node, node.left, withoutCast(node.right)),
      VariableDeclarator: (node) => check(node, node.id, withoutCast(node.init)),
    };
  },
};

const noLiteralSpread = {
  create: (context) => ({
    SpreadElement(node) {
      if (node.argument.type === "ObjectExpression" || node.argument.type === "ArrayExpression")
        context.report({ node, message: "Write out the members of this literal, without the spread." });
    },
  }),
};

export default {
  meta: { name: "kvorum" },
  rules: { "no-tuple-assignment": noTupleAssignment, "no-literal-spread": noLiteralSpread },
};
