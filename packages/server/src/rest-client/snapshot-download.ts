/**
 * Downloads a member's snapshot for a backup, and resumes the same snapshot if the connection ends early. The
 * connection may break, or the member may close it because the backup command reads nothing while it uploads a file to
 * the destination. Starting over with a new snapshot would not do, since that would not be of the same moment as the
 * other members'.
 */
import { randomUUID } from "node:crypto";
import { Readable } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { LENGTH_HEADER, OFFSET_HEADER, SNAPSHOT_HEADER } from "../api/rest/backups/headers.js";
import { resumed } from "../backups/node/resumed.js";
import { ConnectionError } from "./connection-error.js";
import type { Download } from "./messages.js";

/** Sends the request for a snapshot with these headers. Rejects unless the status is 200. */
type Ask = (headers: Readonly<Record<string, string>>) => Promise<Download>;

const PAUSES_MS = [100, 400, 1_500, 3_000];
const CUT = new Set(["ECONNRESET", "EPIPE"]);
/**
 * The errors after which a request to resume a snapshot's download is retried. They include a refused connection,
 * because a proxy may be restarting. The first request of a download is not retried after that error, which there is
 * taken to mean that the member is down.
 */
const CUT_OR_REFUSED = new Set([...CUT, "ECONNREFUSED"]);

export async function downloadSnapshot(ask: Ask): Promise<Readable> {
  const name = randomUUID();
  const from = (offset: number): Promise<Download> => ask({ [SNAPSHOT_HEADER]: name, [OFFSET_HEADER]: String(offset) });
  const first = await persisting(CUT, () => from(0));
  const bytes = Number(first.headers[LENGTH_HEADER.toLowerCase()]);
  async function* contents(): AsyncGenerator<Uint8Array> {
    const rest = async (offset: number): Promise<{ body: Readable; offset: number }> => {
      const { body } = await persisting(CUT_OR_REFUSED, () => from(offset));
      return { body, offset };
    };
    try {
      // `resumed` yields the download's chunks, and requests the rest if it catches an error. They are passed on in a
      // loop and not with `yield*`, which would throw an error of this stream's consumer into `resumed`, where it would
      // be taken for a broken connection.
      for await (const chunk of resumed(first.body, PAUSES_MS, rest)) yield chunk;
    } finally {
      // Requesting the offset after the last byte tells the member to delete the snapshot. If that request fails, the
      // member deletes it after a timeout.
      await from(bytes).then(
        ({ body }) => body.resume(),
        () => {},
      );
    }
  }
  return Readable.from(contents(), { objectMode: false }).once("close", () => first.body.destroy());
}

async function persisting(codes: ReadonlySet<string>, request: () => Promise<Download>): Promise<Download> {
  for (const pauseMs of PAUSES_MS) {
    try {
      return await request();
    } catch (error) {
      if (!(error instanceof ConnectionError && codes.has(error.code))) throw error;
      await sleep(pauseMs);
    }
  }
  return await request();
}
