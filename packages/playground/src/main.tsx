/** Starts the playground. */
import { createPrimitives } from "@kvorum/client/internal";
import { render } from "preact";
import { App } from "./page/app.js";

const root = document.getElementById("app") as HTMLElement;
const primitives = await createPrimitives();
root.replaceChildren();
render(<App primitives={primitives} />, root);
