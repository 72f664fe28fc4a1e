/**
 * Gives a program access to its embedded node's links to other clusters. It checks the token's permissions, and fails
 * calls once the node has ended. Errors that advise a `kvorum link` command are reworded to name the program's methods
 * instead.
 */
import {
  changesBucket,
  ClosedError,
  errorOf,
  keptAlive,
  KvorumError,
  NodeEndedError,
  onEnd,
  pause,
  warn,
} from "@kvorum/client/internal";
import type { Receive } from "@kvorum/client/internal";
import { entryCovers, everyone, linkStatusOf, refusalOf, refusalText } from "@kvorum/core";
import type { Authorizer, Caller, Failure, LinkAdminApi, LinkStatus, LinkView, NodeApi, Reply } from "@kvorum/core";
import { inCalls } from "./link-words.js";

export interface LinkedNode extends Pick<NodeApi, "links" | "linkAdmin"> {
  readonly access: Authorizer;
  readonly token: string | undefined;
}

type LinkRight = "observe" | "administer";

export class LinkAccess {
  readonly #ended = new AbortController();
  readonly #warned = new Set<string>();

  /**
   * Calls fail once `closed` is aborted, because the program has closed its node, or once `ended` resolves with the
   * reason why the node has left its cluster or failed.
   */
  constructor(
    readonly node: LinkedNode,
    readonly closed: AbortSignal,
    ended: Promise<string>,
  ) {
    void ended.then((why) => this.#ended.abort(new NodeEndedError(why)));
  }

  /**
   * Throws unless the node is running and the program's token has the permission `right`. `buckets` are those of the
   * link that is to be changed: a token that is limited to some buckets must cover them all (I654).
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
      run(this.node.linkAdmin, (outcome) => {
        forget();
        if (outcome.ok) resolve(outcome.value);
        else reject(errorOf(worded(outcome.failure)));
      });
    });
    return keptAlive(answer);
  }

  pause(ms: number, signal: AbortSignal | undefined): Promise<void> {
    return pause(ms, { closed: this.closed, signal });
  }

  /**
   * Emits a process warning for each link that has stopped replicating, once for each link and state. The states are
   * `blocked`, as after a rejected token, and `diverged`, after one site has gone back to older data. Neither state
   * makes local writes fail, so a program that never asks for the status would not notice.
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
 * Wraps the node's `receive` so that the errors of changing or deleting a bucket advise method calls. For a bucket that
 * is replicated over a link, the node's own texts advise `kvorum link` commands, for which a program with an embedded
 * node has methods instead.
 */
export function wordedReceive(receive: Receive): Receive {
  return (envelope, link) => {
    if (!changesBucket(envelope.message)) return receive(envelope, link);
    receive(envelope, {
      ...link,
      reply: (requestId, answer) =>
        link.reply(requestId, answer.kind === "failed" ? { kind: "failed", failure: worded(answer.failure) } : answer),
    });
  };
}

function worded(failure: Failure): Failure {
  return { ...failure, detail: inCalls(failure.detail) };
}
