/**
 * `npm run bench -- stand-in [ROUNDS [PROJECT]]`: the time from the start of a process to its first stored item, with `startDynamoDB()` and with
 * dynalite, in turns. PROJECT is a folder that has installed `kvorum`; by default the checkout is measured.
 */
import { execFileSync } from "node:child_process";
import { whole } from "../arguments.js";
import { median } from "../median.js";
import { machine, markdown } from "../output.js";

const [rounds = "9", cwd = "."] = process.argv.slice(2);
const urlOf = (name: string): string => JSON.stringify(import.meta.resolve(name));

/** Each defines `endpoint`. dynalite would otherwise keep a new table `CREATING` for half a second. */
const servers = [
  `const { endpoint } = await (await import("kvorum/testing")).startDynamoDB();`,
  `const server = (await import(${urlOf("dynalite")})).default({ createTableMs: 0 });
  await new Promise((resolve) => server.listen(0, "127.0.0.1", resolve));
  const endpoint = "http://127.0.0.1:" + server.address().port;`,
];

/** Each defines `call`. */
const clients = {
  "Amazon's SDK": `const sdk = await import(${urlOf("@aws-sdk/client-dynamodb")});
  const db = new sdk.DynamoDBClient({ endpoint, region: "us-east-1", credentials: { accessKeyId: "a", secretAccessKey: "b" } });
  const call = (name, input) => db.send(new sdk[name + "Command"](input));`,
  "bare HTTP": `const { request } = await import("node:http");
  const headers = {
    "content-type": "application/x-amz-json-1.0",
    "x-amz-date": "20260101T000000Z",
    authorization: "AWS4-HMAC-SHA256 Credential=a/20260101/us-east-1/dynamodb/aws4_request, SignedHeaders=host, Signature=0",
  };
  const call = (name, input) => new Promise((resolve, reject) => {
    request(endpoint, { method: "POST", headers: { ...headers, "x-amz-target": "DynamoDB_20120810." + name } }, async (answer) => {
      (answer.statusCode === 200 ? resolve : reject)(JSON.parse(Buffer.concat(await answer.toArray())));
    }).end(JSON.stringify(input));
  });`,
};

const FIRST_ITEM = `const TableName = "orders";
  await call("CreateTable", {
    TableName,
    BillingMode: "PAY_PER_REQUEST",
    KeySchema: [{ AttributeName: "id", KeyType: "HASH" }],
    AttributeDefinitions: [{ AttributeName: "id", AttributeType: "S" }],
  });
  while ((await call("DescribeTable", { TableName })).Table.TableStatus !== "ACTIVE");
  await call("PutItem", { TableName, Item: { id: { S: "1" } } });
  const { user, system } = process.cpuUsage();
  console.log(JSON.stringify({ elapsed: performance.now(), processor: (user + system) / 1000 }));
  process.exit();`;

type Times = Record<"elapsed" | "processor", number>;

function measure(server: string, client: string): Times {
  const args = ["--no-warnings", "--input-type=module", "-e", server + client + FIRST_ITEM];
  // Variables such as NODE_EXTRA_CA_CERTS would add the same time to both, and so flatter the ratio.
  const env = { AWS_EC2_METADATA_DISABLED: "true" };
  return JSON.parse(execFileSync(process.execPath, args, { cwd, env, encoding: "utf8" })) as Times;
}

const lines = Object.entries(clients).flatMap(([client, code]) => {
  const pairs = Array.from(
    { length: whole("ROUNDS", rounds) },
    () => servers.map((server) => measure(server, code)) as [Times, Times],
  );
  return (["elapsed", "processor"] as const).map((time) => ({
    ...{ client, time },
    "`startDynamoDB()`, ms": median(pairs.map(([ours]) => ours[time])),
    "dynalite, ms": median(pairs.map(([, theirs]) => theirs[time])),
    ratio: median(pairs.map(([ours, theirs]) => ours[time] / theirs[time])).toFixed(2),
  }));
});
console.log(
  `Medians of ${rounds} rounds. ${machine.model}, ${machine.cpus} cores, Node ${machine.node}.\n\n${markdown(lines)}`,
);
