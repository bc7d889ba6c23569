import { expect, test } from 'vitest';
import { readSource } from './source-tree.ts';

const section = /^## Compose\n(.*?)^## /ms.exec(readSource('docs/README.md'))?.[1] ?? '';
const guides = [...section.matchAll(/^- \[.*?\]\((.*?)\)/gm)].map(([, path]) => `docs/${path}`);
const terms =
  /\b(?:pod|claim|namespace|ingress|entrance|deployment|statefulset|cronjob|configmap|annotation|manifest|workload|kubeconfig)(?:e?s)?\b/gi;
/** Commands may have these words, as in `--claim`, because readers copy them. */
const codeOrLinkTarget = /```.*?```|`[^`]*`|\]\([^)]*\)/gs;

test('the index of the manual has guides for Compose users', () => {
  expect(guides).toContain('docs/operations/troubleshooting.md');
});

test.each(guides)('%s needs neither kubectl nor a term of Kubernetes', (path) => {
  const page = readSource(path);
  expect(page.match(/kubectl.*/g)).toBeNull();
  expect(page.replaceAll(codeOrLinkTarget, ' ').match(terms)).toBeNull();
});
