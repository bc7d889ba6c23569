import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { expect } from 'vitest';

const widths = [1280, 360];

/** Runs in the page, and returns one line for each problem of a visible text or control. */
const findProblems = `(() => {
  const problems = new Set();
  const styleOf = getComputedStyle;
  const nameOf = (element) => [element.localName, ...element.classList].join('.');
  const ancestry = (element) => (element ? [element, ...ancestry(element.parentElement ?? element.getRootNode().host)] : []);
  const isText = (node) => node.nodeType === Node.TEXT_NODE && node.data.trim() !== '';
  const isTransparent = (color) => color === 'rgba(0, 0, 0, 0)';
  const isPopup = (element) => styleOf(element).position === 'fixed' || element.matches('.menu, .skip, .cm-tooltip');

  function checkInside(label, rect, element) {
    // The box of a glyph is a little higher than a tight line.
    for (const [start, end, overflow, slack] of [['left', 'right', 'overflowX', 2], ['top', 'bottom', 'overflowY', 5]]) {
      let inner = rect;
      let isAbsolute = false;
      for (const container of ancestry(element)) {
        const style = styleOf(container);
        if (['inline', 'contents'].includes(style.display) || (isAbsolute && style.position === 'static')) continue;
        isAbsolute = style.position === 'absolute';
        const box = container.getBoundingClientRect();
        const mayScroll = /auto|scroll/.test(style[overflow]) && !(container.matches('dialog') && start === 'left');
        if (mayScroll || style.textOverflow === 'ellipsis') inner = box;
        if (inner[start] < box[start] - slack || inner[end] > box[end] + slack) {
          problems.add(label + ' lies outside ' + nameOf(container) + ' (' + overflow + ')');
          break;
        }
        if (isPopup(container)) break;
      }
    }
  }

  function checkUncovered(label, rect, element) {
    const y = rect.top + rect.height / 2 + scrollY;
    if (y < scrollY || y >= scrollY + innerHeight) scrollTo(0, y - innerHeight / 2);
    const stack = element.getRootNode().elementsFromPoint(rect.left + rect.width / 2, y - scrollY);
    const own = ancestry(element);
    for (const cover of stack.slice(0, Math.max(0, stack.indexOf(element)))) {
      if (element.contains(cover) || own.includes(cover)) continue;
      // The user can scroll content out from under a sticky bar, and can close a popup.
      if (ancestry(cover).some((each) => !own.includes(each) && (isPopup(each) || styleOf(each).position === 'sticky'))) continue;
      const { backgroundColor, color } = styleOf(cover);
      if (!isTransparent(backgroundColor) || (!isTransparent(color) && [...cover.childNodes].some(isText)))
        problems.add(label + ' is covered by ' + nameOf(cover));
    }
  }

  function visit(element) {
    const style = styleOf(element);
    if (style.clipPath !== 'none' || element.matches('.cm-announced, .live-region')) return;
    if (style.display !== 'contents' && !element.checkVisibility({ opacityProperty: true, visibilityProperty: true })) return;
    const check = (label, shape) => {
      const [first] = shape.getClientRects();
      if (first === undefined || first.width === 0) return;
      checkInside(label, shape.getBoundingClientRect(), element);
      // A chart has its cursor on top.
      if (!element.matches('canvas')) checkUncovered(label, first, element);
    };
    if (element.matches('button, input, select, textarea, canvas, table')) check(nameOf(element), element);
    for (const node of (element.shadowRoot ?? element).childNodes) {
      if (node instanceof Element) visit(node);
      else if (isText(node) && !isTransparent(style.color)) {
        const range = new Range();
        // Spaces may hang over the end of a line, so each word is measured.
        const parts = style.whiteSpace === 'pre-wrap' ? /\\S+/g : /\\S(?:.*\\S)?/gs;
        for (const { 0: text, index } of node.data.matchAll(parts)) {
          range.setStart(node, index);
          range.setEnd(node, index + text.length);
          check(JSON.stringify(text.slice(0, 40)), range);
        }
      }
    }
  }

  const { clientWidth, scrollWidth } = document.documentElement;
  if (scrollWidth > clientWidth) problems.add('the page scrolls sideways');
  const before = scrollY;
  visit(document.querySelector('dialog:modal') ?? document.body);
  scrollTo(0, before);
  return [...problems];
})()`;

export function layoutProblems(page: Page): Promise<readonly string[]> {
  return page.evaluate(findProblems);
}

/**
 * Expects, in a wide and a narrow window, that content lies inside its containers, that nothing covers it, and that the
 * page does not scroll sideways. If `SCREENSHOTS` names a directory, the page is saved there as `NAME-WIDTH.png`.
 */
export async function expectLayout(page: Page, name: string): Promise<void> {
  const original = page.viewportSize() ?? expect.unreachable('the page has no viewport');
  const directory = process.env['SCREENSHOTS'];
  for (const width of new Set([...widths.filter((each) => each !== original.width), original.width])) {
    await page.setViewportSize({ ...original, width });
    // Charts, the editor and the terminal adapt to a new size some frames later.
    await expect.poll(() => layoutProblems(page), { message: `${name} at ${width} px` }).toEqual([]);
    if (directory === undefined) continue;
    const fullPage = (await page.getByRole('dialog').count()) === 0;
    await page.screenshot({ path: join(directory, `${name}-${width}.png`), fullPage });
  }
}
