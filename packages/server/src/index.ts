/**
 * Runs Kvorum in your own process: `open` a data folder and use it through buckets. This package includes
 * `@kvorum/client`.
 * @packageDocumentation
 */
export * from "@kvorum/client";
export type { LinkState, LinkStatus } from "@kvorum/core";
export { ConfigError } from "./config/config-error.js";
export type { LinkOptions } from "./api/embedded/link-options.js";
export type { NodeOptions } from "./config/open-options.js";
export { DataFolderError } from "./storage/data-folder/errors.js";
export { EmbeddedKvorum } from "./api/embedded/embedded.js";
export type { EmbeddedLinks, LinkResyncOptions, LinkWaitOptions } from "./api/embedded/links.js";
export { open } from "./runtime/open.js";
export type { OpenOptions } from "./runtime/open-node.js";
export { StorageError } from "./runtime/storage-error.js";
