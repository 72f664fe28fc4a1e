/**
 * Routes each message from the network to the part of the node that handles it. Before that, a client's request is
 * authorized, and a member's message is validated.
 */
import { MalformedError } from "../base/bytes.js";
import type { Caller } from "../access/rights.js";
import { fail, ok, type Outcome } from "../base/failure.js";
import { firstItemOf, isItem, SLASH } from "../base/key-id.js";
import { purgeOfCollectionText } from "../base/names.js";
import { purgeScopeOf } from "../versions/operation.js";
import type { Link } from "../ports/network.js";
import type { Certified, Remote } from "../wire/handshake.js";
import { NO_LINK } from "../wire/link-messages.js";
import {
  descriptors,
  type Envelope,
  type GetCommand,
  type Hello,
  type Join,
  type Message,
  type MessageFor,
  type MessageOf,
  type PutCommand,
} from "../wire/messages.js";
import { ClientGate } from "./access/client-gate.js";
import type { Admission } from "./admin/admission.js";
import type { BucketAdmin } from "./admin/bucket-admin.js";
import type { ApiReports } from "./admin/api-reports.js";
import type { RepairAdmin } from "./admin/repair-admin.js";
import type { RiskReport } from "./admin/risk-report.js";
import { emptyRingTable, ringTable } from "./admin/views.js";
import type { AntiEntropy } from "./anti-entropy/anti-entropy.js";
import type { NodeApi } from "./api/api.js";
import type { RequestSource } from "./api/request.js";
import type { Cuts } from "./backups/cuts.js";
import type { Boot } from "./boot/boot.js";
import type { Witness } from "./boot/witness.js";
import { serveBucketChange, serveClient, serveItems, serveQuery } from "./client-service.js";
import type { Outbidding } from "./consensus/outbidding.js";
import type { Registers } from "./consensus/registers.js";
import type { Environment } from "./environment.js";
import type { MemberCalls } from "./feeds/member-calls.js";
import type { OwnCopies } from "./feeds/own-copies.js";
import type { LinkRequest } from "./links/site-feeds.js";
import type { AssignmentTable } from "./membership/placement/assignment-table.js";
import type { Buckets } from "./membership/buckets/buckets.js";
import type { Fence } from "./membership/placement/fence.js";
import type { Membership } from "./membership/membership.js";
import type { Placements } from "./membership/placement/placements.js";
import type { SlowMembers } from "./membership/slow-members.js";
import type { OwnIndexes } from "./indexes/own-indexes.js";
import type { RangeService } from "./ranges/range-service.js";
import type { Rebalancing } from "./rebalancing/compose.js";
import type { JournalCopies } from "./receipts/journal-copies.js";
import type { ReceiptService } from "./receipts/receipt-service.js";
import type { States } from "./replica/states.js";
import { DISK_BACKLOGGED, type WatchedStorage } from "./replica/watched-storage.js";
import { commandProblem } from "./plans/command-check.js";
import type { Coordinator } from "./requests/coordinator.js";
import type { LateFrames } from "./requests/late-frames.js";
import type { ReplicaService } from "./requests/replica-service.js";
import { fencingStrays } from "./plans/stray-fence.js";
import type { Calls } from "./rpc/calls.js";
import { MessageCheck } from "./rpc/message-check.js";
import type { SharedService } from "./fast-path/shared-service.js";
import { workOf } from "./shares/demands.js";
import type { UserShares } from "./shares/user-shares.js";
import type { Streams } from "./streams/streams.js";
import type { Subscriptions } from "./subscriptions/subscriptions.js";
import type { Notes } from "./tombstones/notes.js";
import type { ReapService } from "./tombstones/reap-service.js";
import type { FunctionCalls } from "./transactions/function-calls.js";
import type { OwnChanges } from "./watch/own-changes.js";
import type { Watches } from "./watch/watches.js";

type Answer = (message: Message) => void;

export interface DispatcherOptions {
  readonly environment: Environment;
  readonly api: NodeApi;
  readonly shares: UserShares;
  readonly functions: FunctionCalls;
  readonly coordinator: Pick<Coordinator, "permits">;
  readonly storage: Pick<WatchedStorage, "isBacklogged">;
  readonly states: States;
  readonly buckets: Buckets;
  readonly calls: Calls;
  readonly membership: Membership;
  readonly slowMembers: Pick<SlowMembers, "report" | "hear">;
  readonly placements: Placements;
  readonly assignments: AssignmentTable;
  readonly fence: Fence;
  readonly lateFrames: LateFrames;
  readonly replicaService: ReplicaService;
  readonly receiptService: ReceiptService;
  readonly journalCopies: JournalCopies;
  readonly sharedService: SharedService;
  readonly rangeService: RangeService;
  readonly ownIndexes: OwnIndexes;
  readonly outbidding: Outbidding;
  readonly boot: Pick<Boot, "hear" | "mayShareWith">;
  readonly witness: Witness;
  readonly cuts: Cuts;
  readonly notes: Notes;
  readonly registers: Registers;
  readonly changes: OwnChanges;
  readonly watches: Pick<Watches, "hearDue">;
  readonly subscriptions: Subscriptions;
  readonly streams: Streams;
  readonly memberCalls: MemberCalls<LinkRequest>;
  readonly ownCopies: OwnCopies;
  readonly reapService: ReapService;
  readonly antiEntropy: AntiEntropy;
  readonly rebalancing: Rebalancing;
  readonly riskReport: RiskReport;
  readonly apiReports: ApiReports;
  readonly admission: Admission;
  readonly repairAdmin: RepairAdmin;
  readonly bucketAdmin: BucketAdmin;
  /** Why this node accepts no requests, for example because it is stopping. Undefined if it accepts them. */
  readonly refusal: () => Outcome<never> | undefined;
}

/**
 * The kinds of member requests whose responses contain this node's records, or digests of them. They are refused while
 * this node's data directory may be an old copy, whose records could bring deleted keys back.
 */
const READS_OF_RECORDS: ReadonlySet<Message["kind"]> = new Set([
  ...(["fetch", "digest", "digests", "peek", "history", "settle", "recheck", "merge", "pull", "link-copies"] as const),
]);
const MAY_BE_OLD = fail("overloaded", "this member is still asking whether its data directory is an old copy");

export class Dispatcher {
  readonly #options: DispatcherOptions;
  readonly #messageCheck: MessageCheck;
  readonly #clientGate: ClientGate;

  constructor(options: DispatcherOptions) {
    this.#options = options;
    const { primitives, identity } = options.environment;
    this.#clientGate = new ClientGate(options.environment, options.api.names);
    this.#messageCheck = new MessageCheck({
      primitives,
      partitions: identity.partitions,
      assignmentsProblem: (records) => options.assignments.problemOf(records),
    });
  }

  /**
   * Returns the reason why a client that authenticates with a user's grant may not open another connection, or
   * undefined if it may. Call this after all other checks: if it does not refuse, the connection counts against the
   * user's limit until it closes.
   */
  refusalOfUser(hello: Hello, certified: Certified | undefined, remote: Remote = {}): string | undefined {
    const user = hello.role === "client" ? this.#clientGate.userOf({ hello, certified }) : undefined;
    return user && this.#options.shares.refusalOfConnection(user, hello.instance, remote);
  }

  receive(envelope: Envelope, link: Link): void {
    const { requestId } = envelope;
    const answer: Answer = (reply) => {
      if (requestId !== 0) link.reply(requestId, reply);
    };
    const user = link.hello.role === "client" ? this.#clientGate.userOf(link) : undefined;
    if (user === undefined) this.#take(envelope, link, answer);
    else this.#takeInTurn(user, envelope, link, answer);
  }

  /**
   * Handles a request from the user of a grant. Such requests are queued, so that each user gets only a fair share of
   * the node. When the request leaves the queue, `#take` checks it again, because its grant may have expired or its
   * bucket may have been deleted while it waited (I1272).
   */
  #takeInTurn(user: Caller, envelope: Envelope, link: Link, answer: Answer): void {
    const { shares, lateFrames } = this.#options;
    const { requestId, deadlineMs, message } = envelope;
    // A `client-watch` without a request ID expects no response. The client sends it to say that it has ended the
    // watch, which then no longer counts against the user's limit (I1268).
    if (message.kind === "client-watch" && requestId === 0) return shares.unwatch(user, message.cursor);
    const work = descriptors[message.kind].needs === undefined ? undefined : workOf(message);
    if (work === undefined) return this.#take(envelope, link, answer);
    const passed = this.#clientGate.pass(message, link);
    if ("ok" in passed) return answer(messageOf(passed));
    // A batch of puts would run all its writes at once, and so bypass the queue that limits this user's share of the
    // node. Respond to each with the result `alone`, which makes the client send that write again as a request of its
    // own. Those are queued like any other.
    if (message.kind === "client-puts")
      return answer({ kind: "client-puts-said", results: message.entries.map(() => "alone"), receipts: [] });
    const late = lateFrames.answerAtArrival(message, link) ?? lateFrames.answerAfterDeletion(message, link);
    if (late !== undefined) return answer(late);
    shares.inTurn<Message>(
      user,
      { ...work, isInFrame: link.inProcess === undefined, timeoutMs: deadlineMs, hangup: link.hangup },
      (outcome) => answer(messageOf(outcome)),
      (reply, waitedMs) =>
        this.#take({ requestId, deadlineMs: deadlineMs - waitedMs, message }, link, (said) => reply(ok(said))),
    );
  }

  #take(envelope: Envelope, link: Link, answer: Answer): void {
    const { requestId, message: sent } = envelope;
    let message = sent;
    const late = this.#options.lateFrames.answerAtArrival(sent, link);
    if (late !== undefined) return answer(late);
    if (link.hello.role === "client") {
      const passed = this.#clientGate.pass(sent, link);
      if ("ok" in passed) return answer(messageOf(passed));
      message = passed;
      const stale = this.#options.lateFrames.answerAfterDeletion(message, link);
      if (stale !== undefined) return answer(stale);
    }
    if (link.hello.role === "member") {
      this.#check(message);
      if (message.kind !== "cut") this.#options.cuts.hear(link.hello.instance);
      if (message.kind === "gossip" || message.kind === "start-said") this.#options.boot.hear(link.hello);
    }
    const isMember = link.hello.role === "member" && !this.#isRemoved(link.hello, message);
    const { taker, needs, carries } = descriptors[message.kind];
    // A sender that is not a member may send only client requests (which have `needs`, the permission that they
    // require) and `join`. In particular it may not send responses, or a client could report a write as durable.
    if (!isMember && needs === undefined && message.kind !== "join") return;
    if (carries === "writes" && this.#options.storage.isBacklogged) return answer(messageOf(DISK_BACKLOGGED));
    if (!this.#options.boot.mayShareWith(link.hello.name) && READS_OF_RECORDS.has(message.kind))
      return answer(messageOf(MAY_BE_OLD));
    if (taker === "caller") this.#options.calls.answer(requestId, message, link.hello);
    if (taker !== "handler") return;
    this.#handle(message as MessageFor<"handler">, envelope, link, answer);
  }

  #handle(message: MessageFor<"handler">, { requestId, deadlineMs }: Envelope, link: Link, answer: Answer): void {
    const { environment, api, buckets, calls, membership, placements, rebalancing, notes, lateFrames } = this.#options;
    switch (message.kind) {
      case "fetch":
      case "digest":
      case "store":
      case "inventory":
      case "conflicts":
      case "store-hint":
      case "peek":
      case "history":
      case "ask-purges":
      case "settle": {
        const noting = notes.answering(link.hello.name, answer, "id" in message ? message.id : undefined);
        return this.#options.replicaService.handle(message, fencingStrays(buckets, message, noting), link.hello.name);
      }
      case "find-receipts":
        return this.#options.receiptService.findFor(link.hello.name, message, answer);
      case "pull-excerpt":
      case "store-excerpt":
        return this.#options.journalCopies.handle(message, answer);
      case "digests":
      case "stores":
        return this.#options.sharedService.handle(message, link.hello.name, fencingStrays(buckets, message, answer));
      case "range":
      case "names":
      case "items":
        return this.#options.rangeService.handle(message, answer);
      case "candidates":
        return this.#options.ownIndexes.handle(message, answer);
      case "compare":
      case "branch":
      case "recheck":
      case "merge":
        return this.#options.antiEntropy.handle(message, link.hello.name, notes.answering(link.hello.name, answer));
      case "repair":
        return this.#options.repairAdmin.handle(message.start, answer);
      case "owners":
        return rebalancing.assignmentSync.told(message, answer);
      case "owners-sync":
        return rebalancing.assignmentSync.synced(message, answer);
      case "index":
      case "pull":
      case "verify":
      case "weigh":
        return rebalancing.transferService.handle(message, notes.answering(link.hello.name, answer));
      case "owners-seen":
        // With a request ID, `owners-seen` is the response to a request of this node. Without one, a new owner is
        // reporting, unasked, that it has received all data of a partition that is moving to it.
        if (requestId === 0) rebalancing.heard(link.hello.instance, message);
        else calls.answer(requestId, message, link.hello);
        return;
      case "prepare":
      case "surveys":
      case "accepts":
      case "propose":
      case "result":
        return this.#options.registers.handle(message, link.hello.name, deadlineMs, answer);
      case "link-feed":
        return this.#options.memberCalls.handle(message, link.hello.name, answer);
      case "link-copies":
      case "link-store": {
        const { ownCopies, memberCalls } = this.#options;
        return (message.link === NO_LINK.link ? ownCopies : memberCalls).handle(message, link.hello.name, answer);
      }
      case "append":
        return this.#options.streams.handle(message, answer);
      case "cut":
        return answer(this.#options.cuts.handle(message));
      case "outbid":
        return this.#options.outbidding.handle(message, link.hello.instance, answer);
      case "start":
        return answer(this.#options.witness.said(link.hello.instance, membership.judgeStart(message, link)));
      case "tick":
        return this.#options.witness.take(link.hello.instance, message.mark, answer);
      case "risk":
        return this.#options.riskReport.own(answer);
      case "report":
        return answer(this.#options.apiReports.own(message.topic));
      case "facts-kept":
        return this.#options.bucketAdmin.handle(message, answer);
      case "reap":
      case "quiescence":
        return this.#options.reapService.handle(message, answer);
      case "get":
      case "put":
        return this.#command(message, link, deadlineMs, answer);
      case "ask-permit":
        return this.#options.coordinator.permits.handle(message, link.hello.name, answer);
      case "run-function":
        return this.#runFunction(message, link, deadlineMs, answer);
      case "transact":
        return api.transact(message, { via: sourceOf(link), timeoutMs: deadlineMs }, (outcome) =>
          answer(messageOf(outcome)),
        );
      case "client-range":
      case "client-entries":
      case "client-find":
        return serveItems(
          api,
          message,
          { via: sourceOf(link), timeoutMs: deadlineMs, hangup: link.hangup },
          (outcome) => answer(messageOf(outcome)),
        );
      case "client-query":
        return serveQuery(
          api,
          message,
          { via: sourceOf(link), timeoutMs: deadlineMs, hangup: link.hangup },
          (outcome) => answer(messageOf(outcome)),
        );
      case "changes":
      case "subscribe":
        return this.#options.changes.handle(message, link.hello, answer);
      case "changes-due":
        return this.#options.watches.hearDue(message.bucket, link.hello.name, link.hello.instance);
      case "client-watch":
        return this.#watch(message, link, answer);
      case "open-subscription":
      case "work-on-subscription":
      case "delete-subscription":
        return this.#options.subscriptions.serve(message, this.#ifStillAllowed(message, link, answer), link.hangup);
      case "lead":
      case "feed-places":
      case "subscription-status":
        return this.#options.subscriptions.handle(message, link.hello.name, answer);
      case "gossip":
        return membership.receive(message, link);
      case "join":
        return this.#join(message, link, answer);
      case "ping":
        return answer(this.#options.slowMembers.report());
      case "seems-slow":
        return this.#options.slowMembers.hear(message.name, link.hello.name);
      case "sending-again":
        lateFrames.confirm(message, link);
        return answer({ kind: "pong" });
      case "client-set-bucket":
      case "client-delete-bucket":
        return serveBucketChange(api, message, lateFrames.requesterOf(link, deadlineMs), (outcome) =>
          answer(messageOf(outcome)),
        );
      case "ring":
        return answer(
          link.isWebSocket === true
            ? emptyRingTable(placements, environment.settings.valueBytesMax)
            : ringTable(placements, membership.memberTable, environment.settings.valueBytesMax),
        );
      default:
        // Only requests from clients reach this default case. `serveClient` accepts no other type, so this call does
        // not compile if a message between members lacks a case above.
        return serveClient(api, message, deadlineMs, (outcome) => answer(messageOf(outcome)), link);
    }
  }

  /**
   * Validates a member's message.
   *
   * @throws MalformedError if the message is invalid, which closes the connection
   */
  #check(message: Message): void {
    const problem = this.#messageCheck.problemOf(message);
    if (problem !== undefined) throw invalid(message, problem);
  }

  /**
   * Whether the sender of a message was removed from the cluster, so that the message must be ignored. This is checked
   * for each message, because the connection may have been opened before the removal.
   *
   * Some messages are accepted even from a removed member. Its gossip, and its request to confirm that gossiped facts
   * are on disk (`facts-kept`), are accepted so that it learns of its removal. A backup's snapshot marker (`cut`) is
   * accepted too, because during a backup the removed member sends one ahead of every other message, including its
   * gossip.
   */
  #isRemoved({ name, instance }: Hello, message: Message): boolean {
    const { membership } = this.#options;
    if (
      message.kind === "gossip" ||
      message.kind === "facts-kept" ||
      (message.kind === "cut" && message.step === "take") ||
      membership.memberTable.nameOf(instance) !== undefined
    )
      return false;
    return membership.memberTable.refusalOf(name, instance) !== undefined;
  }

  #command(command: GetCommand | PutCommand, link: Link, deadlineMs: number, answer: Answer): void {
    const { environment, api, fence, buckets } = this.#options;
    const { hello: from, hangup } = link;
    const via = from.role === "member" ? "member" : sourceOf(link);
    // A client does not know whether a bucket is ordered. If it sends a key without a sort key to an ordered bucket, it
    // means the item with the empty sort key.
    const isOrdered = via !== "member" && command.id.includes(SLASH) && buckets.configOf(command.id).ordered === true;
    const problem = commandProblem(environment.primitives, command, isOrdered);
    // A member validates a command before it forwards it, so an invalid command from a member is a protocol violation.
    if (problem !== undefined && via === "member") throw invalid(command, problem);
    if (problem !== undefined) return answer(messageOf(fail("bad-parameter", problem)));
    if (isOrdered && !isItem(command.id)) {
      if (command.kind === "put" && purgeScopeOf(command.operation) === "key")
        return answer(messageOf(fail("bad-parameter", purgeOfCollectionText(buckets.nameOf(command.id)))));
      command = { ...command, id: firstItemOf(environment.primitives, command.id) };
    }
    const request = api.request(command.id, {
      via,
      timeoutMs: deadlineMs,
      explain: command.explain === true,
      caller: link.inProcess === undefined ? from.name : undefined,
      hangup: command.kind === "get" ? hangup : undefined,
    });
    const reply = (outcome: Outcome<Message>): void => {
      // A member that forwards a request to a node which does not own the key may have missed a change of the owners.
      // It is sent the partition's current assignment instead of the error.
      const isAstray = !outcome.ok && outcome.failure.code === "not-owner" && via === "member";
      answer(isAstray ? fence.refusal(request.key.partition) : messageOf(outcome));
    };
    if (command.kind === "get") api.get(request, command, reply);
    else api.put(request, command, reply);
  }

  #runFunction(message: MessageOf<"run-function">, { hello }: Link, timeoutMs: number, answer: Answer): void {
    const { api, fence, functions } = this.#options;
    const request = api.request(message.id, { via: "member", timeoutMs, caller: hello.name });
    functions.serve(request, message, (outcome) => {
      const isAstray = !outcome.ok && outcome.failure.code === "not-owner";
      answer(isAstray ? fence.refusal(request.key.partition) : messageOf(outcome));
    });
  }

  /**
   * Checks a client's permission again when the response to its long poll is ready, because its token may have been
   * revoked while the request waited for changes.
   */
  #ifStillAllowed(request: Message, link: Link, answer: Answer): (outcome: Outcome<Message>) => void {
    return (outcome) => {
      const isChecked = link.hello.role === "client" && request.kind !== "delete-subscription";
      const passed = isChecked ? this.#clientGate.pass(request, link) : request;
      answer(messageOf("ok" in passed ? passed : outcome));
    };
  }

  #watch(query: MessageOf<"client-watch">, link: Link, answer: Answer): void {
    const reply = this.#ifStillAllowed(query, link, answer);
    const { api, shares } = this.#options;
    const user = link.hello.role === "client" ? this.#clientGate.userOf(link) : undefined;
    if (user === undefined) api.watches.watch(query, reply, link.hangup);
    else shares.watch(user, api.watches, query, reply, link.hangup);
  }

  #join(join: Join, link: Link, answer: Answer): void {
    const refusal = this.#options.refusal();
    if (refusal !== undefined) return answer(messageOf(refusal));
    this.#options.admission.admit(join, link, (outcome) => answer(messageOf(outcome)));
  }
}

function sourceOf({ inProcess, isWebSocket }: Link): RequestSource {
  return inProcess ?? (isWebSocket === true ? "websocket" : "client");
}

function invalid(message: Message, problem: string): MalformedError {
  return new MalformedError(`invalid ${message.kind}: ${problem}`);
}

function messageOf(outcome: Outcome<Message>): Message {
  return outcome.ok ? outcome.value : { kind: "failed", failure: outcome.failure };
}
