/** Starts the playground. */
import { render } from "preact";
import { browserPrimitives } from "./cluster/primitives.js";
import { App } from "./page/app.js";

const root = document.getElementById("app") as HTMLElement;
try {
  const primitives = await browserPrimitives();
  root.replaceChildren();
  render(<App primitives={primitives} />, root);
} catch (error) {
  root.textContent = `The playground cannot start. It needs a browser with WebAssembly. ${String(error)}`;
  throw error;
}
