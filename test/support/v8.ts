/** Flags of Node.js that save CPU time in processes that do not live long. */
import { isLong } from "../../packages/core/test/counts.js";

/** Lets V8 optimize a function later than it would. */
export const OPTIMIZE_LATER = "--invocation-count-for-turbofan=30000";

/**
 * For the nodes of tests. Most of them end before optimized code has paid for its compilation, and no
 * core is left for V8's other threads. A young generation of its final size saves a tenth of a start. The long run has V8 as users have it.
 */
export const SHORT_LIVED = isLong ? [] : [OPTIMIZE_LATER, "--single-threaded-gc", "--min-semi-space-size=16"];
