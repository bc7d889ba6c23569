import { existsSync, globSync, readFileSync } from 'node:fs';
import { dirname, join, normalize, relative } from 'node:path';

/** A heading of the manual's index, or a page below one. */
export interface NavigationItem {
  readonly text: string;
  readonly link?: string;
  readonly collapsed?: boolean;
  readonly items?: NavigationItem[];
}

const index = 'docs/README.md';
/** Code is matched too, so that nothing inside it counts as a link. */
const codeOrLink = /^```[\s\S]*?^```|`[^`\n]*`|\[((?:[^\][]|\[[^\]]*\])*)\]\(([^()\s#]*)(#[^()\s]*)?\)/gm;

/**
 * The site's path for each file of the manual: all of `docs`, and the pages elsewhere that its index lists. The
 * container image is built without some of the latter.
 */
export function manualFiles(root: string): ReadonlyMap<string, string> {
  const listed = [...readFileSync(join(root, index), 'utf8').matchAll(/\]\(\.\.\/([^)#]+\.md)\)/g)];
  const others = listed.flatMap(([, path = '']) => (existsSync(join(root, path)) ? path : []));
  const own = globSync('docs/**/*.{md,png,svg}', { cwd: root }).sort();
  return new Map([...own, ...others].map((path) => [path, sitePath(path)]));
}

function sitePath(path: string): string {
  if (path === index) return 'index.md';
  return path.startsWith('docs/') ? relative('docs', path) : join('project', path.toLowerCase());
}

/** The site has no source files, so a link to one becomes text. A link into `docs` stays, and fails the build if it is broken. */
export function sitePage(text: string, path: string, files: ReadonlyMap<string, string>): string {
  return text.replaceAll(codeOrLink, (whole: string, label: string, target: string | undefined, anchor = '') => {
    if (!target || /^[a-z]+:/.test(target)) return whole;
    const file = normalize(join(dirname(path), target));
    if (!files.has(file) && !file.startsWith('docs/')) return label;
    return `[${label}](./${relative(dirname(sitePath(path)), sitePath(file))}${anchor})`;
  });
}

/** The headings and lists of the site's index page. */
export function navigationOf(indexPage: string): NavigationItem[] {
  const top: NavigationItem[] = [];
  let items = top;
  for (const [, level, heading, text = '', link] of indexPage.matchAll(
    /^(?:(###?) (.*)|- \[(.*?)\]\(\.(.*?)\.md\))/gm,
  )) {
    if (link !== undefined) items.push({ text, link });
    if (heading === undefined) continue;
    items = [];
    (level === '##' ? top : top.at(-1)?.items)?.push({ text: heading, collapsed: top.length > 0, items });
  }
  return top;
}
