import {
  autocompletion,
  type Completion,
  type CompletionContext,
  type CompletionResult,
} from '@codemirror/autocomplete';
import { defaultKeymap, history, historyKeymap } from '@codemirror/commands';
import { yaml } from '@codemirror/lang-yaml';
import { HighlightStyle, syntaxHighlighting } from '@codemirror/language';
import { type Diagnostic, lintGutter, nextDiagnostic, setDiagnostics } from '@codemirror/lint';
import { search, searchKeymap } from '@codemirror/search';
import {
  EditorView,
  highlightActiveLineGutter,
  highlightSpecialChars,
  keymap,
  lineNumbers,
  placeholder,
} from '@codemirror/view';
import { tags } from '@lezer/highlight';
import type { ApiSchemas } from '../cluster/api-schemas.ts';
import { cursorPlace } from '../model/cursor-place.ts';
import type { TextProblem } from '../model/text-problem.ts';

interface EditorOptions {
  readonly text: string;
  readonly schemas: ApiSchemas;
  onChange(text: string): void;
  onCursor(offset: number): void;
}

/**
 * CodeMirror for YAML. It lives in a shadow root, because there it adopts its style sheets instead of adding a `style`
 * element, which the content security policy forbids. Tab is not bound, so it moves the focus.
 */
export class CodeEditor {
  readonly #view: EditorView;

  constructor(host: HTMLElement, { onChange, onCursor, schemas, text }: EditorOptions) {
    const root = host.shadowRoot ?? host.attachShadow({ mode: 'open' });
    const extensions = [
      lineNumbers(),
      lintGutter(),
      highlightActiveLineGutter(),
      highlightSpecialChars(),
      history(),
      search({ top: true }),
      yaml(),
      syntaxHighlighting(colours),
      theme,
      placeholder('Paste a manifest or a Compose file'),
      autocompletion({ icons: false, override: [(context) => complete(context, schemas)] }),
      keymap.of([...defaultKeymap, ...historyKeymap, ...searchKeymap, { key: 'F8', run: nextDiagnostic }]),
      EditorView.lineWrapping,
      EditorView.domEventHandlers({ beforeinput: typeOverSelection }),
      EditorView.contentAttributes.of({ 'aria-label': 'YAML', tabindex: '0' }),
      EditorView.clipboardInputFilter.of((pasted) => pasted.replace(/^\ufeff/, '')),
      EditorView.updateListener.of(({ docChanged, selectionSet, state }) => {
        if (docChanged) onChange(state.doc.toString());
        if (docChanged || selectionSet) onCursor(state.selection.main.head);
      }),
    ];
    this.#view = new EditorView({ doc: text, extensions, root, parent: root });
  }

  /** The user can undo this. */
  setText(text: string): void {
    this.#view.dispatch({ changes: { from: 0, to: this.#view.state.doc.length, insert: text } });
  }

  showProblems(problems: readonly TextProblem[]): void {
    const { state } = this.#view;
    const diagnostics = problems.flatMap(({ message, position, severity }): readonly Diagnostic[] => {
      if (position === undefined) return [];
      const from = this.#offsetOf(position);
      return [{ from, to: state.doc.lineAt(from).to, message, severity }];
    });
    this.#view.dispatch(setDiagnostics(state, diagnostics));
  }

  moveTo(position: NonNullable<TextProblem['position']>): void {
    const anchor = this.#offsetOf(position);
    this.#view.dispatch({ selection: { anchor }, effects: EditorView.scrollIntoView(anchor, { y: 'center' }) });
    this.#view.focus();
  }

  destroy(): void {
    this.#view.destroy();
  }

  #offsetOf({ column, line }: NonNullable<TextProblem['position']>): number {
    const { doc } = this.#view.state;
    const { from, to } = doc.line(Math.min(line, doc.lines));
    return Math.min(from + column - 1, to);
  }
}

/** When Chromium replaces a selection itself, it copies the selection's style into an attribute, which the policy forbids. */
function typeOverSelection({ data, inputType }: InputEvent, view: EditorView): boolean {
  if (inputType !== 'insertText' || data === null || view.state.selection.main.empty) return false;
  view.dispatch(view.state.replaceSelection(data), { userEvent: 'input.type', scrollIntoView: true });
  return true;
}

async function complete(
  { explicit, pos, state }: CompletionContext,
  schemas: ApiSchemas,
): Promise<CompletionResult | null> {
  const line = state.doc.lineAt(pos);
  const [, key, word] = /^ *(?:- +)*(?:(\w+): +)?(\w*)$/.exec(line.text.slice(0, pos - line.from)) ?? [];
  if (word === undefined || (word === '' && !explicit)) return null;
  const place = cursorPlace(state.doc.toString(), pos);
  const map = place && (await schemas.around(place));
  if (place === undefined || map === undefined) return null;
  const values = (): readonly Completion[] =>
    (map.at(key ?? '')?.values ?? []).map((value) => ({ label: String(value) }));
  const fields = (): readonly Completion[] =>
    map.fieldNames
      .filter((name) => !place.siblings.includes(name))
      .map((name) => {
        const { description = '', types = [] } = map.at(name) ?? {};
        const isRequired = map.requiredNames.includes(name);
        const apply =
          place.field === undefined
            ? `${name}:${types.includes('object') || types.includes('array') ? '' : ' '}`
            : name;
        return {
          label: name,
          apply,
          info: description,
          detail: types.join(' or ') + (isRequired ? ', required' : ''),
          boost: Number(isRequired),
        };
      });
  return { from: pos - word.length, options: key === undefined ? fields() : values(), validFor: /^\w*$/ };
}

const colours = HighlightStyle.define([
  { tag: tags.definition(tags.propertyName), color: 'light-dark(oklch(42% 0.09 225), oklch(80% 0.09 210))' },
  { tag: [tags.comment, tags.meta], color: 'var(--soft-ink)', fontStyle: 'italic' },
  { tag: [tags.labelName, tags.typeName, tags.keyword], color: 'var(--touch)' },
]);

/** The base theme draws its markers with `data:` images, which the content security policy forbids. */
const theme = EditorView.theme({
  '&': { height: '100%', background: 'var(--deep)', fontSize: '0.875rem' },
  '&.cm-focused': { outline: '2px solid var(--touch)' },
  '.cm-scroller': { fontFamily: 'var(--names)', lineHeight: '1.5' },
  '.cm-content': { caretColor: 'var(--ink)' },
  '.cm-placeholder': { color: 'var(--soft-ink)' },
  '.cm-gutters, .cm-panels': { background: 'var(--shallow)', color: 'var(--soft-ink)', borderColor: 'var(--line)' },
  '.cm-activeLineGutter': { background: 'var(--shore)', color: 'var(--ink)' },
  '.cm-button, .cm-textfield': { background: 'var(--deep)', color: 'var(--ink)', border: '1px solid var(--line)' },
  '.cm-panel.cm-search [name=close]': { color: 'var(--ink)' },
  '.cm-tooltip': { background: 'var(--shallow)', color: 'var(--ink)', border: '1px solid var(--line)' },
  '.cm-tooltip-autocomplete ul li[aria-selected]': { background: 'var(--touch)', color: 'var(--on-touch)' },
  '.cm-lintRange-error, .cm-lintRange-warning': { backgroundImage: 'none', textUnderlineOffset: '0.25em' },
  '.cm-lintRange-error': { textDecoration: 'underline wavy var(--bad)' },
  '.cm-lintRange-warning': { textDecoration: 'underline dotted var(--waiting) 2px' },
  '.cm-lint-marker': { width: '0.55em', height: '0.55em', margin: '0.3em 0.2em' },
  '.cm-lint-marker-error': { content: 'normal', background: 'var(--bad)', transform: 'rotate(45deg)' },
  '.cm-lint-marker-warning': { content: 'normal', background: 'var(--waiting)', borderRadius: '50%' },
});
