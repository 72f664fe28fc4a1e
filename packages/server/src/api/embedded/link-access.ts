/**
 * Gives a program access to the links of its embedded node. It checks the token's permissions, rewords errors to name
 * methods instead of commands, and fails calls once the node has ended.
 */
import {
  ClosedError,
  errorOf,
  keptAlive,
  KvorumError,
  NodeEndedError,
  onEnd,
  pause,
  warn,
} from "@kvorum/client/internal";
import type { EmbeddedApi } from "@kvorum/client/internal";
import { entryCovers, everyone, linkStatusOf, refusalOf, refusalText } from "@kvorum/core";
import type { Authorizer, Caller, LinkAdminApi, LinkStatus, LinkView, NodeApi, Reply } from "@kvorum/core";
import { inCalls } from "./link-words.js";

export interface LinkedNode extends Pick<NodeApi, "links" | "linkAdmin"> {
  readonly access: Authorizer;
  readonly token: string | undefined;
}

type LinkRight = "observe" | "administer";

export class LinkAccess {
  readonly #ended = new AbortController();
  readonly #warned = new Set<string>();

  /** `ended` resolves with the reason if the node leaves its cluster or fails. */
  constructor(
    readonly node: LinkedNode,
    readonly closed: AbortSignal,
    ended: Promise<string>,
  ) {
    void ended.then((why) => this.#ended.abort(new NodeEndedError(why)));
  }

  /**
   * Throws unless the node is running and the token has the permission `right`. A token that is limited to some buckets
   * may change only links whose `buckets` are all among them (I654).
   */
  require(right: LinkRight, buckets: readonly string[] = []): void {
    if (this.closed.aborted) throw new ClosedError();
    this.#ended.signal.throwIfAborted();
    const caller = this.#caller;
    const isCovered = buckets.every((bucket) => caller?.buckets?.some((entry) => entryCovers(entry, bucket)) ?? true);
    const refusal = refusalOf(caller, right) ?? (isCovered ? undefined : "forbidden");
    if (refusal !== undefined) throw new KvorumError(refusal, refusalText(refusal, right));
  }

  views(right: LinkRight): LinkView[] {
    this.require(right);
    return this.node.links.list();
  }

  statusOf(view: LinkView): LinkStatus {
    const caller = this.#caller;
    return linkStatusOf({ ...view, reason: inCalls(view.reason) }, (bucket) => caller?.may("list", bucket) === true);
  }

  ask<T>(run: (admin: LinkAdminApi, reply: Reply<T>) => void): Promise<T> {
    const answer = new Promise<T>((resolve, reject) => {
      const forget = onEnd({ closed: this.closed, signal: this.#ended.signal }, reject, { effect: "unknown" });
      const reply = worded<T>((outcome) => {
        forget();
        if (outcome.ok) resolve(outcome.value);
        else reject(errorOf(outcome.failure));
      });
      run(this.node.linkAdmin, reply);
    });
    return keptAlive(answer);
  }

  pause(ms: number, signal: AbortSignal | undefined): Promise<void> {
    return pause(ms, { closed: this.closed, signal });
  }

  /**
   * Emits a process warning, once, for each link that is blocked or has diverged. Local writes still succeed in those
   * states, so a program that never asks for the status would not notice that replication has stopped.
   */
  warnOfHalts(): void {
    if (this.closed.aborted) return;
    for (const { name, state, reason } of this.node.links.list()) {
      const news = `the link ${name} is ${state}`;
      if ((state !== "blocked" && state !== "diverged") || this.#warned.has(news)) continue;
      this.#warned.add(news);
      warn("KVORUM_LINK", `${news}: ${inCalls(reason)}`);
    }
  }

  get #caller(): Caller | undefined {
    const { access, token } = this.node;
    return token === undefined ? everyone : access.identify({ token });
  }
}

/**
 * Rewords the errors of changing or deleting a bucket. For a linked bucket they advise `kvorum link` commands, for
 * which an embedding program has methods instead.
 */
export function wordedApi(api: EmbeddedApi): EmbeddedApi {
  return {
    ...api,
    setBucketConfig: (bucket, change, reply, requester) =>
      api.setBucketConfig(bucket, change, worded(reply), requester),
    deleteBucket: (bucket, reply, requester) => api.deleteBucket(bucket, worded(reply), requester),
  };
}

function worded<T>(reply: Reply<T>): Reply<T> {
  return (outcome) =>
    reply(
      outcome.ok ? outcome : { ok: false, failure: { ...outcome.failure, detail: inCalls(outcome.failure.detail) } },
    );
}
