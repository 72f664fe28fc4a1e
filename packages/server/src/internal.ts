/** What the simulator needs to serve tables at its members. This entry promises nothing (decision 28). */
export { Expirer } from "./doors/dynamodb/items/expirer.js";
export { ReadRoom } from "./http/reading.js";
export { Catalogue } from "./tables/catalogue.js";
export { tableHooks } from "./tables/hooks.js";
export { activateIndexes } from "./tables/index-activation.js";
export { Registry } from "./tables/registry.js";
export { TableSizes } from "./tables/sizes.js";
export { type Answer, ask, type Attempt, type Door } from "./testing/virtual-door.js";
