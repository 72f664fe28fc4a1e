/** The writes of one seeded history. Each step tells what it has done, so that a failing test can show the history. */
import { ask } from "../features.mjs";
import { buckets, diceOf, TABLE } from "./buckets.mjs";

/** In seconds. The histories are read before the first has passed, and between the two. */
export const TTLS = [3_600, 30 * 86_400];

/** A call that needs the member which is down waits this long. */
const timeout = 2_000;

/** A history has writes that both members see, then writes at each while the other is down, and then again some that both see. */
export const phases = ["before", "left", "right", "after"];

/** The numbers of steps to choose from. Without a write before, the two sides create the key concurrently. */
const STEPS = { before: [0, 1, 1, 2], left: [1, 1, 2, 3], right: [1, 1, 2, 3], after: [0, 0, 0, 1] };
const WAYS = ["update", "update", "update", "update", "form", "form", "patch", "patch", "put", "rare"];

const stepCounts = (dice, steps = {}) =>
  Object.fromEntries(phases.map((phase) => [phase, dice.pick(steps[phase] ?? STEPS[phase])]));

export class KeyHistory {
  story = [];
  /** Lines that `kvorum import` writes at the end of the phase. */
  imports = [];
  /** A read of an earlier step, from which a stale form is saved. */
  #form;

  constructor(bucket, key, seed) {
    Object.assign(this, { bucket, key, dice: diceOf(seed), kind: buckets[bucket] });
    this.counts = stepCounts(this.dice, this.kind.steps);
    this.hasTtls = this.dice.below(5) === 0;
  }

  /** `site`: `{ client, kv }`, a release's module and its connection to the member that is up. */
  async play(phase, site) {
    for (let step = 0; step < this.counts[phase]; step++) {
      const told = await this.#step(phase, site).catch((error) => {
        // Such as a merge that needs a person, or a write that needs both members.
        if (error.effect !== "none" && !["quorum-not-met", "timeout"].includes(error.code)) throw error;
        return `refused: ${error.code}`;
      });
      this.story.push(`${phase}: ${told}`);
    }
  }

  #edited(document, phase) {
    const { dice, kind } = this;
    if (document?.f === undefined) return { ...document, f: kind.first(dice) };
    return dice.below(5) === 0
      ? { ...document, note: dice.below(3) }
      : { ...document, f: kind.edit(document.f, dice, phase) };
  }

  async #step(phase, { client, kv }) {
    const { bucket, key, dice, kind } = this;
    const keys = kv.bucket(bucket, { codec: client.json(), resolve: client.resolvers.threeWay(), timeout });
    const documents = kind.usesDocuments || dice.below(2) === 0 ? kv.documents?.(bucket, { timeout }) : undefined;
    const [api, name] = documents ? [documents, "documents"] : [keys, "bucket"];
    const options = this.hasTtls ? { ttl: dice.pick([0, ...TTLS]) } : {};
    const told = (call, value) => `${name}.${call} ${JSON.stringify(value)}${options.ttl ? ` ttl ${options.ttl}` : ""}`;
    const how = dice.pick(kind.ways?.(phase) ?? WAYS);
    const form = this.#form;
    const read = await api.get(key);
    this.#form = read;

    if (how === "form" && form !== undefined) {
      const value = this.#edited(form.value, phase);
      await api.put(key, value, { ...options, context: form.context });
      return told("put from the previous read", value);
    }
    if (how === "patch") {
      const patch = kind.operation?.(dice) ?? { note: dice.below(3) };
      await api.patch(key, patch, options);
      return told("patch", patch);
    }
    if (how === "put") {
      const value = { f: kind.first(dice) };
      await api.put(key, value, options);
      return told("put without a context", value);
    }
    if (how === "rare") return await this.#rareStep(phase, api, read);
    return told("update", (await api.update(key, (value) => this.#edited(value, phase), options)).value);
  }

  async #rareStep(phase, api, read) {
    const { key, dice } = this;
    const how = dice.pick(["delete", "touch", "import"]);
    if (how !== "import" && read === undefined) return "nothing";
    if (how === "delete") await api.delete(key, { context: read.context });
    if (how === "touch") await api.touch(key, dice.pick(TTLS));
    if (how !== "import") return how;
    this.imports.push({ key, value: this.#edited(read?.value, phase) });
    return `import at the end ${JSON.stringify(this.imports.at(-1).value)}`;
  }
}

export class ItemHistory {
  bucket = TABLE;
  story = [];
  imports = [];

  constructor(key, seed) {
    Object.assign(this, { key, dice: diceOf(seed) });
    this.counts = stepCounts(this.dice);
  }

  async play(phase, site) {
    const { dice } = this;
    const Key = { id: { S: this.key } };
    const number = () => ({ N: `${1 + dice.below(5)}` });
    const tags = () => ({ SS: [dice.pick(["a", "b", "c"])] });
    const update = (UpdateExpression, value) => [
      "UpdateItem",
      { Key, UpdateExpression, ...(value && { ExpressionAttributeValues: { ":v": value } }) },
    ];
    for (let step = 0; step < this.counts[phase]; step++) {
      const [operation, request] = dice.pick([
        update("ADD n :v", number()),
        update("ADD n :v", number()),
        update("SET n = :v", number()),
        update("SET price = :v", number()),
        update("ADD tags :v", tags()),
        update("DELETE tags :v", tags()),
        update("REMOVE price"),
        ["PutItem", { Item: { ...Key, n: number(), tags: tags() } }],
        ["DeleteItem", { Key }],
      ]);
      await ask(site, operation, { TableName: TABLE, ...request });
      this.story.push(`${phase}: ${operation} ${JSON.stringify({ ...request, Key: undefined })}`);
    }
  }
}
