/** Clients that create, tag, fill and delete tables of a few names, and what the members must have in the end (I446, I447). */
import type { Rng } from "@kvorum/core";
import type { Call, Sdk } from "./sdk.js";
import { S } from "./table.js";

interface Description {
  readonly TableId: string;
  readonly TableArn: string;
}

const NAMES = ["first", "second"];
const EXPECTED = ["ResourceInUseException", "ResourceNotFoundException"];

export const idIn = ({ answer }: Call): string => (answer["TableDescription"] as Description).TableId;
const arnOf = (name: string): string => `arn:aws:dynamodb:local:000000000000:table/${name}`;

export class Administrators {
  readonly #calls: (Call & { readonly name: string })[] = [];

  constructor(readonly sdk: Sdk) {}

  async step(rng: Rng): Promise<void> {
    const TableName = rng.pick(NAMES);
    const id = this.sdk.newId();
    const create = {
      TableName,
      BillingMode: "PAY_PER_REQUEST",
      KeySchema: [{ AttributeName: "pk", KeyType: "HASH" }],
      AttributeDefinitions: [{ AttributeName: "pk", AttributeType: "S" }],
      StreamSpecification: rng.pick([undefined, { StreamEnabled: true, StreamViewType: "KEYS_ONLY" }]),
    };
    const put = ["PutItem", { TableName, Item: { pk: S(id) } }] as const;
    const [operation, request] = rng.pick<readonly [string, object]>([
      ["CreateTable", create],
      rng.chance(0.3) ? ["DeleteTable", { TableName }] : put,
      rng.chance(0.3) ? ["TagResource", { ResourceArn: arnOf(TableName), Tags: [{ Key: id, Value: "" }] }] : put,
      put,
    ]);
    this.#calls.push({ ...(await this.sdk.call(operation, request, id)), name: TableName });
  }

  async judge(): Promise<string[]> {
    const refusals = this.#calls
      .filter(({ outcome, answer }) => outcome === "refused" && !EXPECTED.includes(answer["error"] as string))
      .map(({ id, answer }) => `${id} has got ${JSON.stringify(answer)}`);
    const found = await Promise.all(
      NAMES.map(async (name) => (await this.#judge(name)).map((each) => `${name}: ${each}`)),
    );
    return [...refusals, ...found.flat()];
  }

  async #judge(TableName: string): Promise<string[]> {
    const { sdk } = this;
    const all = (operation: string): Call[] =>
      this.#calls.filter((call) => call.name === TableName && call.operation === operation);
    const calls = (operation: string): Call[] => all(operation).filter(({ outcome }) => outcome === "done");
    const views = await Promise.all(sdk.apis.open.map((at) => sdk.apis.ask(at, "DescribeTable", { TableName }, {})));
    const [live, ...others] = new Set(views.map((view) => (view?.["Table"] as Description | undefined)?.TableId));
    if (others.length > 0) return ["the members have different tables"];

    const found: string[] = [];
    const created = calls("CreateTable").map(idIn);
    const deleted = calls("DeleteTable").map(idIn);
    for (const operation of ["CreateTable", "DeleteTable"]) {
      const ids = calls(operation).map(idIn);
      if (new Set(ids).size < ids.length) found.push(`two calls of ${operation} have got one table`);
    }
    if (live !== undefined && deleted.includes(live)) found.push("a deleted table is there");
    const gone = new Set(created.filter((id) => id !== live && !deleted.includes(id)));
    const unsure = all("DeleteTable").filter(({ outcome }) => outcome === "unknown");
    if (gone.size > unsure.length) found.push("a table has gone that nobody has deleted");

    const creation = calls("CreateTable").find((call) => idIn(call) === live);
    if (creation === undefined) return found;
    const since = (operation: string): string[] =>
      calls(operation).flatMap(({ id, startMs }) => (startMs > creation.endMs ? id : []));
    const { Items } = await sdk.demand("Scan", { TableName });
    const { Tags } = await sdk.demand("ListTagsOfResource", { ResourceArn: arnOf(TableName) });
    const kept = [
      ...(Items as { pk: { S: string } }[]).map(({ pk }) => pk.S),
      ...(Tags as { Key: string }[]).map(({ Key }) => Key),
    ];
    for (const id of [...since("PutItem"), ...since("TagResource")])
      if (!kept.includes(id)) found.push(`${id} is lost`);
    return found;
  }
}
