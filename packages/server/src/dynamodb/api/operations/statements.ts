/** PartiQL's operations: ExecuteStatement, BatchExecuteStatement and ExecuteTransaction. */
import { DynamoError, invalid, rewording, UnconfirmedRefusal } from "../../model/errors.js";
import { consumedByTable, consumedCapacity, isMetered, readUnits, unitsOf } from "../../model/items/capacity.js";
import type { Metering, Usage } from "../../model/items/capacity.js";
import { checkKey } from "../../model/items/keys.js";
import { storedSize } from "../../model/items/outline.js";
import { encodeItem } from "../../model/items/stored.js";
import type { PlannedWrite, Written } from "../../model/items/write.js";
import { BATCH_WRITES_MAX, STATEMENT_LENGTH_MAX, TRANSACTION_ACTIONS_MAX, isName } from "../../model/limits.js";
import * as members from "../../model/members.js";
import { readParameter } from "../../model/partiql/operands.js";
import { parseStatement } from "../../model/partiql/parser.js";
import { checkExists, checkStatement, keyOfSelect, planStatement } from "../../model/partiql/plan.js";
import type { Select, Statement, Write } from "../../model/partiql/statement.js";
import { boolean, integer, list, readRequest, required, structure, text } from "../../model/shapes.js";
import type { Structure } from "../../model/shapes.js";
import type { Table } from "../../model/table.js";
import { Allowance } from "../../model/values/read.js";
import type { AttributeValue, Item } from "../../model/values/value.js";
import type { RequestReads } from "../../../network/http/reading.js";
import { NodeFailure } from "../../../base/node-failure.js";
import { rightsToWrite, printed, shownItem, shownRow } from "../items/answers.js";
import { checkDistinct } from "../items/ids.js";
import { fetchInTurn, readingOf } from "../items/several.js";
import { writeItem } from "../items/single.js";
import { cancelled, fetchTogether, planEach, type Reason, writeTogether } from "../items/together.js";
import type { Context, Operation } from "../operation.js";
import { readRows } from "../partiql/select.js";
import { inStep, mapInSteps } from "../steps.js";

const GIVEN = {
  Statement: required(text({ min: 1, max: STATEMENT_LENGTH_MAX })),
  Parameters: list(members.attributeValue, { min: 1, max: STATEMENT_LENGTH_MAX }),
  ReturnValuesOnConditionCheckFailure: members.returnValuesOnConditionCheckFailure,
};
type Given = Structure<typeof GIVEN> & { readonly ConsistentRead?: boolean };
const ReturnConsumedCapacity = members.returnConsumedCapacity;

const SINGLE = structure({
  ...GIVEN,
  ConsistentRead: boolean,
  // The limit on the length of `NextToken` is four times Amazon's. Kvorum's token holds the last item's table and index
  // keys, which can have 15 KB, and JSON escapes and base64 can turn each of those bytes into eight.
  NextToken: text({ min: 1, max: 131_072 }),
  Limit: integer({ min: 1 }),
  ReturnConsumedCapacity,
});
const BATCH = structure({
  Statements: required(list(structure({ ...GIVEN, ConsistentRead: boolean }), { min: 1, max: BATCH_WRITES_MAX })),
  ReturnConsumedCapacity,
});
const TRANSACTION = structure({
  TransactStatements: required(list(structure(GIVEN), { min: 1, max: TRANSACTION_ACTIONS_MAX })),
  ClientRequestToken: text({ min: 1, max: 36 }),
  ReturnConsumedCapacity,
});

const DUPLICATE = "Duplicate primary key exists in table";

const isSelect = (statement: Statement): statement is Select => statement.kind === "select";

const parametersOf = ({ Parameters = [] }: Given, allowance = new Allowance()): AttributeValue[] =>
  Parameters.map((json) => readParameter(json, allowance));

/** Whether the text can name a table or an index in a PartiQL statement: it is a valid name, or begins like an ARN. */
const isNameOrArn = (text: string): boolean => isName(text) || text.startsWith("arn:");

function parse(source: string, parameters: readonly AttributeValue[]): Statement {
  const statement = parseStatement(source, parameters);
  const index = isSelect(statement) ? statement.index : undefined;
  if (isNameOrArn(statement.table) && (index === undefined || isNameOrArn(index))) return statement;
  throw invalid("Table name should be within the length [3, 255] and only contain 'a-z', 'A-Z', '0-9', '-', '_', '.'.");
}

function parseAlone(given: Given): Statement {
  const statement = parse(given.Statement, parametersOf(given));
  if (statement.kind === "exists") throw invalid("EXISTS can only be used in ExecuteTransaction write requests.");
  return statement;
}

const showsFailed = (given: Given): boolean => given.ReturnValuesOnConditionCheckFailure === "ALL_OLD";

function tableOf(context: Context, statement: Statement, given: Given): Table {
  if (isSelect(statement) || statement.kind === "exists") return context.table(statement.table, "read");
  return context.table(
    statement.table,
    rightsToWrite({ returns: statement.returning, showsFailed: showsFailed(given) }),
  );
}

function plan(table: Table, statement: Write, given: Given, metering: Metering): PlannedWrite {
  return planStatement(table, statement, { showsFailed: showsFailed(given), isMetered: isMetered(metering) });
}

/**
 * Runs a statement's write. A put can only come from an INSERT, whose one condition is that the item does not exist, so
 * its failure is reported as a duplicate.
 */
async function write(context: Context, planned: PlannedWrite): Promise<Written> {
  try {
    return await writeItem(context, planned);
  } catch (error) {
    const hasFailed = error instanceof DynamoError && error.type === "ConditionalCheckFailedException";
    throw hasFailed && planned.rules.action === "put" ? new DynamoError("DuplicateItemException", DUPLICATE) : error;
  }
}

export const executeStatement: Operation = async (json, context) => {
  const request = readRequest(SINGLE, json);
  const { ReturnConsumedCapacity: metering, ConsistentRead: isConsistent = false, Limit, NextToken } = request;
  const statement = parseAlone(request);
  const capacity = (usage: Usage | undefined): unknown => usage && consumedCapacity(metering, statement.table, usage);
  if (isSelect(statement)) {
    const read = await readRows(context, statement, { isConsistent, limit: Limit, nextToken: NextToken });
    return printed({
      Items: read.rows,
      NextToken: read.nextToken,
      LastEvaluatedKey: read.lastKey,
      ConsumedCapacity: capacity(read.usage),
    });
  }
  const table = tableOf(context, statement, request);
  checkStatement(table, statement);
  const { attributes, usage } = await write(context, plan(table, statement, request, metering));
  return printed({ Items: attributes === undefined ? [] : [shownItem(attributes)], ConsumedCapacity: capacity(usage) });
};

/**
 * A PartiQL statement of a batch that has been validated against its table, and is ready to run. `table` and `key` name
 * its item, so that a batch which names one twice can be rejected.
 */
interface CheckedStatement {
  readonly table: Table;
  readonly key: Item;
  run(reading: RequestReads): Promise<Written>;
}

function writeStep(context: Context, planned: PlannedWrite): CheckedStatement {
  return { table: planned.table, key: planned.key, run: () => inStep(context, () => write(context, planned)) };
}

function readStep(context: Context, table: Table, key: Item, select: Select, given: Given): CheckedStatement {
  checkKey(table.key, key);
  const keep = (stored: Uint8Array | undefined) => {
    const usage = unitsOf(readUnits(storedSize(stored), given.ConsistentRead === true));
    return { attributes: stored && shownRow(select, stored), usage, bytes: stored?.length ?? 0, size: 0 };
  };
  const run = async (reading: RequestReads): Promise<Written> =>
    (await fetchInTurn(context, reading, { table, key }, keep)) as Written;
  return { table, key, run };
}

/**
 * Decides whether an error from one PartiQL statement fails its whole batch. If it concerns only that statement, as a
 * failed condition does, it is returned for the statement's own entry in the response. Otherwise it is thrown. A
 * failure of the cluster thus fails the whole batch, with an error after which the SDK retries. If the SDK sends an
 * invocation ID, the writes that have already run are recognized in that retry, and do not run twice.
 */
function ownError(error: unknown): DynamoError {
  if (error instanceof DynamoError && error.status === 400 && error.type !== "SerializationException") return error;
  // A conflict with a running transaction is reported for this statement alone, if the statement surely had no effect.
  // If the whole batch failed with that error, no SDK would retry it, and the application would wrongly conclude that
  // none of its statements had run.
  if (error instanceof NodeFailure && error.problem.code === "transaction-conflict" && error.problem.effect === "none")
    return new DynamoError("TransactionConflictException", error.problem.detail);
  if (error instanceof NodeFailure && error.problem.code === "idempotency-mismatch")
    return invalid(error.problem.detail);
  // The batch's effect is unknown even if this failure had none, because other statements may have been applied.
  throw error instanceof NodeFailure ? new NodeFailure({ ...error.problem, effect: "unknown" }) : error;
}

function shownError({ type, message, members: { Item: item } }: DynamoError): object {
  const Code = type === "ValidationException" ? "ValidationError" : type.replace(/Exception$/, "");
  return { Code, Message: message, Item: item && shownItem(encodeItem(item as Item)) };
}

export const batchExecuteStatement: Operation = async (json, context) => {
  const { Statements, ReturnConsumedCapacity: metering } = readRequest(BATCH, json);
  const kinds = new Set<boolean>();
  const steps = await mapInSteps(
    context,
    Statements,
    (given): (CheckedStatement & { readonly name: string }) | { readonly refusal: object } => {
      // As at Amazon, a statement's error in the response has a `TableName` only if the statement has passed the first
      // checks below: it was parsed, its table exists, it fits that table, and, if it is a SELECT, it names a key.
      let TableName: string | undefined;
      try {
        const statement = parseAlone(given);
        const table = tableOf(context, statement, given);
        checkStatement(table, statement);
        kinds.add(isSelect(statement));
        const key = isSelect(statement) ? keyOfSelect(table, statement, context.operation) : {};
        TableName = table.name;
        const step = isSelect(statement)
          ? readStep(context, table, key, statement, given)
          : writeStep(context, plan(table, statement, given, metering));
        return { ...step, name: statement.table };
      } catch (error) {
        if (error instanceof UnconfirmedRefusal && context.isConfirmed !== true) throw error;
        return { refusal: { TableName, Error: shownError(ownError(error)) } };
      }
    },
  );
  if (kinds.size > 1) throw invalid("Read and write requests together in the same batch is not supported.");
  const checked = steps.filter((step) => "run" in step);
  checkDistinct(context, checked);
  // The response needs no size limit: a batch has at most 25 statements, and each returns at most one item.
  const reading = readingOf(
    context,
    checked.map(({ table }) => table),
    Infinity,
  );
  const outcomes = await Promise.all(
    steps.map(async (step) => {
      if ("refusal" in step) return step;
      const done = await step.run(reading).catch(ownError);
      return done instanceof DynamoError
        ? { refusal: { TableName: step.table.name, Error: shownError(done) } }
        : { ...step, done };
    }),
  );
  const usages: [string, Usage | undefined][] = [];
  const Responses = outcomes.map((outcome) => {
    if ("refusal" in outcome) return outcome.refusal;
    const { table, name, done } = outcome;
    usages.push([name, done.usage]);
    return { TableName: table.name, Item: shownItem(done.attributes) };
  });
  return printed({ Responses, ConsumedCapacity: consumedByTable(metering, usages) });
};

const inStatement = <T>(at: number, check: () => T): T =>
  rewording((problem) => `Validation failed in TransactStatements[${at}]: ${problem}`, check);

function checkInTransaction(context: Context, statement: Statement): void {
  if (isSelect(statement)) {
    if (statement.index !== undefined) throw invalid("Reads on indices are not supported within transactions.");
  } else if (statement.kind !== "exists") {
    if (statement.returning !== undefined) throw invalid("RETURNING clause is not supported in ExecuteTransaction.");
    return;
  }
  // A missing table is ignored here. It is reported later, so that a syntax error or a forbidden clause in any
  // statement is reported first.
  const table = context.catalog.find(context.allowed(statement.table, "read"));
  if (table === undefined) return;
  if (isSelect(statement)) keyOfSelect(table, statement, context.operation);
  else checkExists(table, statement);
}

export const executeTransaction: Operation = async (json, context) => {
  const request = readRequest(TRANSACTION, json);
  const { TransactStatements, ReturnConsumedCapacity: metering } = request;
  const kinds = new Set<boolean>();
  const steps = await mapInSteps(context, TransactStatements, (given, at) => {
    const parameters = parametersOf(given);
    const statement = inStatement(at, () => parse(given.Statement, parameters));
    inStatement(at, () => checkInTransaction(context, statement));
    if (kinds.add(isSelect(statement)).size === 1) return { statement, given };
    throw invalid("ExecuteTransaction API does not support both read and write operations in the same request.");
  });
  const statements = steps.map(({ statement }) => statement);
  if (statements.every(isSelect)) return selectTogether(context, statements, metering);
  const writes = await planEach(context, steps, "all", ({ statement, given }) =>
    plan(tableOf(context, statement, given), statement as Write, given, metering),
  );
  const { usages, isReplayed } = await writeTogether(context, writes, request.ClientRequestToken).catch(
    (error: unknown) => rethrowNamingDuplicates(error, writes),
  );
  const byTable = statements.map(({ table }, at) => [table, usages[at]] as const);
  const kind = isReplayed ? "ReadCapacityUnits" : "WriteCapacityUnits";
  return { Responses: [], ConsumedCapacity: consumedByTable(metering, byTable, kind) };
};

function rethrowNamingDuplicates(error: unknown, writes: readonly PlannedWrite[]): never {
  if (!(error instanceof DynamoError) || error.type !== "TransactionCanceledException") throw error;
  const reasons = (error.members["CancellationReasons"] as readonly Reason[]).map((reason, at) => {
    const isDuplicate = reason.Code === "ConditionalCheckFailed" && writes[at]?.rules.action === "put";
    return isDuplicate ? { ...reason, Code: "DuplicateItem", Message: DUPLICATE } : reason;
  });
  throw cancelled(reasons);
}

async function selectTogether(context: Context, selects: readonly Select[], metering: Metering): Promise<object> {
  const reads = await planEach(context, selects, "all", (select) => {
    const table = context.table(select.table, "read");
    const key = keyOfSelect(table, select, context.operation);
    checkKey(table.key, key);
    return { table, key };
  });
  const items = await fetchTogether(context, reads);
  const usages = await mapInSteps(
    context,
    selects,
    ({ table }, at) => [table, unitsOf(2 * readUnits(storedSize(items[at]), true))] as const,
  );
  return printed({
    // As at Amazon, the selected paths keep their nesting in a transaction, like those of a ProjectionExpression. Every
    // other SELECT flattens them into columns.
    Responses: await mapInSteps(context, selects, ({ paths }, at) => ({ Item: shownItem(items[at], paths) })),
    ConsumedCapacity: consumedByTable(metering, usages, "ReadCapacityUnits"),
  });
}
