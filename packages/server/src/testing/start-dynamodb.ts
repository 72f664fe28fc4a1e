/// <reference lib="esnext.disposable" preserve="true" />
/** A stand-in for DynamoDB Local in the tests of programs (docs/guide/testing.md). */
import { once } from "node:events";
import { inspect } from "node:util";
import { Worker } from "node:worker_threads";
import { packageFolder } from "../base/package-folder.js";

export interface StartDynamoDBOptions {
  /** The port to listen on at 127.0.0.1 (default: a free one). */
  readonly port?: number | undefined;
  /** The twelve digits of the account id in ARNs (default: zeros). */
  readonly account?: string | undefined;
}

export interface LocalDynamoDB extends AsyncDisposable {
  /** The URL for the `endpoint` of an AWS SDK, such as `http://127.0.0.1:41234`. */
  readonly endpoint: string;
  /** Closes the port and forgets all tables. Until it is called, the server keeps the process alive. */
  readonly close: () => Promise<void>;
}

/**
 * Serves DynamoDB's API from an empty node in memory. The node has a thread of its own, so it also answers while a test
 * has faked the timers or waits in `execSync`.
 * @throws RangeError for an invalid option, and the system's error if the port is taken
 */
export async function startDynamoDB(options: StartDynamoDBOptions = {}): Promise<LocalDynamoDB> {
  const { port = 0, account = "000000000000", ...others } = options;
  if (typeof options !== "object" || Object.keys(others).length > 0)
    throw new RangeError(`startDynamoDB takes { port, account }, not ${inspect(options)}`);
  if (!Number.isInteger(port) || port < 0 || port > 65_535)
    throw new RangeError(`port is a whole number up to 65535, not ${inspect(port)}`);
  if (typeof account !== "string" || !/^\d{12}$/.test(account))
    throw new RangeError(`account is a string of twelve digits, not ${inspect(account)}`);
  const file = new URL("dist/bundle/dynamodb-thread.cjs", packageFolder);
  // The thread gets neither the test runner's flags nor NODE_OPTIONS, whose module loaders would slow its start.
  const thread = new Worker(file, { workerData: { port, account }, execArgv: [], env: {} });
  const [endpoint] = (await once(thread, "message")) as [string];
  const close = async (): Promise<void> => {
    await thread.terminate();
  };
  return { endpoint, close, [Symbol.asyncDispose]: close };
}
