/** Tells VitePress which pages to make of the template beside this file. */
import { sourcePages } from "../src/sources.js";

export default {
  paths: () => [...sourcePages()].map(([path, content]) => ({ params: { path }, content })),
};
