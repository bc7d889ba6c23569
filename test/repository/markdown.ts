/** A Markdown table and its heading. Cells are trimmed and keep their Markdown formatting. */
export interface PageTable {
  /** Text of the nearest heading above. */
  readonly heading: string;
  readonly columns: readonly string[];
  readonly rows: readonly (readonly string[])[];
}

/** A fenced block: ```` ```sh runnable cluster ```` has the language `sh` and the words `runnable`, `cluster`. */
export interface PageBlock {
  readonly language: string;
  readonly words: readonly string[];
  readonly text: string;
  /** The line of the opening fence, counted from 1. */
  readonly line: number;
}

export interface PageLink {
  readonly text: string;
  readonly target: string;
}

const fence = /^```(?<info>.*)$/;
const tableRow = /^\|(?<cells>.*)\|$/;
const link = /!?\[(?<text>(?:[^\][]|\[[^\]]*\])*)\]\((?<target>[^()\s]+)\)/g;
const heading = /^#+ (?<text>.*)$/;

export function blocksOf(page: string): readonly PageBlock[] {
  const blocks: PageBlock[] = [];
  let open: { readonly info: string; readonly line: number; readonly lines: string[] } | undefined;
  for (const [index, line] of page.split('\n').entries()) {
    const info = fence.exec(line)?.groups?.['info'];
    if (open === undefined) {
      if (info !== undefined) open = { info, line: index + 1, lines: [] };
    } else if (line === '```') {
      const [language = '', ...words] = open.info.trim().split(/\s+/);
      blocks.push({ language, words, text: open.lines.join('\n'), line: open.line });
      open = undefined;
    } else {
      open.lines.push(line);
    }
  }
  return blocks;
}

export function tablesOf(page: string): readonly PageTable[] {
  const tables: PageTable[] = [];
  let above = '';
  let rows: (readonly string[])[] = [];
  const finish = (): void => {
    const [columns, , ...body] = rows;
    if (columns !== undefined) tables.push({ heading: above, columns, rows: body });
    rows = [];
  };
  for (const line of proseOf(page).split('\n')) {
    const cells = tableRow.exec(line.trim())?.groups?.['cells'];
    if (cells !== undefined) {
      rows.push(cells.split(/(?<!\\)\|/).map((cell) => cell.trim().replaceAll('\\|', '|')));
      continue;
    }
    finish();
    above = heading.exec(line)?.groups?.['text'] ?? above;
  }
  finish();
  return tables;
}

/** Returns the inline links and images outside code blocks. */
export function linksOf(page: string): readonly PageLink[] {
  const matches = proseOf(page).matchAll(link);
  return [...matches].map(({ groups }) => ({ text: groups?.['text'] ?? '', target: groups?.['target'] ?? '' }));
}

function headingsOf(page: string): readonly string[] {
  return proseOf(page)
    .split('\n')
    .flatMap((line) => heading.exec(line)?.groups?.['text'] ?? []);
}

/** Returns the anchors that Git hosting sites generate from the page's headings. */
export function anchorsOf(page: string): ReadonlySet<string> {
  return new Set(
    headingsOf(page).map((text) =>
      text
        .toLowerCase()
        .replaceAll(/[^\p{Letter}\p{Number} _-]/gu, '')
        .replaceAll(' ', '-'),
    ),
  );
}

/** Returns the first code span of a cell. Throws if there is none, because the row then has no name. */
export function codeOf(cell: string): string {
  const code = /`(?<code>[^`]+)`/.exec(cell)?.groups?.['code'];
  if (code === undefined) throw new Error(`no code in the cell "${cell}"`);
  return code;
}

/** Blanks the lines of code blocks, so that line numbers stay the same. */
function proseOf(page: string): string {
  const lines: string[] = [];
  let inside = false;
  for (const line of page.split('\n')) {
    const isFence = fence.test(line.trimStart());
    lines.push(inside || isFence ? '' : line);
    if (isFence) inside = !inside;
  }
  return lines.join('\n');
}
