/** The parts of the console that need no node, for the playground. */
export { Icon, type Shape } from "./parts/icon.js";
export { Mark } from "./parts/mark.js";
export { bytes, count, milliseconds, names, number } from "./parts/text.js";
