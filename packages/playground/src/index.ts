/** The playground without its page, for tests that play it in Node.js. */
export { chapters, type ChapterId } from "./chapters/all.js";
export type { Chapter } from "./chapters/chapter.js";
export { sources } from "./chapters/sources.js";
