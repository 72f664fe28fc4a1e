/** The simulated world without runs and checkers. An entry of its own, because some of those need Node.js. */
export * from "./world/shape.js";
export * from "./world/simulated-world.js";
