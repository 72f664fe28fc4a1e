/** A reader chooses a language once: the tabs of all examples follow, also on the next pages. */
import { onContentUpdated } from "vitepress";
import { onMounted } from "vue";

/** The position of the chosen tab. Every group has TypeScript or JavaScript first, and Python second. */
let chosen = 0;

function showChosen() {
  for (const group of document.querySelectorAll(".vp-code-group")) {
    group.querySelectorAll(".tabs input")[chosen].checked = true;
    for (const [at, block] of [...group.querySelector(".blocks").children].entries())
      block.classList.toggle("active", at === chosen);
  }
}

function choose({ target }) {
  if (!target.matches(".vp-code-group .tabs input")) return;
  const tabs = target.parentElement;
  const { top } = tabs.getBoundingClientRect();
  chosen = [...tabs.querySelectorAll("input")].indexOf(target);
  showChosen();
  // The examples above have changed their height, and the clicked tab should stay under the pointer.
  scrollBy(0, tabs.getBoundingClientRect().top - top);
}

export function useLinkedTabs() {
  onMounted(() => document.addEventListener("change", choose));
  onContentUpdated(showChosen);
}
