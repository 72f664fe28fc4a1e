/**
 * `kvorum/internal`: what the simulator needs to serve DynamoDB tables on its nodes. These exports are not a stable
 * API, and may change in any release (decision 28).
 */
export { Expirer } from "./dynamodb/api/items/expirer.js";
export { ReadRoom } from "./network/http/reading.js";
export { Catalog } from "./dynamodb/catalog/catalog.js";
export { tableHooks } from "./dynamodb/catalog/hooks.js";
export { activateIndexes } from "./dynamodb/catalog/index-activation.js";
export { Registry } from "./dynamodb/catalog/registry.js";
export { TableSizes } from "./dynamodb/catalog/sizes.js";
export { type Answer, ask, type Attempt, type VirtualApi } from "./testing/virtual-api.js";
