/**
 * The merge rules and indexes that a program declares in the options with which it opens a bucket. The first call on
 * that bucket adds those that the bucket lacks (I1200, decision 90).
 */
import {
  bucketChangeProblem,
  indexMismatch,
  indexText,
  mergeRuleText,
  type BucketConfig,
  type MergeSettings,
} from "@kvorum/core/client";
import { warn } from "#platform";
import { isPassing } from "../base/retryable.js";
import { KvorumError, ValidationError } from "../base/errors.js";
import type { Transport } from "../port/transport.js";
import type { Deadline } from "../base/waits/deadline.js";
import { disputesOf, type Dispute } from "./disputed-rules.js";
import { BucketKinds, isForbidden, isOtherKind, unlessForbidden } from "./kinds.js";
import type { BucketModel } from "../port/user-options.js";

type Model = { readonly [S in keyof BucketModel]-?: NonNullable<BucketModel[S]> };

/**
 * What a call needs of the merge rules and indexes that the program has declared in the options with which it opened
 * the bucket: a read needs nothing, a write needs the merge rules and the unique indexes, and a query needs the index
 * that it names, or else all of them.
 */
export type Need = "read" | "write" | { readonly index: string | undefined };

/**
 * The merge rules and indexes that a program has declared, in the options `merge` and `indexes`, for all buckets of one
 * client. Bucket objects that declare the same share one `Declaration`, so a program may open a bucket for each request
 * without checking its settings each time.
 */
export class Declarations {
  readonly #byBucket = new Map<string, Map<string, Declaration>>();
  readonly #deletions = new Map<string, number>();

  constructor(readonly transport: Transport) {}

  /**
   * Returns the object that adds the merge rules and indexes in `options` to the bucket, or undefined if they have
   * none. Equal options for a bucket get the same object, so that its settings are not checked again for each.
   * @throws ValidationError for an invalid rule or index.
   */
  of(bucket: string, options: BucketModel & Kind): Declaration | undefined {
    const { merge = {}, indexes = {}, ordered, consistent } = options;
    const problem = bucketChangeProblem({ merge, indexes });
    if (problem !== undefined) throw new ValidationError("bad-parameter", `the bucket ${bucket}: ${problem}`);
    const [unique] = consistent ? [] : indexesFor(indexes, "write");
    if (unique !== undefined)
      throw new ValidationError(
        "bad-parameter",
        `the index ${unique} is unique, which needs kv.consistentBucket(): the bucket ${bucket} would accept a value on both sides of a partition`,
      );
    if (namesIn({ merge, indexes }).length === 0) return undefined;
    const all = this.#byBucket.get(bucket) ?? new Map<string, Declaration>();
    const name = JSON.stringify([merge, indexes, ordered, consistent]);
    const model = { ...(JSON.parse(JSON.stringify({ merge, indexes })) as Model), ordered, consistent };
    const declaration =
      all.get(name) ?? new Declaration(this.transport, bucket, model, () => this.#deletions.get(bucket) ?? 0);
    this.#byBucket.set(bucket, all.set(name, declaration));
    return declaration;
  }

  /**
   * Call this after this client has changed or deleted the bucket. Bucket objects that are opened from now on check
   * again whether the bucket has the merge rules and indexes that they declare. After a deletion, existing objects do
   * so too, at their next write or find.
   */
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
  /**
   * The bucket's settings as they were last read. Undefined before the first read, or if the token may not read them.
   */
  #config: BucketConfig | undefined;
  /**
   * How many times this client had deleted the bucket (`deletions()`) when its settings were last read, or -1 before
   * the first read. If `deletions()` is now higher, the settings must be checked again.
   */
  #life = -1;
  #mayBeDeleted = false;
  /**
   * The error that kept the client from adding the declared rules and indexes that the bucket lacks, such as a missing
   * permission. It is set only for a permanent error, and each call that needs one of those rules or indexes then tries
   * to add them again, and fails if that is refused too.
   */
  #refusal: KvorumError | undefined;
  /**
   * The merge rules that the program has declared, but for which the bucket applies another rule or last write wins,
   * according to the latest settings that a response has reported. Writes that change such a path are refused.
   */
  disputes: readonly Dispute[] = [];

  constructor(
    transport: Transport,
    readonly bucket: string,
    readonly model: Model & Kind,
    readonly deletions: () => number,
  ) {
    super(transport);
  }

  /**
   * Whether a call can be sent without first calling {@link prepare}, which adds the declared rules and indexes to the
   * bucket. A read needs `prepare` only until that has checked the bucket's settings once, so that a read never
   * recreates the settings of a deleted bucket.
   */
  isReady(need: Need): boolean {
    if (need === "read") return this.#life >= 0;
    return this.#life === this.deletions() && !this.#mayBeDeleted && this.#obstacle(need) === undefined;
  }

  /**
   * Reads the bucket's settings, and adds the merge rules and indexes that the program has declared, if they are
   * missing. One that an operator has removed since this object's first use is not added again, unless the whole bucket
   * was deleted.
   * @throws KvorumError if what the call needs could not be added, or if the bucket defines the call's index
   * differently.
   */
  async prepare(need: Need, deadline: Deadline): Promise<void> {
    await this.ensure(this.bucket, false, deadline);
    const obstacle = this.#obstacle(need);
    if (obstacle !== undefined) throw obstacle;
  }

  /**
   * Whether the bucket's settings, when they were last read, had a merge rule or index that the program has declared
   * and that this call needs. If so, a response that lacks it suggests that the bucket was deleted.
   */
  expects(need: Need): boolean {
    return need !== "read" && namesIn(partsIn(this.model, this.#config, true), need).length > 0;
  }

  /**
   * Compares the declared merge rules with the bucket's `settings` from a response, and lists those that the bucket
   * contradicts in `disputes`. This is repeated for new responses, because an operator may change the settings at any
   * time.
   */
  see(settings: MergeSettings): void {
    this.disputes = disputesOf(this.bucket, this.model.merge, settings);
  }

  /**
   * A strongly consistent bucket refuses a write with `kind-fixed` after its deletion. The client then creates it again,
   * and must add its unique indexes before it repeats the write.
   */
  noteFailure(error: unknown): void {
    if (this.model.consistent && isOtherKind(error)) this.#mayBeDeleted = this.expects("write");
  }

  #obstacle(need: Need): KvorumError | undefined {
    if (need === "read") return undefined;
    const refusal = this.#refusal;
    const config = this.#config;
    if (refusal !== undefined && namesIn(partsIn(this.model, config, false), need).length > 0)
      return new KvorumError(refusal.code, refusal.message);
    // Which indexes a bucket has changes no result of a query that names none, unless it searches for words.
    const { indexes } = this.model;
    const isDecisive = (name: string): boolean =>
      need === "write" || need.index !== undefined || indexes[name]?.words !== undefined;
    const mismatch = indexesFor(indexes, need)
      .filter(isDecisive)
      .map((name) => indexMismatch(name, indexText(indexes, name), config?.indexes))
      .find(Boolean);
    return mismatch ? new ValidationError("bad-parameter", mismatch) : undefined;
  }

  protected async create(bucket: string, _: boolean, deadline: Deadline): Promise<void> {
    const { model, transport } = this;
    const life = this.deletions();
    const isFirst = life !== this.#life;
    // Choose how the members treat the declared rules and indexes. The mode `add` adds the missing ones. It applies
    // on first use, after this client has deleted the bucket, and after an `add` was refused. Otherwise the mode is
    // `restore`, which adds a missing rule or index if the whole bucket was deleted, but not if an operator has removed
    // it. Only the members can tell those two causes apart.
    const mode = isFirst || this.#refusal !== undefined ? "add" : "restore";
    let config = await transport.bucketConfig(bucket, { timeoutMs: deadline.left("read") }).catch(unlessForbidden);
    // The program has opened a strongly consistent bucket, but the bucket is not one now, so it was deleted. Add
    // nothing to it, because only a write may create it again (I552).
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
      // This error is passed on to the program's call. Its `effect` must describe that call, which has written nothing,
      // even if the change of the settings may have taken effect.
      if (isPassing(error) || error.effect !== "none") throw Object.defineProperty(error, "effect", { value: "none" });
      // Remember the error only if the settings could be read (`config`). If the token may not read them, the client
      // cannot tell whether anything is missing, and must not fail calls for that.
      if (mode === "add" && config !== undefined) refusal = error;
    }
    this.#config = config;
    this.#life = life;
    this.#mayBeDeleted = false;
    this.#refusal = refusal;
    if (config !== undefined) this.see(config);
    // A linked bucket takes its rules from the other site. Without a rule, concurrent changes show as a conflict.
    if (!isFirst || config === undefined || refusal !== undefined) return;
    for (const [path, rule] of Object.entries(partsIn(model, config, false).merge)) {
      const declared = `the bucket ${bucket} is declared with the rule ${mergeRuleText(rule)} for ${path}`;
      warn("KVORUM_LINK", `${declared}, but its link gives it none, so concurrent changes there are conflicts`);
    }
  }
}

/**
 * Filters the merge rules and indexes that a program has declared. If `has` is true, it returns those whose path or
 * name is in the bucket's settings (`config`), and otherwise those that are missing there.
 */
function partsIn({ merge, indexes }: Model, config: BucketConfig | undefined, has: boolean): Model {
  const some = <V>(declared: Readonly<Record<string, V>>, its: object = {}): Record<string, V> =>
    Object.fromEntries(Object.entries(declared).filter(([name]) => Object.hasOwn(its, name) === has));
  return { merge: some(merge, config?.merge), indexes: some(indexes, config?.indexes) };
}

/** Describes each rule and index in words, for messages. With `need`, it lists only those that such a call needs. */
function namesIn({ merge, indexes }: Model, need?: Exclude<Need, "read">): string[] {
  const rules = typeof need === "object" ? [] : Object.keys(merge);
  const named = need === undefined ? Object.keys(indexes) : indexesFor(indexes, need);
  return [...rules.map((path) => `the merge rule for ${path}`), ...named.map((name) => `the index ${name}`)];
}

function indexesFor(indexes: Model["indexes"], need: Exclude<Need, "read">): string[] {
  return Object.keys(indexes).filter((name) =>
    need === "write" ? indexes[name]?.unique === true : name === (need.index ?? name),
  );
}
