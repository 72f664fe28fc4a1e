/** Draws the buttons and sliders that a chapter offers. */
import { createContext, type ComponentChildren } from "preact";
import { useContext } from "preact/hooks";
import type { Control } from "../chapters/chapter.js";

/** Runs something that changes the cluster or a chapter, and draws the page again. */
export const Act = createContext<(change: () => void) => void>(() => {});

interface PressProps {
  readonly onPress: () => void;
  readonly isOff?: boolean | undefined;
  readonly children: ComponentChildren;
  readonly class?: string;
  readonly "aria-label"?: string;
  readonly "aria-pressed"?: boolean | undefined;
}

/** A button that keeps the focus while it is off, which a disabled one would lose. */
export function Press({ onPress, isOff = false, class: look = "", ...rest }: PressProps) {
  const act = useContext(Act);
  return (
    <button type="button" class={`btn ${look}`} aria-disabled={isOff} onClick={() => isOff || act(onPress)} {...rest} />
  );
}

export function ControlView({ of: control, isLocked = false }: { readonly of: Control; readonly isLocked?: boolean }) {
  const act = useContext(Act);
  const isOff = isLocked || control.isOff === true;
  if (control.kind === "button") {
    const { name, text, isMain, isChosen } = control;
    const look = isMain === true ? "main" : text === undefined ? "" : "small";
    return (
      <Press class={look} isOff={isOff} aria-label={name} aria-pressed={isChosen} onPress={() => control.press()}>
        {text ?? name}
      </Press>
    );
  }
  const { name, text = name, min, max, value } = control;
  return (
    <label class="slider">
      <span>{text}</span>
      <input
        type="range"
        {...{ min, max, value }}
        aria-label={name}
        disabled={isOff}
        onInput={({ currentTarget }) => act(() => control.set(currentTarget.valueAsNumber))}
      />
      <b aria-hidden="true">{value}</b>
    </label>
  );
}

interface ChoiceProps<T> {
  readonly label: string;
  readonly name?: string;
  readonly value: T;
  readonly options: readonly (readonly [value: T, text: string])[];
  readonly onChoose: (value: T) => void;
}

export function Choice<T>({ label, name, value, options, onChoose }: ChoiceProps<T>) {
  const act = useContext(Act);
  const choose = (at: number): void => act(() => onChoose((options[at] as (typeof options)[number])[0]));
  return (
    <label class="choice">
      {label}
      <select
        aria-label={name ?? label}
        value={options.findIndex(([each]) => each === value)}
        onChange={({ currentTarget }) => choose(currentTarget.selectedIndex)}
      >
        {options.map(([, text], at) => (
          <option key={at} value={at}>
            {text}
          </option>
        ))}
      </select>
    </label>
  );
}
