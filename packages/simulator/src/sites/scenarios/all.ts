/** All directed scenarios with linked sites. */
import { deletes } from "./deletes.js";
import { losses } from "./losses.js";
import { narrow } from "./narrow.js";
import { oldData } from "./old-data.js";
import { operating } from "./operating.js";
import { poor } from "./poor.js";
import type { LinkedScenario } from "./scene.js";

export const linkedScenarios: readonly LinkedScenario[] = [
  ...deletes,
  ...oldData,
  ...losses,
  ...operating,
  ...narrow,
  ...poor,
];
