/** Creates the parts of a node that run subscriptions (decision 114), and gives each request to the right one. */
import { fail, ok, type Outcome } from "../../base/failure.js";
import { limits } from "../../base/limits.js";
import type { Scope } from "../../base/scope.js";
import { waitFor, type Task } from "../../base/task.js";
import type { Hangup } from "../../ports/hangup.js";
import type { Message, MessageOf } from "../../wire/messages.js";
import type { SubscriptionRequest, SubscriptionSaid } from "../../wire/subscription-messages.js";
import type { Reply } from "../api/api.js";
import type { SubscriptionApi, SubscriptionView } from "../api/subscriptions.js";
import type { Jobs } from "../jobs.js";
import { refusal } from "../links/feed-service.js";
import type { CatchUp } from "../membership/catch-up.js";
import type { NoReply } from "../rpc/calls.js";
import { serve } from "../rpc/serve.js";
import { FeedExpiries, type ExpiriesOptions } from "./expiries.js";
import { LeaderService, type LeaderServiceOptions } from "./leader-service.js";
import { Places } from "./places.js";
import { SubscriptionStatus, type StatusOptions } from "./status.js";
import { SubscriptionUpkeep } from "./upkeep.js";
import { WorkerRequests, type WorkerRequestsOptions } from "./worker-requests.js";

type Needed = ExpiriesOptions & LeaderServiceOptions & StatusOptions & WorkerRequestsOptions;

export interface SubscriptionsOptions extends Omit<Needed, "scope" | "leaderService" | "ask" | "tell"> {
  readonly jobs: Jobs;
  readonly catchUp: Pick<CatchUp, "whenDone">;
  /** Whether this member has caught up with the others. */
  readonly canServe: () => boolean;
  /** The error with which this node currently refuses all requests, if it does. */
  readonly refusal: () => Outcome<never> | undefined;
}

export type LeaderRequest = MessageOf<"lead" | "feed-places" | "subscription-status">;

const STARTING = fail("overloaded", "this node is catching up with the others; ask again, or another node");

type OfLinks = "ownFeed" | "majorities" | "canServe";
type OfNode = "progress" | "coordinator" | "keyReader" | "quorum" | "confirmations" | "mark" | "refusal";

export function composeSubscriptions(
  parts: Omit<SubscriptionsOptions, OfLinks | OfNode>,
  ofNode: Pick<SubscriptionsOptions, OfLinks | OfNode>,
): Subscriptions {
  return new Subscriptions({ ...parts, ...ofNode });
}

export class Subscriptions implements SubscriptionApi {
  readonly #scope: Scope;
  readonly #leaderService: LeaderService;
  readonly #places: Places;
  readonly #status: SubscriptionStatus;
  readonly #workers: WorkerRequests;

  constructor(readonly options: SubscriptionsOptions) {
    const scope = (this.#scope = options.jobs.scope("subscriptions"));
    const leaderService = (this.#leaderService = new LeaderService(options));
    this.#places = new Places(options);
    this.#status = new SubscriptionStatus({ ...options, scope, leaderService });
    this.#workers = new WorkerRequests({
      ...options,
      scope,
      leaderService,
      ask: (member, message, timeoutMs) => this.#ask(member, message, timeoutMs),
      tell: (member, message) => void scope.start(this.#ask(member, message, limits.requestTimeoutMs)),
    });
  }

  start(): void {
    const { options } = this;
    const canServe = (): boolean => this.#canServe;
    this.#scope.start(options.progress.load());
    this.#scope.start(new FeedExpiries(options).run(canServe));
    this.#scope.start(new SubscriptionUpkeep({ ...options, status: this.#status }).run(canServe));
  }

  /** Called when the node begins to stop. */
  resign(): void {
    this.#workers.resign();
  }

  serve(request: SubscriptionRequest, reply: Reply<SubscriptionSaid>, hangup?: Hangup): void {
    const refused = this.options.refusal();
    if (refused !== undefined) return reply(refused);
    serve(this.#scope, this.#whenReady(this.#workers.serve(request, hangup)), reply);
  }

  list(bucket: string | undefined, reply: Reply<readonly SubscriptionView[]>): void {
    serve(this.#scope, this.#whenReady(this.#list(bucket ?? "")), reply);
  }

  own(): readonly SubscriptionView[] {
    return this.#status.own();
  }

  /** Handles a request of a member, which may be this one. */
  handle(request: LeaderRequest, from: string, answer: (reply: Message) => void): void {
    if (this.#scope.isStopped) return answer(refusal("is stopping"));
    // A leader that is stopping still stores its last progress here.
    const isResigning = request.kind === "lead" && request.step === "resign" && this.options.progress.isLoaded;
    if (!this.#canServe && !isResigning) return answer(refusal("is starting or stopping"));
    if (request.kind === "lead") this.#scope.start(this.#leaderService.serve(request, from), answer);
    else if (request.kind === "feed-places") this.#scope.start(this.#places.serve(request), answer);
    else this.#scope.start(this.#status.serve(request.bucket), answer);
  }

  *#list(bucket: string): Task<Outcome<readonly SubscriptionView[]>> {
    return ok(yield* this.#status.list(bucket));
  }

  *#whenReady<T>(task: Task<Outcome<T>>): Task<Outcome<T>> {
    yield* waitFor("the members' changes", (done) => this.options.catchUp.whenDone(limits.clockWaitMs, done));
    return this.#canServe ? yield* task : STARTING;
  }

  get #canServe(): boolean {
    return this.options.progress.isLoaded && this.options.canServe();
  }

  #ask(member: string, message: Message, timeoutMs: number): Task<Message | NoReply> {
    const { environment, peers, membership } = this.options;
    const own = (answer: (reply: Message) => void): void => this.handle(message as LeaderRequest, member, answer);
    return waitFor(undefined, (done) => {
      if (member !== environment.self && membership.seemsOf(member) === "down") return done({ kind: "unsent" });
      const untilMs = environment.clock.monotonicMs() + timeoutMs;
      return peers.gather([member], message, untilMs, own, (replies) => done(replies.get(member) as Message | NoReply));
    });
  }
}
