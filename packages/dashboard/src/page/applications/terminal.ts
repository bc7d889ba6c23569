import { FitAddon } from '@xterm/addon-fit';
import { Terminal } from '@xterm/xterm';
import { openShell, type ShellTarget } from '../cluster/shell-connection.ts';
import '@xterm/xterm/css/xterm.css';

/** Opens a shell that fills an element. This module is loaded on demand. */
export function openTerminal(place: HTMLElement, target: ShellTarget, onEnd: (message: string) => void): Disposable {
  const opening = new DisposableStack();
  opening.use(styledByScript());
  const style = getComputedStyle(place);
  const terminal = new Terminal({
    cursorBlink: true,
    fontFamily: style.fontFamily,
    fontSize: 14,
    screenReaderMode: true,
    theme: { background: '#10191f', foreground: '#dfe8ec', cursor: '#f08cc4' },
  });
  opening.defer(() => terminal.dispose());
  const fit = new FitAddon();
  terminal.loadAddon(fit);
  terminal.open(place);
  const shell = opening.use(openShell(target, { onOutput: (bytes) => terminal.write(bytes), onEnd }));
  terminal.onData((text) => shell.write(text));
  terminal.onResize(({ cols, rows }) => shell.resize(cols, rows));
  const resizing = new ResizeObserver(() => fit.fit());
  opening.defer(() => resizing.disconnect());
  resizing.observe(place);
  shell.resize(terminal.cols, terminal.rows);
  terminal.focus();
  return opening;
}

/**
 * xterm.js writes inline styles, which the Content Security Policy forbids. While a terminal is open, new elements
 * redirect those styles to the CSSOM, which the policy allows.
 */
function styledByScript(): Disposable {
  const sheets = new Set<CSSStyleSheet>();
  const createElement = Document.prototype.createElement.bind(document);
  const adopt = (text: string, sheet: CSSStyleSheet): void => {
    sheet.replaceSync(text);
    if (sheets.has(sheet)) return;
    sheets.add(sheet);
    document.adoptedStyleSheets = [...document.adoptedStyleSheets, sheet];
  };
  document.createElement = (name: string, options?: ElementCreationOptions): HTMLElement => {
    const isStyle = name === 'style';
    // The policy rejects even an empty style element.
    const element = createElement(isStyle ? 'i' : name, options);
    if (isStyle) {
      const sheet = new CSSStyleSheet();
      Object.defineProperty(element, 'textContent', { set: (text: string) => adopt(text, sheet) });
    }
    element.setAttribute = (attribute: string, value: string): void => {
      if (attribute === 'style') element.style.cssText = value;
      else Element.prototype.setAttribute.call(element, attribute, value);
    };
    return element;
  };
  return {
    [Symbol.dispose]() {
      Reflect.deleteProperty(document, 'createElement');
      document.adoptedStyleSheets = document.adoptedStyleSheets.filter((sheet) => !sheets.has(sheet));
    },
  };
}
