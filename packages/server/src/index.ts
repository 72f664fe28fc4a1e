/**
 * Runs Kvorum in your own process: `open` a data folder and use it through buckets. This package includes
 * `@kvorum/client`.
 * @packageDocumentation
 */
export * from "@kvorum/client";
export type { LinkState, LinkStatus } from "@kvorum/core";
export { ConfigError } from "./config/config-error.js";
export type { LinkOptions } from "./doors/embedded/link-options.js";
export type { NodeOptions } from "./config/open-options.js";
export { DataFolderError } from "./data-folder/errors.js";
export { EmbeddedKvorum } from "./doors/embedded/embedded.js";
export type { EmbeddedLinks, LinkResyncOptions, LinkWaitOptions } from "./doors/embedded/links.js";
export { open } from "./open.js";
export type { OpenOptions } from "./open-node.js";
export { StorageError } from "./runtime/storage-error.js";
