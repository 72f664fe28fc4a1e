/**
 * `open`, which loads the node's code only when it is called. So a program that imports `connect` from `kvorum` neither
 * loads nor bundles it.
 */
import type { AnyResolver } from "@kvorum/client";
import { ConfigError } from "../config/config-error.js";
import type { EmbeddedKvorum } from "../api/embedded/embedded.js";
import type { OpenOptions, openNode } from "./open-node.js";

/**
 * The module with the node's code, which `open` imports. The path is in a variable so that bundlers do not follow the
 * import. The node reads files of its package, which a bundle lacks.
 */
const NODE_MODULE = "./open-node.js";

/**
 * Opens a data directory, runs a node on it in this process, and returns a client for that node, whose buckets have the
 * same API as those of `connect`.
 *
 * Calls that are in progress keep the process alive. So do the node's listening ports, if it has any, until `close`. An
 * idle node without ports lets the process exit, even if it has links to other sites. That loses no data, because
 * everything that it has acknowledged is on disk.
 * @throws ConfigError, DataFolderError or StorageError for problems that an operator can solve, with a message that
 * says how
 */
export function open(options: OpenOptions & { readonly resolve: AnyResolver }): Promise<EmbeddedKvorum<true>>;
export function open(options: OpenOptions): Promise<EmbeddedKvorum>;
export async function open(options: OpenOptions): Promise<EmbeddedKvorum<boolean>> {
  const loading: Promise<{ openNode: typeof openNode }> = import(
    /* webpackIgnore: true */ /* @vite-ignore */ NODE_MODULE
  );
  return (await loading.catch(notLoaded)).openNode(options);
}

function notLoaded(cause: Error): never {
  throw new ConfigError(
    "open() cannot load the node. If your application is bundled, keep the package kvorum out of the bundle " +
      "(esbuild: --external:kvorum; Vite: ssr.external), and install it where the application runs. " +
      `${cause.message}`,
    { cause },
  );
}
