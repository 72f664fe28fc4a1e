/** Gives each message from the network to the part that handles it. Requests of clients are checked first; those of members have been. */
import { unreachable } from "../base/assert.js";
import { MalformedError } from "../base/bytes.js";
import { fail, type Outcome } from "../base/failure.js";
import type { Link } from "../ports/network.js";
import type { Envelope, GetCommand, Hello, Join, Message, PutCommand } from "../wire/messages.js";
import { ClientGate, isFromClient } from "./access/client-gate.js";
import type { Admission } from "./admin/admission.js";
import type { BucketAdmin } from "./admin/bucket-admin.js";
import type { DoorReports } from "./admin/door-reports.js";
import type { RepairAdmin } from "./admin/repair-admin.js";
import type { RiskReport } from "./admin/risk-report.js";
import { ringTable } from "./admin/views.js";
import type { AntiEntropy } from "./anti-entropy/anti-entropy.js";
import type { NodeApi } from "./api/api.js";
import { serveClient } from "./client-service.js";
import type { Environment } from "./environment.js";
import type { AssignmentTable } from "./membership/assignment-table.js";
import type { Membership } from "./membership/membership.js";
import type { Placements } from "./membership/placements.js";
import type { Rebalancing } from "./rebalancing/rebalancing.js";
import type { TransferService } from "./rebalancing/transfer-service.js";
import { DISK_BACKLOGGED, type WatchedStorage } from "./replica/watched-storage.js";
import { commandProblem } from "./requests/command-check.js";
import type { ReplicaService } from "./requests/replica-service.js";
import type { Calls } from "./rpc/calls.js";
import { MessageCheck } from "./rpc/message-check.js";
import type { SharedService } from "./fast-path/shared-service.js";
import type { ReapService } from "./tombstones/reap-service.js";

type Answer = (message: Message) => void;

export interface DispatcherOptions {
  readonly environment: Environment;
  readonly api: NodeApi;
  readonly storage: Pick<WatchedStorage, "isBacklogged">;
  readonly calls: Calls;
  readonly membership: Membership;
  readonly placements: Placements;
  readonly assignments: AssignmentTable;
  readonly replicaService: ReplicaService;
  readonly sharedService: SharedService;
  readonly reapService: ReapService;
  readonly antiEntropy: AntiEntropy;
  readonly rebalancing: Rebalancing;
  readonly transferService: TransferService;
  readonly riskReport: RiskReport;
  readonly doorReports: DoorReports;
  readonly admission: Admission;
  readonly repairAdmin: RepairAdmin;
  readonly bucketAdmin: BucketAdmin;
  /** Why this node accepts no requests, for example because it is stopping. Undefined if it accepts them. */
  readonly refusal: () => Outcome<never> | undefined;
}

export class Dispatcher {
  readonly #options: DispatcherOptions;
  readonly #messageCheck: MessageCheck;
  readonly #clientGate: ClientGate;

  constructor(options: DispatcherOptions) {
    this.#options = options;
    const { primitives, identity } = options.environment;
    this.#clientGate = new ClientGate(options.environment);
    this.#messageCheck = new MessageCheck({
      primitives,
      partitions: identity.partitions,
      assignmentsProblem: (records) => options.assignments.problemOf(records),
    });
  }

  receive(envelope: Envelope, link: Link): void {
    const { requestId, deadlineMs, message: sent } = envelope;
    const answer: Answer = (reply) => {
      if (requestId !== 0) link.reply(requestId, reply);
    };
    const { environment, calls, membership, placements, rebalancing } = this.#options;
    const passed = link.hello.role === "client" && isFromClient(sent) ? this.#clientGate.pass(sent, link) : sent;
    if ("ok" in passed) return answer(messageOf(passed));
    const message: Message = passed;
    if (link.hello.role === "member") this.#check(message);
    const isMember = link.hello.role === "member" && !this.#isRemoved(link.hello, message);
    if (isMember && this.#options.storage.isBacklogged && bringsWrite(message))
      return answer(messageOf(DISK_BACKLOGGED));
    switch (message.kind) {
      case "fetch":
      case "digest":
      case "store":
      case "list":
      case "inventory":
      case "conflicts":
      case "store-hint":
      case "peek":
      case "recall":
        if (isMember) this.#options.replicaService.handle(message, answer);
        return;
      case "digests":
      case "stores":
        if (isMember) this.#options.sharedService.handle(message, link.hello.name, answer);
        return;
      case "compare":
      case "branch":
      case "recheck":
      case "merge":
        if (isMember) this.#options.antiEntropy.handle(message, link.hello.name, answer);
        return;
      case "repair":
        if (isMember) this.#options.repairAdmin.handle(message.start, answer);
        return;
      case "owners":
        if (isMember) rebalancing.assignmentSync.told(message, answer);
        return;
      case "owners-sync":
        if (isMember) rebalancing.assignmentSync.synced(message, answer);
        return;
      case "index":
      case "pull":
      case "weigh":
        if (isMember) this.#options.transferService.handle(message, answer);
        return;
      case "owners-seen":
        if (!isMember) return;
        // Without a request id it is no reply: a new owner reports on its own that it has merged a partition.
        if (requestId === 0) rebalancing.heard(link.hello.instance, message);
        else calls.answer(requestId, message, link.hello);
        return;
      case "start":
        if (isMember) answer({ kind: "start-said", answer: membership.judgeStart(message, link) });
        return;
      case "risk":
        if (isMember) answer(this.#options.riskReport.own());
        return;
      case "report":
        if (isMember) answer(this.#options.doorReports.own(message.topic));
        return;
      case "facts-kept":
        if (isMember) this.#options.bucketAdmin.handle(message, answer);
        return;
      case "reap":
      case "quiescence":
        if (isMember) this.#options.reapService.handle(message, answer);
        return;
      case "get":
      case "put":
        return this.#command(message, link, deadlineMs, answer);
      case "client-list":
      case "client-conflicts":
      case "client-bucket":
      case "client-set-bucket":
      case "client-delete-bucket":
      case "client-puts":
      case "client-states":
        return serveClient(
          this.#options.api,
          message,
          deadlineMs,
          (outcome) => answer(messageOf(outcome)),
          link.hangup,
        );
      case "gossip":
        if (isMember) membership.receive(message, link);
        return;
      case "join":
        return this.#join(message, link.hello.credential, answer);
      case "ring":
        return answer(ringTable(placements, membership.memberTable, environment.settings.valueBytesMax));
      case "fetched":
      case "digested":
      case "stored":
      case "recalled":
      case "got":
      case "put-done":
      case "failed":
      case "listed":
      case "inventoried":
      case "conflicts-listed":
      case "pulled":
      case "compared":
      case "branched":
      case "rechecked":
      case "merged":
      case "repair-status":
      case "fenced":
      case "owners-synced":
      case "indexed":
      case "weighed":
      case "ring-table":
      case "reaped":
      case "quiescence-said":
      case "risk-said":
      case "report-said":
      case "facts-kept-said":
      case "start-said":
      case "digests-said":
      case "stores-said":
        // Only members are asked, so only they may reply: a client must not be able to report a write as durable.
        if (isMember) calls.answer(requestId, message, link.hello);
        return;
      case "hello":
      case "proof":
      case "refused":
      case "welcome":
      case "waiting":
      case "client-listed":
      case "client-conflicts-listed":
      case "client-bucket-said":
      case "client-puts-said":
      case "client-states-said":
        return;
      default:
        unreachable(message);
    }
  }

  /** @throws MalformedError, which ends the connection */
  #check(message: Message): void {
    const problem = this.#messageCheck.problemOf(message);
    if (problem !== undefined) throw invalid(message, problem);
  }

  /**
   * Whether the sender was removed from the cluster. Its connection may be older than its removal. Its gossip is still
   * accepted, so that it learns of the removal.
   */
  #isRemoved({ name, instance }: Hello, message: Message): boolean {
    const { environment, membership } = this.#options;
    if (
      message.kind === "gossip" ||
      message.kind === "facts-kept" ||
      environment.injectedBugs.has("stale-ring-accepted") ||
      membership.memberTable.nameOf(instance) !== undefined
    )
      return false;
    return membership.memberTable.refusalOf(name, instance) !== undefined;
  }

  #command(command: GetCommand | PutCommand, { hello: from, hangup }: Link, deadlineMs: number, answer: Answer): void {
    const { environment, api } = this.#options;
    const door = from.role === "member" ? "member" : "client";
    const problem = commandProblem(environment.primitives, command);
    // A member has checked the command before it forwarded it.
    if (problem !== undefined && door === "member") throw invalid(command, problem);
    if (problem !== undefined) return answer(messageOf(fail("bad-parameter", problem)));
    const request = api.request(command.id, {
      door,
      timeoutMs: deadlineMs,
      explain: command.explain === true,
      caller: from.name,
      hangup: command.kind === "get" ? hangup : undefined,
    });
    if (command.kind === "get") api.get(request, command, (outcome) => answer(messageOf(outcome)));
    else api.put(request, command, (outcome) => answer(messageOf(outcome)));
  }

  #join(join: Join, token: string | undefined, answer: Answer): void {
    const refusal = this.#options.refusal();
    if (refusal !== undefined) return answer(messageOf(refusal));
    this.#options.admission.admit(join, token, answer);
  }
}

/** Coordinators go on sending these while this node does not answer. Repairs and transfers wait for each answer. */
function bringsWrite({ kind }: Message): boolean {
  return kind === "store" || kind === "stores" || kind === "store-hint";
}

function invalid(message: Message, problem: string): MalformedError {
  return new MalformedError(`invalid ${message.kind}: ${problem}`);
}

function messageOf(outcome: Outcome<Message>): Message {
  return outcome.ok ? outcome.value : { kind: "failed", failure: outcome.failure };
}
