/** What the clients of an available table do, and what its items must hold in the end (I471, I928). */
import type { Rng } from "@kvorum/core";
import type { Call, Sdk } from "./sdk.js";
import { anyExpiry, GROUPS, N, S, TableName } from "./table.js";

interface Value {
  readonly S?: string;
  readonly N?: string;
  readonly SS?: readonly string[];
  readonly L?: readonly Value[];
}
type Item = Readonly<Record<string, Value>>;
type Change = "count" | "attribute" | "member" | "element";

/** These only grow, so every change of them must last. */
const GROWING = ["a", "b", "c", "d"];
/** These are put, deleted and expire. */
const PASSING = ["w", "x", "y", "z"];

const keyOf = (pk: string): Item => ({ pk: S(pk), sk: S("1") });

export class AvailableClients {
  readonly #changes: { readonly pk: string; readonly change: Change; call: Call }[] = [];
  readonly #refusals: string[] = [];

  constructor(readonly sdk: Sdk) {}

  async step(rng: Rng): Promise<void> {
    const call = await (rng.chance(0.6) ? this.#grow(rng) : this.#pass(rng));
    if (call.outcome === "refused") this.#refusals.push(`${call.id} has got ${JSON.stringify(call.answer)}`);
  }

  /** Retries the calls that were given up, so that each counter has only one right value. */
  async finish(): Promise<void> {
    for (const change of this.#changes)
      if (change.call.outcome === "unknown") change.call = await this.sdk.retry(change.call);
  }

  judge(items: readonly Item[]): string[] {
    const found = [...this.#refusals];
    for (const pk of GROWING) {
      const item = items.find((each) => each["pk"]?.S === pk) ?? {};
      const calls = (kind: Change): Call[] =>
        this.#changes.filter((each) => each.pk === pk && each.change === kind).map(({ call }) => call);
      const done = (kind: Change): string[] => calls(kind).flatMap(({ id, outcome }) => (outcome === "done" ? id : []));
      const count = Number(item["n"]?.N ?? 0);
      const least = done("count").length;
      const most = calls("count").length;
      if (count < least || count > most) found.push(`${pk} has counted ${count} instead of ${least} to ${most}`);
      for (const id of done("attribute")) if (item[id] === undefined) found.push(`${pk} lacks the attribute ${id}`);
      for (const id of done("member")) if (!item["ids"]?.SS?.includes(id)) found.push(`${pk} lacks the member ${id}`);
      for (const id of done("element")) {
        const times = item["list"]?.L?.filter((element) => element.S === id).length ?? 0;
        if (times !== 1) found.push(`${pk} has the element ${id} ${times} times`);
      }
    }
    return found;
  }

  async #grow(rng: Rng): Promise<Call> {
    const pk = rng.pick(GROWING);
    const id = this.sdk.newId();
    const change = rng.pick<Change>(["count", "count", "attribute", "member", "element"]);
    const [UpdateExpression, name, value] = {
      count: ["ADD #name :value", "n", N(1)],
      attribute: ["SET #name = :value", id, N(1)],
      member: ["ADD #name :value", "ids", { SS: [id] }],
      element: ["SET #name = list_append(if_not_exists(#name, :none), :value)", "list", { L: [S(id)] }],
    }[change] as [string, string, object];
    const values = { ":value": value, ...(change === "element" && { ":none": { L: [] } }) };
    const request = {
      TableName,
      Key: keyOf(pk),
      UpdateExpression,
      ExpressionAttributeNames: { "#name": name },
      ExpressionAttributeValues: values,
    };
    const call = await this.sdk.call("UpdateItem", request, id);
    this.#changes.push({ pk, change, call });
    return call;
  }

  #pass(rng: Rng): Promise<Call> {
    const { sdk } = this;
    const Key = keyOf(rng.pick(PASSING));
    const grp = S(rng.pick(GROUPS));
    const regroup = { UpdateExpression: "SET grp = :grp", ExpressionAttributeValues: { ":grp": grp } };
    return rng.pick([
      () => sdk.call("PutItem", { TableName, Item: { ...Key, grp, ends: anyExpiry(sdk, rng) } }),
      () => sdk.call("DeleteItem", { TableName, Key }),
      () => sdk.call("UpdateItem", { TableName, Key: keyOf(rng.pick([...GROWING, ...PASSING])), ...regroup }),
      () => sdk.call("GetItem", { TableName, Key: keyOf(rng.pick([...GROWING, ...PASSING])) }),
    ])();
  }
}
