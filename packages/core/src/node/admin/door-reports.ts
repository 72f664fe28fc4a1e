/**
 * Reports from each member's HTTP server, for example about its clients' requests. The node only transports them
 * between members, as JSON; the server that asked for them reads and checks them.
 */
import { ok } from "../../base/failure.js";
import { BUILD_TOPIC } from "../../replication/build-risk.js";
import { LINK_TOMBSTONES_TOPIC } from "../../replication/link-risk.js";
import type { Message } from "../../wire/messages.js";
import type { Reply, Reports, ReportSource } from "../api/api.js";
import type { Environment } from "../environment.js";
import type { Membership } from "../membership/membership.js";
import type { OwnOrder } from "../order/own-order.js";
import type { Peers } from "../rpc/peers.js";

export interface DoorReportsOptions {
  readonly environment: Environment;
  readonly peers: Peers;
  readonly membership: Membership;
  readonly order: Pick<OwnOrder, "progress">;
  readonly linkedWithDead: () => readonly string[];
}

export class DoorReports implements Reports {
  /** A node without an HTTP server has no reports. */
  source: ReportSource = () => undefined;
  readonly #options: DoorReportsOptions;

  constructor(options: DoorReportsOptions) {
    this.#options = options;
  }

  /** This member's own report; empty if it has none on this topic. */
  own(topic: string): Message {
    if (topic === LINK_TOMBSTONES_TOPIC)
      return { kind: "report-said", json: JSON.stringify(this.#options.linkedWithDead()) };
    const json = topic === BUILD_TOPIC ? JSON.stringify(this.#options.order.progress() ?? {}) : this.source(topic);
    return { kind: "report-said", json: json ?? "" };
  }

  ask(topic: string, timeoutMs: number, reply: Reply<ReadonlyMap<string, string>>): void {
    const { environment, peers, membership } = this.#options;
    const { self, clock } = environment;
    const names = membership.memberTable.members().map(({ name }) => name);
    const reachable = names.filter((name) => name === self || membership.seemsAlive(name));
    const answerSelf = (answer: (said: Message) => void): void => answer(this.own(topic));
    peers.gather(reachable, { kind: "report", topic }, clock.monotonicMs() + timeoutMs, answerSelf, (replies) => {
      const reports = new Map<string, string>();
      for (const [name, said] of replies) {
        if (said.kind === "report-said" && said.json !== "") reports.set(name, said.json);
      }
      reply(ok(reports));
    });
  }
}
