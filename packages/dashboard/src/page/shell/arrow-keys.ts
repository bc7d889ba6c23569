import type { KeyboardEvent } from 'react';

const directions: Readonly<Record<string, readonly [number, number]>> = {
  ArrowLeft: [-1, 0],
  ArrowRight: [1, 0],
  ArrowUp: [0, -1],
  ArrowDown: [0, 1],
};

/** Arrow keys move the focus to the nearest element in their direction that matches the selector. */
export function moveFocus(event: KeyboardEvent<HTMLElement>, selector: string): void {
  const direction = directions[event.key];
  const from = event.target instanceof Element ? event.target.closest(selector) : null;
  if (direction === undefined || from === null) return;
  const [x, y] = direction;
  const start = middleOf(from);
  let nearest: HTMLElement | undefined;
  let nearestCost = Number.POSITIVE_INFINITY;
  for (const node of document.querySelectorAll<HTMLElement>(selector)) {
    const at = middleOf(node);
    const [dx, dy] = [at.x - start.x, at.y - start.y];
    const ahead = dx * x + dy * y;
    const aside = Math.abs(dx * y) + Math.abs(dy * x);
    if (ahead < 2) continue;
    const cost = ahead + aside * 3;
    if (cost >= nearestCost) continue;
    nearest = node;
    nearestCost = cost;
  }
  if (nearest === undefined) return;
  event.preventDefault();
  nearest.focus();
}

function middleOf(element: Element): { readonly x: number; readonly y: number } {
  const { height, left, top, width } = element.getBoundingClientRect();
  return { x: left + width / 2, y: top + height / 2 };
}
