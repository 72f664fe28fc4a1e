/**
 * Changes of the membership over HTTP: shows how much data a change would move, starts or cancels a member's departure,
 * and removes a dead member.
 */
import type { ChangeView, MemberChange, RemovalView, StayView } from "@kvorum/core";
import { WEIGHT_DEFAULT, WEIGHT_MAX } from "@kvorum/core/checks";
import type { Exchange } from "../exchange.js";
import { flag, wholeNumber } from "../parameters.js";
import { ProblemError } from "../problem.js";
import { decodeSegment } from "../target.js";
import type { Query, Target } from "../target.js";

const PLACE_OF_NAME = 4;
const changes = ["join", "leave", "remove"] as const;

/** Responds with how much data a member's joining, leaving or removal would move, without making that change. */
export function plan(exchange: Exchange, target: Target): void {
  const change = changeOf(target.query);
  exchange.ask<ChangeView>(
    (reply) => exchange.api.node.planChange(change, reply),
    (view) => exchange.json(200, view),
  );
}

/**
 * Starts the departure of a member, and responds without waiting for it. That member first gives its data to the
 * others, and only then leaves the cluster.
 */
export function leave(exchange: Exchange, target: Target): void {
  exchange.ask<ChangeView>(
    (reply) => exchange.api.node.leave(nameOf(target), reply, exchange.requester),
    (view) => exchange.json(202, view),
  );
}

export function cancelLeave(exchange: Exchange, target: Target): void {
  exchange.ask<StayView>(
    (reply) => exchange.api.node.cancelLeave(nameOf(target), reply, exchange.requester),
    (view) => exchange.json(202, view),
  );
}

export function remove(exchange: Exchange, target: Target): void {
  const { query } = target;
  const flags = { force: flag(query, "force", false), loseWrites: flag(query, "loseWrites", false) };
  exchange.ask<RemovalView>(
    (reply) => exchange.api.node.remove(nameOf(target), flags, reply, exchange.requester),
    (view) => exchange.json(202, view),
  );
}

function nameOf({ path }: Target): string {
  return decodeSegment(path[PLACE_OF_NAME] ?? "", "the member's name");
}

function changeOf(query: Query): MemberChange {
  const change = changes.find((each) => each === query.get("change"));
  const name = query.get("name") ?? "";
  if (change === undefined || name === "") {
    throw new ProblemError("bad-parameter", "give change=join, leave or remove, and name, the member's");
  }
  if (change !== "join") return { change, name };
  const weight = wholeNumber(query, "weight", { least: 1, most: WEIGHT_MAX, unless: WEIGHT_DEFAULT });
  return { change, name, zone: query.get("zone") || "default", weight };
}
