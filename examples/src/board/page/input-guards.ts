/** Rows come and go under the user's pointer and focus. These guards keep the next click or key from going astray. */

// The first click of a double click may remove what it hits. The second must not hit what takes that place, such as the next issue.
let clicked: EventTarget | null = null;
function guardClick(event: MouseEvent): void {
  if (event.detail <= 1) clicked = event.target;
  if (event.target === clicked) return;
  event.preventDefault();
  event.stopPropagation();
}
addEventListener("click", guardClick, { capture: true });

// When the focused element is removed, the focus moves to its row's Edit button, or to the element now in its place.
let focused: { readonly element: Element; readonly place: number }[] = [];
addEventListener("focusin", (event) => {
  focused = event
    .composedPath()
    .filter((each) => each instanceof Element)
    .map((element) => ({ element, place: [...(element.parentNode?.children ?? [])].indexOf(element) }));
});
new MutationObserver(() => {
  const gone = focused.findIndex(({ element }) => element.isConnected);
  const home = focused[gone]?.element;
  if (gone < 1 || home === undefined || document.activeElement !== document.body) return;
  const successor = home.children[focused[gone - 1]?.place ?? 0] ?? home.lastElementChild ?? home;
  const next = ((home.matches("li") && home.querySelector(".edit")) || successor) as HTMLElement;
  if (next.tabIndex < 0) next.tabIndex = -1;
  next.focus({ preventScroll: true });
}).observe(document.body, { childList: true, subtree: true });
