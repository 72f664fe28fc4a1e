/** What the clients of a consistent table do. They tell the history what they have asked and got. */
import type { Rng } from "@kvorum/core";
import { type History, type Item, keyOf, type State, type Write } from "./history.js";
import type { Call, Sdk } from "./sdk.js";
import { anyExpiry, GROUPS, INDEXES, isIn, NEVER, N, S, TableName } from "./table.js";

export interface Client {
  readonly sdk: Sdk;
  readonly rng: Rng;
  readonly history: History;
}

/** A write with its members, which fit a request of its own as well as a transaction. */
interface Planned extends Write {
  readonly action: "Put" | "Update";
  readonly members: Readonly<Record<string, unknown>>;
}

const keysOf = (pks: readonly string[], sks: readonly string[]): Item[] =>
  pks.flatMap((pk) => sks.map((sk) => ({ pk: S(pk), sk: S(sk) })));
const ITEMS = keysOf(["a", "b", "c", "d"], ["1", "2", "3"]);
/** Only transfers write these, so they add up to 0. */
const ACCOUNTS = keysOf(["w", "x", "y", "z"], ["account"]);
const KEYS = [...ITEMS, ...ACCOUNTS];

const numberIn = (state: State): number => Number(state?.["n"]?.N ?? 0);
const someItems = (rng: Rng): Item[] => rng.shuffle(ITEMS).slice(0, 2 + rng.below(3));

function putting({ sdk, rng }: Client, Key: Item, id: string): Planned {
  const Item = {
    ...Key,
    by: S(id),
    n: N(rng.below(100)),
    ...(rng.chance(0.8) && { grp: S(rng.pick(GROUPS)) }),
    ...(rng.chance(0.5) && { ends: anyExpiry(sdk, rng) }),
    // Too large for a receipt, so the owners must remember an answer that has it.
    ...(rng.chance(0.2) && { note: S("x".repeat(2_000)) }),
  };
  return { action: "Put", members: { TableName, Item }, key: keyOf(Key), change: () => Item };
}

function updating({ rng }: Client, Key: Item, id: string, amount = 1): Planned {
  const set = { by: S(id), grp: S(rng.pick(GROUPS)), ends: N(NEVER) };
  const members = {
    TableName,
    Key,
    UpdateExpression: "SET #by = :by, grp = :grp, ends = :ends ADD n :amount",
    ExpressionAttributeNames: { "#by": "by" },
    ExpressionAttributeValues: { ":by": set.by, ":grp": set.grp, ":ends": set.ends, ":amount": N(amount) },
  };
  const change = (before: State): Item => ({ ...before, ...Key, ...set, n: N(numberIn(before) + amount) });
  return { action: "Update", members, key: keyOf(Key), change };
}

const anyWrite = (client: Client, Key: Item, id: string): Planned =>
  client.rng.pick([putting, updating])(client, Key, id);

/** The same write, on the condition that the item is still as it was read. */
function ifUnchanged({ members, change, ...write }: Planned, read: State): Planned {
  const seen = read?.["by"];
  const values = { ...(members["ExpressionAttributeValues"] as object), ...(seen && { ":seen": seen }) };
  const condition = {
    ConditionExpression: seen === undefined ? "attribute_not_exists(#by)" : "#by = :seen",
    ExpressionAttributeNames: { "#by": "by" },
    ExpressionAttributeValues: Object.keys(values).length > 0 ? values : undefined,
  };
  const changeIf = (before: State): State => (before?.["by"]?.S === seen?.S ? change(before) : undefined);
  return { ...write, members: { ...members, ...condition }, change: changeIf };
}

function expectRefusal({ history }: Client, call: Call, error?: string): void {
  if (call.outcome === "refused" && call.answer["error"] !== error)
    history.found.push(`${call.id}: ${call.operation} has got ${JSON.stringify(call.answer)}`);
}

async function get(client: Client, Key = client.rng.pick(ITEMS)): Promise<State> {
  const call = await client.sdk.call("GetItem", { TableName, Key });
  expectRefusal(client, call);
  if (call.outcome === "done") client.history.saw(call, keyOf(Key), call.answer["Item"] as State);
  return call.answer["Item"] as State;
}

async function write(client: Client): Promise<void> {
  const { sdk, rng, history } = client;
  const Key = rng.pick(ITEMS);
  const id = sdk.newId();
  const plain = anyWrite(client, Key, id);
  const planned = rng.chance(0.5) ? plain : ifUnchanged(plain, await get(client, Key));
  const { action, members, key, change } = planned;
  const ReturnValues = rng.pick(["NONE", action === "Put" ? "ALL_OLD" : "ALL_NEW"]);
  const call = await sdk.call(`${action}Item`, { ...members, ReturnValues }, id);
  expectRefusal(client, call, "ConditionalCheckFailedException");
  history.wrote(call, [planned]);
  if (call.outcome === "refused") history.sawSuch(call, key, (state) => change(state) === undefined);
  if (call.outcome === "done" && ReturnValues !== "NONE") history.saw(call, key, call.answer["Attributes"] as State);
}

async function remove(client: Client): Promise<void> {
  const Key = client.rng.pick(ITEMS);
  const call = await client.sdk.call("DeleteItem", { TableName, Key, ReturnValues: "ALL_OLD" });
  expectRefusal(client, call);
  if (call.outcome === "done") client.history.deleted(call, keyOf(Key), call.answer["Attributes"] as State);
}

async function writeBatch(client: Client): Promise<void> {
  const id = client.sdk.newId();
  const puts = someItems(client.rng).map((Key) => putting(client, Key, id));
  const requests = puts.map(({ members }) => ({ PutRequest: { Item: members["Item"] } }));
  const call = await client.sdk.call("BatchWriteItem", { RequestItems: { [TableName]: requests } }, id);
  expectRefusal(client, call);
  const isWhole = JSON.stringify(call.answer["UnprocessedItems"]) === "{}";
  client.history.wrote(isWhole ? call : { ...call, outcome: "unknown" }, puts, false);
}

async function transact(client: Client, id: string, writes: readonly Planned[]): Promise<void> {
  const TransactItems = writes.map(({ action, members }) => ({ [action]: members }));
  const ClientRequestToken = client.rng.chance(0.5) ? id : undefined;
  const call = await client.sdk.call("TransactWriteItems", { TransactItems, ClientRequestToken }, id);
  expectRefusal(client, call, "TransactionCanceledException");
  client.history.wrote(call, writes);
}

async function writeTogether(client: Client): Promise<void> {
  const id = client.sdk.newId();
  const writes = [];
  for (const Key of someItems(client.rng)) {
    const plain = anyWrite(client, Key, id);
    writes.push(client.rng.chance(0.7) ? plain : ifUnchanged(plain, await get(client, Key)));
  }
  await transact(client, id, writes);
}

async function transfer(client: Client): Promise<void> {
  const id = client.sdk.newId();
  const amount = 1 + client.rng.below(9);
  const [from, to] = client.rng.shuffle(ACCOUNTS) as [Item, Item];
  await transact(client, id, [updating(client, from, id, -amount), updating(client, to, id, amount)]);
}

async function audit(client: Client): Promise<void> {
  const TransactItems = ACCOUNTS.map((Key) => ({ Get: { TableName, Key } }));
  const call = await client.sdk.call("TransactGetItems", { TransactItems });
  expectRefusal(client, call, "TransactionCanceledException");
  if (call.outcome !== "done") return;
  const states = (call.answer["Responses"] as { Item?: Item }[]).map(({ Item }) => Item);
  for (const [at, Key] of ACCOUNTS.entries()) client.history.saw(call, keyOf(Key), states[at]);
  const sum = states.reduce((total, state) => total + numberIn(state), 0);
  if (sum !== 0) client.history.found.push(`${call.id}: the accounts add up to ${sum}`);
}

/** Reads all pages of a request that selects the items for which `selects` is true. Returns whether it could. */
async function read(
  { sdk, history }: Client,
  [operation, request]: readonly [string, object],
  selects: (item: Item) => boolean,
): Promise<boolean> {
  const call = await sdk.pages<Item>(operation, { TableName, ...request });
  if (call === undefined) return false;
  const shown = new Set(call.items.map(keyOf));
  if (shown.size < call.items.length) history.found.push(`${call.id}: ${operation} has shown an item twice`);
  if (!call.items.every(selects)) history.found.push(`${call.id}: ${operation} has shown an item of another key`);
  for (const item of call.items) history.saw(call, keyOf(item), item);
  for (const key of KEYS.map(keyOf).filter((each) => !shown.has(each)))
    history.sawSuch(call, key, (state) => state === undefined || !selects(state));
  return true;
}

export const scan = (client: Client): Promise<boolean> => read(client, ["Scan", {}], () => true);

function query(client: Client): Promise<boolean> {
  const pk = client.rng.pick(ITEMS)["pk"];
  const request = { KeyConditionExpression: "pk = :pk", ExpressionAttributeValues: { ":pk": pk } };
  return read(client, ["Query", request], (item) => item["pk"]?.S === pk?.S);
}

export function queryIndex(
  client: Client,
  IndexName = client.rng.pick(INDEXES),
  group = client.rng.pick(GROUPS),
): Promise<boolean> {
  return read(client, ["Query", { IndexName, ...isIn(group) }], (item) => item["grp"]?.S === group);
}

export const PROGRAMS: readonly ((client: Client) => Promise<unknown>)[] = [
  get,
  write,
  write,
  write,
  write,
  remove,
  writeBatch,
  writeTogether,
  transfer,
  audit,
  scan,
  query,
  queryIndex,
];
