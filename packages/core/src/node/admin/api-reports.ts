/**
 * Collects reports from each member's HTTP server, for example about its clients' requests. The node only carries them
 * between members, as JSON. The server that asked for them parses and validates them.
 */
import { ok, type Outcome } from "../../base/failure.js";
import type { Task } from "../../base/task.js";
import { BUILD_TOPIC } from "../../replication/build-risk.js";
import { JOURNAL_TOPIC, type JournalReport } from "../../replication/journal-risk.js";
import { LINK_TOMBSTONES_TOPIC } from "../../replication/link-risk.js";
import type { Message } from "../../wire/messages.js";
import type { Reply, Reports, ReportSource } from "../api/api.js";
import type { Jobs } from "../jobs.js";
import type { OwnOrder } from "../order/own-order.js";
import { askMembers, reachable, type Members } from "./ask-members.js";
import { JOBS_TOPIC } from "./jobs-report.js";
import type { AdminRequests } from "./requests.js";

export interface ApiReportsOptions extends Members {
  readonly requests: AdminRequests;
  readonly jobs: Jobs;
  readonly order: Pick<OwnOrder, "progress" | "sharesOf">;
  readonly journal: JournalReport;
  readonly linkedWithDead: () => readonly string[];
  /**
   * Whether this member has tombstones or expired values in the bucket. Undefined while it is still counting its keys.
   */
  readonly hasDead: (bucket: string) => boolean | undefined;
}

/**
 * Members can ask each other for small JSON status reports. A string, the `topic`, says which report is wanted. This
 * prefix followed by a bucket's name asks how much of each of that bucket's secondary indexes the member has built.
 */
export const INDEXES_TOPIC = "indexes/";

/**
 * Members can ask each other for small JSON status reports. A string, the `topic`, says which report is wanted. This
 * prefix followed by a bucket's name asks whether the member has tombstones or expired values in that bucket. The
 * report is null while the member is still counting its keys after a start.
 */
export const DEAD_TOPIC = "dead/";

export class ApiReports implements Reports {
  /**
   * Produces the reports that come from this node's HTTP server, such as statistics about its clients' requests. The
   * server sets this function. Until then there are no such reports.
   */
  source: ReportSource = () => undefined;
  readonly #options: ApiReportsOptions;

  constructor(options: ApiReportsOptions) {
    this.#options = options;
  }

  /**
   * The response to a member that asks for one of this member's JSON status reports. `topic` is the report's name, such
   * as that of the list of background jobs. The JSON is empty if there is no such report.
   */
  own(topic: string): Message {
    return { kind: "report-said", json: this.#jsonOf(topic) ?? "" };
  }

  /**
   * This member's status report with the name `topic`, as JSON. The node produces some reports itself, such as the list
   * of its background jobs. For any other name it calls `source`, a function that the HTTP server has set.
   */
  #jsonOf(topic: string): string | undefined {
    const { jobs, order, journal, linkedWithDead, hasDead } = this.#options;
    if (topic === JOBS_TOPIC) return JSON.stringify(jobs.view());
    if (topic === JOURNAL_TOPIC) return JSON.stringify({ keptMs: journal.keptMs, isOutOfSpace: journal.isOutOfSpace });
    if (topic === LINK_TOMBSTONES_TOPIC) return JSON.stringify(linkedWithDead());
    if (topic.startsWith(DEAD_TOPIC)) return JSON.stringify(hasDead(topic.slice(DEAD_TOPIC.length)) ?? null);
    if (topic.startsWith(INDEXES_TOPIC)) return JSON.stringify(order.sharesOf(topic.slice(INDEXES_TOPIC.length)));
    return topic === BUILD_TOPIC ? JSON.stringify(order.progress() ?? {}) : this.source(topic);
  }

  ask(topic: string, timeoutMs: number, reply: Reply<ReadonlyMap<string, string>>): void {
    this.#options.requests.run(this.#ask(topic, timeoutMs), reply);
  }

  *#ask(topic: string, timeoutMs: number): Task<Outcome<ReadonlyMap<string, string>>> {
    return ok(yield* this.gather(topic, timeoutMs));
  }

  /**
   * Asks all reachable members for their report on a topic. The result is keyed by member name, and lacks those that
   * did not respond or have no such report.
   */
  *gather(topic: string, timeoutMs: number): Task<ReadonlyMap<string, string>> {
    const options = this.#options;
    const replies = yield* askMembers(options, reachable(options), { kind: "report", topic }, timeoutMs, (answer) =>
      answer(this.own(topic)),
    );
    const reports = new Map<string, string>();
    for (const [name, said] of replies)
      if (said.kind === "report-said" && said.json !== "") reports.set(name, said.json);
    return reports;
  }
}
