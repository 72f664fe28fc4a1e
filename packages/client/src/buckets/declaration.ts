/** The merge rules and indexes that a program declares where it opens a bucket. The first call adds those that the bucket lacks (I1200, decision 90). */
import { bucketChangeProblem, indexMismatch, indexText, mergeRuleText, type BucketConfig } from "@kvorum/core/client";
import { warn } from "#platform";
import { isPassing } from "../base/retryable.js";
import { KvorumError, ValidationError } from "../errors.js";
import type { Transport } from "../transports/transport.js";
import type { Deadline } from "../waits/deadline.js";
import { copyOfChange } from "./bucket-change.js";
import { BucketKinds, isForbidden, unlessForbidden } from "./kinds.js";
import type { BucketModel } from "./options.js";

type Model = { readonly [S in keyof BucketModel]-?: NonNullable<BucketModel[S]> };

/** What a call needs of the declaration: a read nothing, a write the rules, and a search its index. */
export type Need = "read" | "write" | { readonly index: string };

/** Those of one client. Objects with the same declaration share it, so a program may open a bucket for each request. */
export class Declarations {
  readonly #byBucket = new Map<string, Map<string, Declaration>>();
  readonly #deletions = new Map<string, number>();

  constructor(readonly transport: Transport) {}

  /** Undefined if the options declare no rule and no index. @throws ValidationError */
  of(bucket: string, options: BucketModel & Kind): Declaration | undefined {
    const { merge = {}, indexes = {}, ordered, consistent } = options;
    const problem = bucketChangeProblem({ merge, indexes });
    if (problem !== undefined) throw new ValidationError("bad-parameter", `the bucket ${bucket}: ${problem}`);
    if (namesIn({ merge, indexes }).length === 0) return undefined;
    const all = this.#byBucket.get(bucket) ?? new Map<string, Declaration>();
    const name = JSON.stringify([merge, indexes, ordered, consistent]);
    const model = { ...(copyOfChange({ merge, indexes }) as Model), ordered, consistent };
    const declaration =
      all.get(name) ?? new Declaration(this.transport, bucket, model, () => this.#deletions.get(bucket) ?? 0);
    this.#byBucket.set(bucket, all.set(name, declaration));
    return declaration;
  }

  /** After this client has changed or deleted the bucket, objects that it opens declare again. After a deletion, so do the others. */
  forget(bucket: string, isDeleted = false): void {
    this.#byBucket.delete(bucket);
    if (isDeleted) this.#deletions.set(bucket, (this.#deletions.get(bucket) ?? 0) + 1);
  }
}

interface Kind {
  readonly ordered?: boolean | undefined;
  readonly consistent: boolean;
}

export class Declaration extends BucketKinds {
  protected readonly kind = "as declared";
  /** The settings that were last read; undefined before that, or if the token may not read them. */
  #config: BucketConfig | undefined;
  /** How often this client had deleted the bucket then. */
  #life = -1;
  /** Why the rules and indexes that the bucket lacks were not added. */
  #refusal: KvorumError | undefined;

  constructor(
    transport: Transport,
    readonly bucket: string,
    readonly model: Model & Kind,
    readonly deletions: () => number,
  ) {
    super(transport);
  }

  /** Whether a call can be sent without {@link prepare}. A read does not bring back the settings of a deleted bucket. */
  isReady(need: Need): boolean {
    if (need === "read") return this.#life >= 0;
    return this.#life === this.deletions() && this.#obstacle(need) === undefined;
  }

  /** Reads the settings, and adds what is missing. @throws KvorumError if the bucket still lacks what the call needs. */
  async prepare(need: Need, deadline: Deadline): Promise<void> {
    await this.ensure(this.bucket, false, deadline);
    const obstacle = this.#obstacle(need);
    if (obstacle !== undefined) throw obstacle;
  }

  /** Whether the bucket had what the call needs. If a response says otherwise, it may have been deleted. */
  expects(need: Need): boolean {
    return need !== "read" && namesIn(partsIn(this.model, this.#config, true), need).length > 0;
  }

  #obstacle(need: Need): KvorumError | undefined {
    if (need === "read") return undefined;
    const refusal = this.#refusal;
    const config = this.#config;
    if (refusal !== undefined && namesIn(partsIn(this.model, config, false), need).length > 0)
      return new KvorumError(refusal.code, refusal.message);
    const mismatch =
      need !== "write" && indexMismatch(need.index, indexText(this.model.indexes, need.index), config?.indexes);
    return mismatch ? new ValidationError("bad-parameter", mismatch) : undefined;
  }

  protected async create(bucket: string, _: boolean, deadline: Deadline): Promise<void> {
    const { model, transport } = this;
    const life = this.deletions();
    const isFirst = life !== this.#life;
    // Later on, what an operator has removed stays removed. Only the members can tell that from a deletion of the bucket.
    const mode = isFirst || this.#refusal !== undefined ? "add" : "restore";
    let config = await transport.bucketConfig(bucket, { timeoutMs: deadline.left("read") }).catch(unlessForbidden);
    // It was deleted, and only a write may create it again (I552).
    if (model.consistent && config !== undefined && config.consistency !== "consistent") return;
    const missing = partsIn(mode === "add" ? model : partsIn(model, this.#config, true), config, false);
    let refusal: KvorumError | undefined;
    try {
      const isLocal = Object.values(missing.indexes).some(({ local }) => local);
      const change = { ...(isLocal && model.ordered && { ordered: true }), parts: { mode, ...missing } } as const;
      if (namesIn(missing).length > 0)
        config = await transport.setBucketConfig(bucket, change, { timeoutMs: deadline.left("read") });
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      const why = isForbidden(error) ? "the token lacks the configure permission" : error.message;
      error.message = `cannot add ${namesIn(missing).join(", ")} to the bucket ${bucket}: ${why}`;
      // The call that needed them has written nothing.
      if (isPassing(error) || error.effect !== "none") throw Object.defineProperty(error, "effect", { value: "none" });
      // A token that may not read the settings cannot tell whether anything is missing.
      if (mode === "add" && config !== undefined) refusal = error;
    }
    this.#config = config;
    this.#life = life;
    this.#refusal = refusal;
    if (!isFirst || config === undefined) return;
    if (refusal !== undefined) warn("KVORUM_NOT_AS_DECLARED", refusal.message);
    for (const [path, rule] of Object.entries(model.merge)) {
      const own = mergeRuleText(rule);
      const its = config.merge?.[path];
      if (its === undefined ? refusal !== undefined : mergeRuleText(its) === own) continue;
      const has = its === undefined ? "a link gives it none" : `its rule ${mergeRuleText(its)} applies`;
      warn("KVORUM_NOT_AS_DECLARED", `the bucket ${bucket} is declared with the rule ${own} for ${path}, but ${has}`);
    }
  }
}

/** The rules and indexes of the model whose paths and names the bucket has, or those that it lacks. */
function partsIn({ merge, indexes }: Model, config: BucketConfig | undefined, has: boolean): Model {
  const some = <V>(declared: Readonly<Record<string, V>>, its: object = {}): Record<string, V> =>
    Object.fromEntries(Object.entries(declared).filter(([name]) => Object.hasOwn(its, name) === has));
  return { merge: some(merge, config?.merge), indexes: some(indexes, config?.indexes) };
}

/** In words. With `need`, only those that such a call needs. */
function namesIn({ merge, indexes }: Model, need?: Exclude<Need, "read">): string[] {
  const rules = typeof need === "object" ? [] : Object.keys(merge);
  const named = Object.keys(indexes).filter((name) => need === undefined || (need !== "write" && name === need.index));
  return [...rules.map((path) => `the merge rule for ${path}`), ...named.map((name) => `the index ${name}`)];
}
