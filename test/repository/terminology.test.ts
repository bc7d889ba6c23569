import { expect, test } from 'vitest';
import { headingsOf, proseOf, withoutLinkTargets } from './markdown.ts';
import { readSource, sourceFiles } from './source-tree.ts';
import { pageTables } from './tables/page-tables.ts';

// Users search the manual for the terms that they know from Kubernetes and Docker.

const overviews = ['README.md', 'ARCHITECTURE.md', 'GLOSSARY.md', 'test/guarantees.md'];
const pages = sourceFiles().filter((file) => overviews.includes(file) || /^docs\/.*\.md$/.test(file));

const searchTerms = [
  'access modes',
  'autoscaling',
  'backup',
  'Compose',
  'CSI',
  'environment variable',
  'ephemeral volume',
  'failover',
  'Helm',
  'high availability',
  'ingress',
  'install',
  'k3s',
  'Nomad',
  'offline',
  'performance',
  'PersistentVolumeClaim',
  'private registry',
  'RBAC',
  'replica',
  'restore',
  'rollback',
  'sizing',
  'Swarm',
  'timeout',
  'TLS',
  'troubleshooting',
  'upgrade',
];

/**
 * Patterns of nonstandard wording, with the terms to use instead. Words that also have an ordinary meaning (copy, end,
 * release, well) are matched only in the phrases that misuse them.
 */
const standardTerms: Readonly<Record<string, string>> = {
  'copies|(?:new|old|each|every) copy': 'replica, pod',
  'undo(?:es)?|undone|(?:takes?|taken) back': 'roll back',
  '(?:bad|failed) releases?': 'rollout, revision',
  'folders?': 'directory, local volume',
  ended: 'expired, terminated, stopped, closed',
  'tells?|told': 'report, expose, print',
  'refus(?:es?|ed|ing|als?)': 'reject, deny',
  '(?:shuts?|strikes?|struck) out': 'revoke',
  room: 'capacity',
  '(?:is|are|not) well|troubles?': 'healthy, problem',
  'somebody|anybody|everybody|nobody|whoever': 'the user, a client, a node',
  anew: 'again',
  'for good': 'permanently',
  'processors?': 'CPU',
  'reigns?': 'leadership term',
  'doors?': 'API proxy, authenticator',
  'passing volumes?': 'ephemeral volume',
  'memory disk': 'tmpfs',
  '(?<!network )address translation': 'NAT',
  '(?:start|stop) hooks?': 'postStart hook, preStop hook',
  'hearings?|inquiry': 'admission, admission request',
  'ledgers?|keepers?': 'store, cache, manager',
  patience: 'timeout',
  'last words': 'termination message',
  meddling: 'chaos test',
  'house tests?': 'repository checks',
};

const headings = pages
  .filter((page) => /^docs\/[^/]+$/.test(page))
  .flatMap((page) => headingsOf(readSource(page)))
  .map((heading) => heading.toLowerCase());

test.each(searchTerms)('a search for "%s" finds a heading in the manual', (term) => {
  expect(headings.filter((heading) => heading.includes(term.toLowerCase()))).not.toEqual([]);
});

test('the manual uses standard terms outside code and generated tables', () => {
  const found = pages.flatMap((page) => {
    // In the tables of limits, only the numbers are generated.
    const generated = pageTables.filter((table) => table.page === page && page !== 'docs/limits.md');
    const headings = generated.map(({ heading }) => heading);
    return nonstandardWords(readSource(page), headings).map((finding) => `${page}:${finding}`);
  });
  expect(found).toEqual([]);
});

test('the scan reports prose and tables, but not code, link targets or generated tables', () => {
  const lines = [
    'Run three Copies.',
    'The column `copies` is explained [here](copies.md).',
    '```sh',
    'echo copies',
    '```',
    '## Generated',
    '| a folder |',
    '## Written',
    '| a folder |',
  ];
  expect(nonstandardWords(lines.join('\n'), ['Generated'])).toEqual([
    '1: "Copies": use replica, pod',
    '9: "folder": use directory, local volume',
  ]);
});

function nonstandardWords(page: string, generatedHeadings: readonly string[]): readonly string[] {
  let heading = '';
  return proseOf(page)
    .split('\n')
    .flatMap((line, index) => {
      heading = headingsOf(line)[0] ?? heading;
      if (line.startsWith('|') && generatedHeadings.includes(heading)) return [];
      const text = withoutLinkTargets(line).replaceAll(/`[^`]*`/g, '``');
      return Object.entries(standardTerms).flatMap(([pattern, standard]) => {
        const word = new RegExp(`\\b(?:${pattern})\\b`, 'i').exec(text)?.[0];
        return word === undefined ? [] : [`${index + 1}: "${word}": use ${standard}`];
      });
    });
}
