/**
 * The routes for backups. `GET /v1/backup` streams a snapshot of this node's data directory. `POST /v1/backup` does the
 * same, but leaves out what its body lists as stored by an earlier backup. Neither changes any data.
 * `POST /v1/backup/cuts` has all members take snapshots that together show one moment (a cut), which a backup then
 * downloads from each.
 */
import type { CutView } from "@kvorum/core";
import { readBody } from "../../../network/http/body.js";
import type { Exchange } from "../exchange.js";
import { readDocument, USUAL_EXTENT } from "../json-body.js";
import { ProblemError } from "../problem.js";
import { backupOrder } from "../openapi/schemas.js";
import { LENGTH_HEADER, OFFSET_HEADER, SNAPSHOT_HEADER } from "./headers.js";
import type { Held, Resuming, Snapshots } from "../../../backups/node/snapshot-port.js";

export const BACKUP_TYPE = "application/vnd.kvorum.backup";

const NAME = /^[\w-]{16,64}$/;
const NAME_RULE = "16-64 of A-Z a-z 0-9 _ -";

export function takeCut(exchange: Exchange): void {
  exchange.ask<CutView>(
    (reply) => exchange.api.node.cuts.take(reply),
    (cut) => exchange.json(200, cut),
  );
}

export function whole(exchange: Exchange): void {
  const snapshots = snapshotsOf(exchange);
  // The response to HEAD has no length, because the node would have to take a snapshot to know it.
  if (exchange.request.method === "HEAD") return exchange.send(200, { "Content-Type": BACKUP_TYPE }, undefined);
  take(exchange, snapshots);
}

export function changed(exchange: Exchange): void {
  const snapshots = snapshotsOf(exchange);
  readBody(exchange, exchange.api.limits.valueBytesMax, (body) => {
    const { cut, ...held } = readDocument(backupOrder, body, '{"have":[]}', { ...USUAL_EXTENT, parts: 60_000 });
    take(exchange, snapshots, held, cut);
  });
}

function snapshotsOf({ api: { snapshots } }: Exchange): Snapshots {
  if (snapshots === undefined) {
    const detail =
      "this node's storage engine cannot take snapshots while it runs: stop the node and copy its data " +
      'directory, or run nodes with the engine "log"';
    throw new ProblemError("not-supported", detail);
  }
  return snapshots;
}

function resumingOf({ request: { headers } }: Exchange): Resuming | undefined {
  const name = headers[SNAPSHOT_HEADER.toLowerCase()];
  const offset = headers[OFFSET_HEADER.toLowerCase()];
  if (name === undefined && offset === undefined) return undefined;
  if (NAME.test(String(name)) && /^\d{1,15}$/.test(String(offset ?? 0)))
    return { name: String(name), offset: Number(offset ?? 0) };
  throw new ProblemError("bad-parameter", `${SNAPSHOT_HEADER} is ${NAME_RULE}, and ${OFFSET_HEADER} a number of bytes`);
}

function take(exchange: Exchange, snapshots: Snapshots, held?: Held, cut?: number): void {
  const resuming = resumingOf(exchange);
  snapshots.take(held, resuming, cut).then(
    (taken) => exchange.run(() => send(exchange, taken, resuming)),
    (error: unknown) =>
      exchange.run(() => {
        throw error;
      }),
  );
}

function send(exchange: Exchange, taken: Awaited<ReturnType<Snapshots["take"]>>, resuming: Resuming | undefined): void {
  if (taken.kind === "gone") throw new ProblemError("not-found", "this node no longer has its snapshot; back up again");
  if (taken.kind === "busy")
    throw new ProblemError("overloaded", "another backup of this node is being sent; try again");
  if (taken.kind === "failed") throw new ProblemError("storage-failed", `no snapshot could be taken: ${taken.reason}`);
  const headers = {
    "Content-Type": BACKUP_TYPE,
    "Cache-Control": "no-store",
    "Content-Length": Math.max(0, taken.bytes - (resuming?.offset ?? 0)),
    ...(resuming && { [LENGTH_HEADER]: taken.bytes }),
  };
  exchange.stream(headers, taken.stream, () => {
    taken
      .discard()
      .catch((error: unknown) => exchange.api.log("warn", "a snapshot was left behind", { why: String(error) }));
  });
}
