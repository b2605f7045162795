import type { ComponentChildren, JSX } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';

/** Longer than the longest pause between two starts of an application. */
const HOLD_MS = 45_000;

/** While `holds` is set, keeps the greatest recent height of its content, so that the page below does not jump back and forth. */
export function Steady(props: {
  readonly holds: boolean;
  readonly children: ComponentChildren;
}): JSX.Element {
  const box = useRef<HTMLDivElement>(null);
  const held = useRef({ height: 0, width: 0, at: 0 });
  useLayoutEffect(() => {
    const element = box.current!;
    const top = element.getBoundingClientRect().top;
    const height = (element.lastElementChild?.getBoundingClientRect().bottom ?? top) - top;
    const now = { height, width: innerWidth, at: performance.now() };
    const before = held.current;
    const isVoid = !props.holds || before.width !== now.width || now.at - before.at > HOLD_MS;
    if (isVoid || height >= before.height) held.current = now;
    element.style.minHeight = props.holds ? `${held.current.height}px` : '';
  });
  return (
    <div ref={box} class="steady">
      {props.children}
    </div>
  );
}
