/**
 * `@kvorum/client/yjs`: stores and shares Yjs documents (docs/guide/yjs.md).
 * @packageDocumentation
 */
export { loadDoc, type LoadDocOptions } from "./yjs/load-doc.js";
export { KvorumProvider, type ProviderEvents, type ProviderOptions, type ProviderStatus } from "./yjs/provider.js";
