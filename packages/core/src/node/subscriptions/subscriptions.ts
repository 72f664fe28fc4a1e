/** Creates the parts of a node that run subscriptions (decision 114), and gives each request to the right one. */
import { fail, ok, type Outcome } from "../../base/failure.js";
import { limits } from "../../base/limits.js";
import type { Scope } from "../../base/scope.js";
import { waitFor, type Task } from "../../base/task.js";
import type { Hangup } from "../../ports/hangup.js";
import type { Message } from "../../wire/messages.js";
import type { SubscriptionRequest, SubscriptionSaid } from "../../wire/subscription-messages.js";
import type { Reply } from "../api/api.js";
import type { SubscriptionApi, SubscriptionView } from "../api/subscriptions.js";
import { MemberCalls, refusal, type MemberCallsOptions } from "../feeds/member-calls.js";
import type { Jobs } from "../jobs.js";
import type { CatchUp } from "../membership/catch-up.js";
import { serve } from "../rpc/serve.js";
import { ErrorTexts } from "./error-texts.js";
import { FeedExpiries, type ExpiriesOptions } from "./expiries.js";
import { LeaderService, type LeaderServiceOptions } from "./leader-service.js";
import type { LeaderRequest } from "./member-feeds.js";
import { Places } from "./places.js";
import { SubscriptionStatus, type StatusOptions } from "./status.js";
import { SubscriptionUpkeep } from "./upkeep.js";
import { WorkerRequests, type WorkerRequestsOptions } from "./worker-requests.js";

type Needed = ExpiriesOptions & LeaderServiceOptions & StatusOptions & WorkerRequestsOptions & MemberCallsOptions;

export interface SubscriptionsOptions extends Omit<
  Needed,
  "scope" | "leaderService" | "errorTexts" | "calls" | "tell"
> {
  readonly jobs: Jobs;
  readonly catchUp: Pick<CatchUp, "whenDone">;
  /** Whether this member has caught up with the others. */
  readonly canServe: () => boolean;
  /** The error with which this node currently refuses all requests, if it does. */
  readonly refusal: () => Outcome<never> | undefined;
}

const STARTING = fail("overloaded", "this node is catching up with the others; ask again, or another node");

type OfFeeds = "ownFeed" | "majorities" | "canServe";
type OfNode = "progress" | "coordinator" | "keyReader" | "quorum" | "confirmations" | "mark" | "refusal";

export function composeSubscriptions(
  parts: Omit<SubscriptionsOptions, OfFeeds | OfNode>,
  ofNode: Pick<SubscriptionsOptions, OfFeeds | OfNode>,
): Subscriptions {
  return new Subscriptions({ ...parts, ...ofNode });
}

export class Subscriptions implements SubscriptionApi {
  readonly #scope: Scope;
  readonly #leaderService: LeaderService;
  readonly #errorTexts: ErrorTexts;
  readonly #places: Places;
  readonly #status: SubscriptionStatus;
  readonly #workers: WorkerRequests;
  #isLoaded = false;

  constructor(readonly options: SubscriptionsOptions) {
    const scope = (this.#scope = options.jobs.scope("subscriptions"));
    const errorTexts = (this.#errorTexts = new ErrorTexts(options));
    const leaderService = (this.#leaderService = new LeaderService({ ...options, errorTexts }));
    this.#places = new Places(options);
    // A worker's request is only ever forwarded to another member.
    const calls: Needed["calls"] = new MemberCalls(options, (request, from, answer) =>
      this.handle(request as LeaderRequest, from, answer),
    );
    this.#status = new SubscriptionStatus({ ...options, scope, leaderService, errorTexts, calls });
    this.#workers = new WorkerRequests({
      ...options,
      scope,
      leaderService,
      calls,
      tell: (member, request) => void scope.start(calls.reply(member, request, limits.requestTimeoutMs)),
    });
  }

  start(): void {
    const { options } = this;
    const canServe = (): boolean => this.#canServe;
    this.#scope.start(this.#load());
    this.#scope.start(options.progress.run());
    this.#scope.start(new FeedExpiries(options).run(canServe));
    this.#scope.start(new SubscriptionUpkeep({ ...options, status: this.#status }).run(canServe));
  }

  *#load(): Task {
    yield* this.options.progress.load();
    yield* this.#errorTexts.checkLoaded();
    this.#isLoaded = true;
  }

  /** Called when the node begins to stop. */
  resign(): void {
    this.#workers.resign();
    this.options.progress.flush();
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
    const isResigning = request.kind === "lead" && request.step === "resign" && this.#isLoaded;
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
    return this.#isLoaded && this.options.canServe();
  }
}
