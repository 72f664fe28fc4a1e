/**
 * `@kvorum/client/yjs`: stores and shares Yjs documents (docs/guide/yjs.md).
 * @packageDocumentation
 */
export { deleteDoc, type DeleteDocOptions } from "./yjs/delete-doc.js";
export { loadDoc, type LoadDocOptions } from "./yjs/load-doc.js";
export type { ProviderEvents, ProviderState, ProviderStatus } from "./yjs/events.js";
export { KvorumProvider, type ProviderOptions } from "./yjs/provider.js";
