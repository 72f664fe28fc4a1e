/** Waits for indexes that are being built. */
import { setTimeout as sleep } from "node:timers/promises";
import type { KvorumApi } from "../../rest-client/api.js";
import { CliError, failedError } from "../../terminal/exit.js";
import { printable } from "../../terminal/output.js";
import { Progress } from "../../terminal/progress.js";
import type { Cli } from "../cli.js";
import { buildText } from "./index-text.js";

/** How long a search waits for an index that is being built, in milliseconds, unless `--timeout` is given. */
const BUILD_WAIT_MS = 30_000;
const RETRY_MS = 250;

export async function untilReady(cli: Cli, api: KvorumApi, bucket: string): Promise<void> {
  let text = "";
  const progress = new Progress(cli.io.stderr, 0, () => text);
  try {
    for (;;) {
      const views = await api.indexes(bucket);
      const awaited = views.find(({ duplicates }) => duplicates) ?? views.find(({ ready }) => !ready);
      if (awaited === undefined) return;
      text = printable(`the index ${awaited.name}: ${buildText(awaited)}`);
      if (awaited.duplicates !== undefined) throw failedError("not-unique", "Not unique", text);
      progress.advance(0);
      await sleep(RETRY_MS);
    }
  } finally {
    progress.end();
  }
}

/**
 * Repeats a request that is refused as `overloaded`, which is the response while the index is being built. It gives up
 * after `timeout`, or after `BUILD_WAIT_MS` if the user gave no timeout.
 */
export async function whenBuilt<T>(
  cli: Cli,
  api: KvorumApi,
  {
    bucket,
    index,
    timeout,
  }: { readonly bucket: string; readonly index: string | undefined; readonly timeout: number | undefined },
  ask: () => Promise<T>,
): Promise<T> {
  const untilMs = performance.now() + (timeout ?? BUILD_WAIT_MS);
  for (let attempt = 1; ; attempt++) {
    try {
      return await ask();
    } catch (error) {
      const isBusy = error instanceof CliError && error.problem.type === "urn:kvorum:overloaded";
      if (!isBusy || performance.now() + RETRY_MS > untilMs) throw error;
    }
    const view =
      attempt === 1
        ? (await api.indexes(bucket)).find(({ name, ready }) => (index === undefined ? !ready : name === index))
        : undefined;
    if (view?.ready === false) cli.say(`waiting for the index ${view.name}: ${buildText(view)}`);
    await sleep(RETRY_MS);
  }
}
