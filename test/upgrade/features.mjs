/**
 * The requests that go both to a release, when its data is stored, and to today's build on that data. A node is
 * `{ http, dynamodb }`, the URLs of its two APIs.
 */

async function send(url, { headers, ...request } = {}) {
  const reply = await fetch(url, { ...request, headers: { connection: "close", ...headers } });
  const text = await reply.text();
  if (!reply.ok) throw new Error(`${url}: ${reply.status} ${text}`);
  return JSON.parse(text);
}

export function ask(node, operation, request, marks) {
  const service = /Stream|Shard|Records/.test(operation) ? "DynamoDBStreams" : "DynamoDB";
  const headers = { "x-amz-target": `${service}_20120810.${operation}`, ...marks };
  return send(node.dynamodb, { method: "POST", headers, body: JSON.stringify(request) });
}

export const order = (placed) => ({
  who: { S: "ada" },
  placed: { N: `${placed}` },
  stage: { S: placed % 2 === 0 ? "paid" : "open" },
  price: { N: `${20 - placed}` },
  until: { N: "4102444800" },
  more: { M: { bytes: { B: "AP8=" }, tags: { SS: ["a", "b"] }, list: { L: [{ NULL: true }, { BOOL: false }] } } },
});

function transact(node, pair, operations, headers) {
  const named = operations.map((each, at) => ({ ...each, bucket: "accounts", key: `${pair}-${at}` }));
  return send(`${node.http}/v1/transactions`, { method: "POST", headers, body: JSON.stringify({ operations: named }) });
}

/** Sets a pair of accounts to `amount` and its negative, so that half a transaction shows in their sum. */
export function transfer(node, pair, amount) {
  const puts = [amount, -amount].map((value) => ({ op: "put", value: `${value}` }));
  return transact(node, pair, puts, { "idempotency-key": `transfer-${pair}-${amount}` });
}

export async function balancesOf(node, pair) {
  const { results } = await transact(node, pair, [{ op: "get" }, { op: "get" }]);
  return results.map(({ value }) => Number(value));
}

async function tableOf(node, TableName) {
  const query = async (name, S, IndexName) => {
    const condition = { KeyConditionExpression: `${name} = :v`, ExpressionAttributeValues: { ":v": { S } } };
    return (await ask(node, "Query", { TableName, IndexName, ...condition })).Items;
  };
  const { Table } = await ask(node, "DescribeTable", { TableName });
  return {
    // Sizes are estimates, which members count after their start.
    table: JSON.parse(JSON.stringify(Table, (name, value) => (/ItemCount|SizeBytes/.test(name) ? undefined : value))),
    ...(await ask(node, "ListTagsOfResource", { ResourceArn: Table.TableArn })),
    ...(await ask(node, "DescribeTimeToLive", { TableName })),
    items: await query("who", "ada"),
    byPrice: await query("who", "ada", "byPrice"),
    paid: await query("stage", "paid", "byStage"),
  };
}

async function recordsOf(node, StreamArn) {
  const records = [];
  for (const { ShardId } of (await ask(node, "DescribeStream", { StreamArn })).StreamDescription.Shards) {
    const iterator = await ask(node, "GetShardIterator", { StreamArn, ShardId, ShardIteratorType: "TRIM_HORIZON" });
    records.push(...(await ask(node, "GetRecords", iterator)).Records);
  }
  return records;
}

/** All that the cluster holds, except the accounts. */
export async function featuresOf(node) {
  const get = (path) => send(`${node.http}/v1/${path}`);
  const orders = await tableOf(node, "Orders");
  return {
    buckets: await Promise.all(["seats", "ledger", "readings", "stock"].map((name) => get(`buckets/${name}`))),
    seats: (await get("kv/seats?values=true")).entries.toSorted((a, b) => (a.key < b.key ? -1 : 1)),
    ledger: (await get("ranges/ledger/ada")).items,
    readings: (await get("ranges/readings/roof?reverse=true")).items,
    merged: await get("kv/stock/tea?siblings=merge"),
    ...(await ask(node, "ListTables", {})),
    orders,
    carts: await tableOf(node, "Carts"),
    stream: await recordsOf(node, orders.table.LatestStreamArn),
  };
}
