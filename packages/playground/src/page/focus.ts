/** Keeps the keyboard's place when the control that has the focus disappears. */
import type { RefObject } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";

/** Returns the ref for a box. If the focus was in it and is lost, it goes to the element that `heirOf` finds. */
export function useKeptFocus<Box extends HTMLElement>(heirOf: (box: Box) => HTMLElement | null): RefObject<Box | null> {
  const box = useRef<Box>(null);
  const hadFocus = box.current?.contains(document.activeElement) === true;
  useLayoutEffect(() => {
    if (hadFocus && box.current !== null && document.activeElement === document.body) heirOf(box.current)?.focus();
  });
  return box;
}
