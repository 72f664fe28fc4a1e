/**
 * Reports from each member's HTTP server, for example about its clients' requests. The node only transports them
 * between members, as JSON; the server that asked for them reads and checks them.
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
  /** Undefined while the member is counting its keys. */
  readonly hasDead: (bucket: string) => boolean | undefined;
}

/** With a bucket's name behind it. The report says how much of each of its indexes the member has built. */
export const INDEXES_TOPIC = "indexes/";

/** With a bucket's name behind it. The report says whether the member has tombstones or expired values there, or is null. */
export const DEAD_TOPIC = "dead/";

export class ApiReports implements Reports {
  /** A node without an HTTP server has no reports. */
  source: ReportSource = () => undefined;
  readonly #options: ApiReportsOptions;

  constructor(options: ApiReportsOptions) {
    this.#options = options;
  }

  /** This member's own report; empty if it has none on this topic. */
  own(topic: string): Message {
    return { kind: "report-said", json: this.#jsonOf(topic) ?? "" };
  }

  /** The node knows some topics itself. */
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

  /** The reports of the members that answer and have one. */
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
