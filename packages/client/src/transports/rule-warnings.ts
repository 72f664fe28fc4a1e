/**
 * Warns if a merge rule of the bucket cannot apply to a value that this client has written, as `sum` cannot to a
 * string. Each rule gets one warning, and the value is stored anyway (I1480). To save CPU, only some values are
 * examined if a bucket is written often, and strongly consistent writes never are. The rules are learned from the
 * responses that pass through this transport, so it sends no request of its own.
 */
import { RuleCheck, type BucketConfig, type BucketEdit, type MergeSettings } from "@kvorum/core/client";
import { realTime, warn } from "#platform";
import type { Key } from "../base/key.js";
import { nodeText } from "../base/primitives.js";
import { JSON_TYPE } from "../values/codecs/json-codec.js";
import type { CallOptions, GetOptions, PutOptions, WriteResult } from "../port/request-options.js";
import { joinedRules, NO_RULES } from "../values/merging/rules.js";
import type { ReadResult } from "../base/results/read-result.js";
import { TransportAround } from "../port/around.js";
import { Recent } from "../base/recent.js";

const BUCKETS_MAX = 2_000;

export class RuleWarningsTransport extends TransportAround {
  readonly #settings = new Recent<MergeSettings>(BUCKETS_MAX);
  readonly #check = new RuleCheck(nodeText, realTime.now);

  override get(bucket: string, key: Key, options: GetOptions): Promise<ReadResult> {
    return observed(this.inner.get(bucket, key, options), (read) => this.#settings.set(bucket, read.merging));
  }

  override put(bucket: string, key: Key, value: Uint8Array, options: PutOptions): Promise<WriteResult> {
    const writing = this.inner.put(bucket, key, value, options);
    return options.consistent === true
      ? writing
      : observed(writing, (done) => this.#wrote(bucket, value, options, done));
  }

  override bucketConfig(bucket: string, options: CallOptions): Promise<BucketConfig> {
    return this.#learning(bucket, this.inner.bucketConfig(bucket, options));
  }

  override setBucketConfig(bucket: string, change: BucketEdit, options: CallOptions): Promise<BucketConfig> {
    return this.#learning(bucket, this.inner.setBucketConfig(bucket, change, options));
  }

  override deleteBucket(bucket: string, options: CallOptions): Promise<BucketConfig> {
    return this.#learning(bucket, this.inner.deleteBucket(bucket, options));
  }

  #learning(bucket: string, asking: Promise<BucketConfig>): Promise<BucketConfig> {
    return observed(asking, ({ merge, conflicts }) => this.#settings.set(bucket, { merge, conflicts }));
  }

  #wrote(bucket: string, sent: Uint8Array, options: PutOptions, done: WriteResult): void {
    const { document, patch, rules, contentType = "" } = options;
    const known = done.after?.merging ?? this.#settings.get(bucket);
    // `rules` are the merge rules of the program's resolver. Do not check the value against them alone if the bucket's
    // settings are unknown. They may depend on a rule of the bucket that says which field identifies the elements of a
    // list, so the warning could be wrong.
    if (known === undefined || (known.merge ?? rules) === undefined) return;
    const settings = rules === undefined ? known : { ...known, merge: joinedRules(known.merge ?? NO_RULES, rules) };
    const warnings = this.#check.warnings(bucket, settings, () => {
      if (patch !== undefined) return done.value && { value: done.value, contentType: JSON_TYPE };
      const isComputed = document?.action === "patch" || document?.action === "decide";
      return isComputed ? done.after?.versions.at(-1) : { value: sent, contentType };
    });
    for (const { text, isNew } of warnings) if (isNew) warn("KVORUM_RULE_NOT_APPLIED", text);
  }
}

/**
 * Lets `see` observe the result of `call` before the caller gets it. `see` neither delays the call nor can make it
 * fail.
 */
function observed<R>(call: Promise<R>, see: (result: R) => void): Promise<R> {
  call.then(see).catch(ignore);
  return call;
}

function ignore(): void {}
